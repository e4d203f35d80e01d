"""Reads topics of one partition with kafka-python. Run by kafka-python.ts."""

import json
import sys

import six

# The copy of six in release 2.0.2 cannot import its own modules since Python 3.12.
sys.modules["kafka.vendor.six.moves"] = six.moves

from kafka import KafkaConsumer, TopicPartition


def text(data):
    return None if data is None else data.decode(errors="replace")


request = json.load(sys.stdin)
last_offsets = request["lastOffsets"]
# Release 2.0.2 has no isolation level, and rejects the option.
isolation = {"isolation_level": "read_committed"} if request["isolation"] == "read_committed" else {}
consumer = KafkaConsumer(bootstrap_servers=request["bootstrap"].split(","), auto_offset_reset="earliest", **isolation)
consumer.assign([TopicPartition(topic, 0) for topic in last_offsets])
records = {topic: [] for topic in last_offsets}
unfinished = set(last_offsets)
while unfinished:
    message = next(consumer)
    records[message.topic].append({
        "offset": message.offset,
        "timestamp": message.timestamp,
        "key": text(message.key),
        "value": text(message.value),
        "headers": [[name, text(value)] for name, value in message.headers],
    })
    if message.offset >= last_offsets[message.topic]:
        unfinished.discard(message.topic)
json.dump(records, sys.stdout)
