"""The librdkafka producers of forwarding-load.ts, which describes the plan and the ledger."""
import functools
import itertools
import json
import sys
import time

from confluent_kafka import Producer

plan = json.loads(sys.argv[1])
ledger = open(plan["ledger"], "a", buffering=1)


def open_producer(spec):
    own = {"acks": spec["acks"], "enable.idempotence": spec["idempotent"], "compression.type": spec["codec"]}
    return Producer({"bootstrap.servers": plan["bootstrap"], **plan["properties"], **own})


def delivered(subject, error, message):
    offset = -1 if message.offset() is None else message.offset()
    ledger.write(f"{subject} failed: {error}\n" if error else f"{subject} {offset}\n")


producers = [(spec, open_producer(spec)) for spec in plan["producers"]]
for first in itertools.count(0, plan["burst"]):
    for (spec, producer), topic in itertools.product(producers, plan["topics"]):
        for number in range(first, first + plan["burst"]):
            report = functools.partial(delivered, f"{spec['name']} {topic} {number}")
            value = str(number).ljust(plan["valueBytes"])
            producer.produce(topic, value, spec["name"], partition=spec["partition"], on_delivery=report)
        producer.poll(0)
    time.sleep(plan["periodMs"] / 1000)
