"""Confluent's Avro, Protobuf and JSON Schema serializers; one JSON request on standard input; run by serializers.ts.

Each topic is named after its format. A record is an order whose address is a referenced schema, and version N of the
order's schema has the fields note1 to noteN.
"""

import json
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

NOTES_MAX = 9


def notes(version):
    return ["note%d" % number for number in range(1, version + 1)]


def with_reference(registry, schema_type, name, address, order):
    registry.register_schema(name, Schema(json.dumps(address), schema_type))
    return Schema(json.dumps(order), schema_type, [SchemaReference(name, name, 1)])


def avro_serializer(registry, version):
    address = {"type": "record", "name": "shop.Address", "fields": [{"name": "city", "type": "string"}]}
    fields = [{"name": note, "type": "string", "default": ""} for note in notes(version)]
    order = {"type": "record", "name": "shop.Order", "fields": [{"name": "address", "type": "shop.Address"}, *fields]}
    return AvroSerializer(registry, with_reference(registry, "AVRO", "shop.Address", address, order))


def json_serializer(registry, version):
    address = {"type": "object", "properties": {"city": {"type": "string"}}, "required": ["city"]}
    properties = {"address": {"$ref": "address.json"}, **{note: {"type": "string"} for note in notes(version)}}
    order = {"title": "Order", "type": "object", "properties": properties, "additionalProperties": False}
    return JSONSerializer(with_reference(registry, "JSON", "address.json", address, order), registry)


def order_class(version):
    """What protoc would generate."""
    field = descriptor_pb2.FieldDescriptorProto
    address = descriptor_pb2.FileDescriptorProto(name="shop/address.proto", package="shop", syntax="proto3")
    address.message_type.add(name="Address").field.add(name="city", number=1, type=field.TYPE_STRING)
    order = descriptor_pb2.FileDescriptorProto(name="shop/order.proto", package="shop", syntax="proto3")
    order.dependency.append(address.name)
    fields = order.message_type.add(name="Order").field
    fields.add(name="address", number=1, type=field.TYPE_MESSAGE, type_name=".shop.Address")
    for number, note in enumerate(notes(version), 2):
        fields.add(name=note, number=number, type=field.TYPE_STRING)
    pool = descriptor_pool.DescriptorPool()
    for file in (address, order):
        pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Order"))


def protobuf_serializer(registry, version):
    order = order_class(version)
    serialize = ProtobufSerializer(order, registry)
    return lambda value, context: serialize(json_format.ParseDict(value, order()), context)


def protobuf_deserializer(registry):
    # With a registry, it fetches the writer's schema and its references by id.
    deserialize = ProtobufDeserializer(order_class(NOTES_MAX), schema_registry_client=registry)
    return lambda data, context: json_format.MessageToDict(deserialize(data, context))


SERIALIZERS = {"avro": avro_serializer, "json": json_serializer, "protobuf": protobuf_serializer}
DESERIALIZERS = {
    "avro": AvroDeserializer,
    "json": lambda registry: JSONDeserializer(None, schema_registry_client=registry),
    "protobuf": protobuf_deserializer,
}


def write(request, registry, kind, topic):
    producer = Producer({"bootstrap.servers": request["bootstrap"]})
    version = request["version"]
    order = {"address": {"city": "Oslo"}, **{note: kind for note in notes(version)}}
    data = SERIALIZERS[kind](registry, version)(order, SerializationContext(topic, MessageField.VALUE))
    errors = []
    producer.produce(topic, data, partition=0, on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    assert errors == [None], errors
    return {"id": int.from_bytes(data[1:5], "big"), "order": order}


def read(request, registry, kind, topic):
    consumer = Consumer({"bootstrap.servers": request["bootstrap"], "group.id": "unused", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, 0)])
    _, end = consumer.get_watermark_offsets(TopicPartition(topic, 0), timeout=60)
    values = [message.value() for message in consumer.consume(end, 60)]
    consumer.close()
    deserialize = DESERIALIZERS[kind](registry)
    context = SerializationContext(topic, MessageField.VALUE)
    return [{"id": int.from_bytes(data[1:5], "big"), "order": deserialize(data, context)} for data in values]


def main():
    request = json.load(sys.stdin)
    action = {"write": write, "read": read}[sys.argv[1]]
    results = {}
    for kind in SERIALIZERS:
        topic = request.get("prefix", "") + kind
        try:
            results[kind] = action(request, SchemaRegistryClient({"url": request["registry"]}), kind, topic)
        except SchemaRegistryError as error:
            results[kind] = {"errorCode": error.error_code}
    json.dump(results, sys.stdout)


main()
