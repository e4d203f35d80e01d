// history-view: what Kafka's own clients see of many topics, for the differential test.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * args: {bootstrap, topics, times: {TOPIC-PARTITION: [ms]}, valueChars?}. Returns a PartitionView
 * (test/support/differential/compare.ts) by TOPIC-PARTITION. A topic's group has its name.
 */
public final class HistoryViewCommand implements Command {
    @Override
    public Object run(JsonNode args) throws Exception {
        ObjectNode views = Driver.JSON.createObjectNode();
        List<TopicPartition> partitions = new ArrayList<>();
        Map<String, ListConsumerGroupOffsetsSpec> groups = new HashMap<>();
        for (JsonNode topic : args.get("topics")) groups.put(topic.asText(), new ListConsumerGroupOffsetsSpec());
        Clients.admin(args).describeTopics(groups.keySet()).allTopicNames().get().forEach((topic, description) ->
            description.partitions().forEach(info -> partitions.add(new TopicPartition(topic, info.partition()))));
        var resources = groups.keySet().stream().map(topic -> new ConfigResource(ConfigResource.Type.TOPIC, topic)).toList();
        var configsOf = Clients.admin(args).describeConfigs(resources).all().get();
        var offsetsOf = Clients.admin(args).listConsumerGroupOffsets(groups).all().get();
        for (TopicPartition partition : partitions) {
            ObjectNode view = views.putObject(partition.toString());
            ObjectNode configs = view.putObject("configs");
            var config = configsOf.get(new ConfigResource(ConfigResource.Type.TOPIC, partition.topic()));
            config.entries().forEach(entry -> configs.put(entry.name(), entry.value()));
            var found = offsetsOf.get(partition.topic()).get(partition);
            if (found != null) view.putObject("group").put("offset", found.offset()).put("metadata", found.metadata());
        }
        for (String level : List.of("committed", "uncommitted")) read(args, partitions, level, views);
        search(args, partitions, views);
        return views;
    }

    /** A request can name a partition only once, so request N carries the Nth time of every partition. */
    private static void search(JsonNode args, List<TopicPartition> partitions, ObjectNode views) throws Exception {
        Map<TopicPartition, OffsetSpec> specs = new HashMap<>();
        for (TopicPartition partition : partitions) specs.put(partition, OffsetSpec.maxTimestamp());
        Clients.admin(args).listOffsets(specs).all().get().forEach((partition, found) -> {
            ObjectNode view = (ObjectNode) views.get(partition.toString());
            view.putObject("newest").put("offset", found.offset()).put("timestamp", found.timestamp());
            view.putArray("searches");
        });
        for (int index = 0; !specs.isEmpty(); index++) {
            Map<TopicPartition, Long> times = new HashMap<>();
            for (TopicPartition partition : partitions) {
                JsonNode time = args.get("times").path(partition.toString()).path(index);
                if (time.isNumber()) times.put(partition, time.asLong());
            }
            specs.clear();
            times.forEach((partition, time) -> specs.put(partition, OffsetSpec.forTimestamp(time)));
            Clients.admin(args).listOffsets(specs).all().get().forEach((partition, found) ->
                ((ObjectNode) views.get(partition.toString())).withArray("searches").addObject()
                    .put("time", times.get(partition)).put("offset", found.offset()).put("timestamp", found.timestamp()));
        }
    }

    private static String shortened(String value, int chars) {
        return value == null || value.length() <= chars ? value : value.substring(0, chars);
    }

    private static void read(JsonNode args, List<TopicPartition> partitions, String level, ObjectNode views) {
        var properties = Clients.properties(args, Map.of(
            "isolation.level", "read_" + level, "auto.offset.reset", "earliest", "fetch.max.wait.ms", "50", "max.poll.records", "100000"));
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(partitions);
            var ends = consumer.endOffsets(partitions);
            Map<TopicPartition, ObjectNode> reads = new HashMap<>();
            consumer.beginningOffsets(partitions).forEach((partition, start) -> {
                ObjectNode read = ((ObjectNode) views.get(partition.toString())).putObject(level);
                read.put("start", start).put("end", ends.get(partition)).putArray("records");
                reads.put(partition, read);
                consumer.seek(partition, start);
            });
            // A log that ends in an offset gap never moves the position to its end. The comparison finds a short read.
            long lastProgress = System.nanoTime();
            while (System.nanoTime() - lastProgress < 5e9 && partitions.stream().anyMatch(one -> consumer.position(one) < ends.get(one))) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    lastProgress = System.nanoTime();
                    var headers = reads.get(new TopicPartition(record.topic(), record.partition())).withArray("records").addObject()
                        .put("offset", record.offset()).put("key", record.key())
                        .put("value", shortened(record.value(), args.path("valueChars").asInt(Integer.MAX_VALUE)))
                        .put("timestamp", record.timestamp()).putArray("headers");
                    for (var header : record.headers()) headers.addArray().add(header.key()).add(ConsumeCommand.text(header.value()));
                }
            }
        }
    }
}
