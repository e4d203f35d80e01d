// swarm-view: what Kafka's own clients see of many partitions, some of which may be unavailable.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsOptions;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.admin.ListOffsetsOptions;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaFuture;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * args: {bootstrap, topics, groups?: {TOPIC: GROUP}, times?: {TOPIC-PARTITION: [ms]}, reads?, placementOnly?}. Returns a View
 * (test/support/differential/swarm/oracle.ts) by TOPIC-PARTITION, without the members that could not be read. The end is read
 * first and the start last, so that the searches and the consumer had all offsets between them.
 */
public final class SwarmViewCommand implements Command {
    private static final int TIMEOUT_MS = 8000;

    @Override
    public Object run(JsonNode args) throws Exception {
        Admin admin = Clients.admin(args);
        Map<TopicPartition, ObjectNode> views = describe(admin, args);
        if (!args.path("placementOnly").asBoolean()) observe(admin, args, views);
        ObjectNode result = Driver.JSON.createObjectNode();
        views.forEach((partition, view) -> result.set(partition.toString(), view));
        return result;
    }

    private static void observe(Admin admin, JsonNode args, Map<TopicPartition, ObjectNode> views) throws Exception {
        listOffsets(admin, views, partition -> OffsetSpec.latest()).forEach((partition, end) -> views.get(partition).put("end", end));
        Map<TopicPartition, ObjectNode> available = new HashMap<>(views);
        available.values().removeIf(view -> !view.has("end"));
        search(admin, args.path("times"), new HashMap<>(available));
        if (args.path("reads").asBoolean() && !available.isEmpty()) read(args, available);
        readGroups(admin, args.path("groups"), available);
        listOffsets(admin, available, partition -> OffsetSpec.earliest()).forEach((partition, start) -> views.get(partition).put("start", start));
    }

    /** A value is shortened to its first characters and its length. */
    static ArrayNode row(long offset, String key, String value, long timestamp) {
        String digest = value == null ? null : value.substring(0, Math.min(12, value.length())) + value.length();
        return Driver.JSON.createArrayNode().add(offset).add(key).add(digest).add(timestamp);
    }

    private static <T> Optional<T> known(KafkaFuture<T> future) throws InterruptedException {
        try {
            return Optional.ofNullable(future.get());
        } catch (ExecutionException unknown) {
            return Optional.empty();
        }
    }

    private static Map<TopicPartition, ObjectNode> describe(Admin admin, JsonNode args) throws Exception {
        Map<TopicPartition, ObjectNode> views = new HashMap<>();
        List<String> topics = List.of(Driver.JSON.treeToValue(args.get("topics"), String[].class));
        for (var described : admin.describeTopics(topics, new DescribeTopicsOptions().timeoutMs(TIMEOUT_MS)).topicNameValues().values()) {
            known(described).ifPresent(topic -> topic.partitions().forEach(info -> {
                ObjectNode view = Driver.JSON.createObjectNode().put("leader", info.leader() == null ? -1 : info.leader().id());
                info.replicas().stream().map(Node::id).forEach(view.putArray("replicas")::add);
                info.isr().stream().map(Node::id).forEach(view.putArray("isr")::add);
                views.put(new TopicPartition(topic.name(), info.partition()), view);
            }));
        }
        return views;
    }

    /** Leaves out the partitions without a spec or a response. */
    private static Map<TopicPartition, Long> listOffsets(
        Admin admin, Map<TopicPartition, ObjectNode> views, Function<TopicPartition, OffsetSpec> specOf) throws Exception {
        Map<TopicPartition, OffsetSpec> specs = new HashMap<>();
        views.forEach((partition, view) -> {
            if (view.get("leader").asInt() >= 0) specs.compute(partition, (key, none) -> specOf.apply(key));
        });
        var result = admin.listOffsets(specs, new ListOffsetsOptions().timeoutMs(TIMEOUT_MS));
        Map<TopicPartition, Long> offsets = new HashMap<>();
        for (var partition : specs.keySet()) known(result.partitionResult(partition)).ifPresent(found -> offsets.put(partition, found.offset()));
        return offsets;
    }

    /** A request can name a partition only once, so request N carries the Nth time of every partition. */
    private static void search(Admin admin, JsonNode times, Map<TopicPartition, ObjectNode> views) throws Exception {
        views.values().forEach(view -> view.putArray("found"));
        while (!views.isEmpty()) {
            var offsets = listOffsets(admin, views, partition -> {
                JsonNode time = times.path(partition.toString()).path(views.get(partition).get("found").size());
                return time.isNumber() ? OffsetSpec.forTimestamp(time.asLong()) : null;
            });
            views.keySet().retainAll(offsets.keySet());
            offsets.forEach((partition, offset) -> views.get(partition).withArray("found").add(offset));
        }
    }

    private static void readGroups(Admin admin, JsonNode groups, Map<TopicPartition, ObjectNode> views) throws Exception {
        Map<String, ListConsumerGroupOffsetsSpec> specs = new HashMap<>();
        groups.forEach(group -> specs.put(group.asText(), new ListConsumerGroupOffsetsSpec()));
        if (specs.isEmpty()) return;
        var result = admin.listConsumerGroupOffsets(specs, new ListConsumerGroupOffsetsOptions().timeoutMs(TIMEOUT_MS));
        for (String group : specs.keySet()) {
            known(result.partitionsToOffsetAndMetadata(group)).orElse(Map.of()).forEach((partition, commit) -> {
                if (commit != null && views.containsKey(partition)) views.get(partition).put("group", commit.offset());
            });
        }
    }

    private static void read(JsonNode args, Map<TopicPartition, ObjectNode> views) {
        var properties = Clients.properties(args, Map.of(
            "isolation.level", "read_committed", "auto.offset.reset", "earliest", "fetch.max.wait.ms", "50", "max.poll.records", "100000"));
        var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        try {
            consumer.assign(views.keySet());
            views.values().forEach(view -> view.put("position", 0).putArray("rows"));
            long lastProgress = System.nanoTime();
            while (System.nanoTime() - lastProgress < 4e9 && consumer.paused().size() < views.size()) {
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    views.get(new TopicPartition(record.topic(), record.partition())).withArray("rows")
                        .add(row(record.offset(), record.key(), record.value(), record.timestamp()));
                }
                for (var entry : views.entrySet()) {
                    var lag = consumer.currentLag(entry.getKey());
                    if (lag.isEmpty()) continue;
                    long position = consumer.position(entry.getKey());
                    if (position > entry.getValue().get("position").asLong()) lastProgress = System.nanoTime();
                    entry.getValue().put("position", position);
                    if (lag.getAsLong() <= 0) consumer.pause(List.of(entry.getKey()));
                }
            }
        } finally {
            consumer.close(Duration.ZERO);
        }
    }
}
