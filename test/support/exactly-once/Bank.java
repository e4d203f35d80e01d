// The topics and clients of one application of the exactly-once suite, on one cluster.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Its name is the Streams application's id, and the prefix of its topics. */
record Bank(String bootstrap, String name) {
    static final int PARTITIONS = 2;
    static final int ACCOUNTS = 6;
    /** The key of the records in aborted transactions. */
    static final String ABORTED = "aborted";
    static final long DEADLINE_NANOS = Duration.ofSeconds(120).toNanos();

    Bank(JsonNode args) {
        this(args.get("bootstrap").asText(), args.path("bank").asText());
    }

    String topic(String suffix) {
        return name + "-" + suffix;
    }

    List<String> inputs() {
        return List.of(topic("debits"), topic("events"));
    }

    KafkaProducer<String, String> producer(Map<String, Object> more) {
        Map<String, Object> properties = new HashMap<>(more);
        properties.put("bootstrap.servers", bootstrap);
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    /** It reads all partitions of the topics from their start. */
    KafkaConsumer<String, String> consumer(String isolation, Collection<String> topics) {
        Map<String, Object> properties = Map.of(
            "bootstrap.servers", bootstrap, "isolation.level", isolation, "auto.offset.reset", "earliest", "fetch.max.wait.ms", 200);
        var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        consumer.assign(topics.stream().flatMap(topic -> partitionsOf(topic).stream()).toList());
        return consumer;
    }

    static List<TopicPartition> partitionsOf(String topic) {
        return IntStream.range(0, PARTITIONS).mapToObj(partition -> new TopicPartition(topic, partition)).toList();
    }

    /** Reads up to the high watermarks, so it throws if a transaction stays open. */
    List<ConsumerRecord<String, String>> read(String isolation, Collection<String> topics) {
        Map<TopicPartition, Long> ends;
        try (var consumer = consumer("read_uncommitted", topics)) {
            ends = consumer.endOffsets(consumer.assignment());
        }
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        try (var consumer = consumer(isolation, topics)) {
            for (long start = System.nanoTime(); !ends.isEmpty(); ) {
                if (System.nanoTime() - start > DEADLINE_NANOS)
                    throw new IllegalStateException("a " + isolation + " consumer of " + bootstrap + " cannot reach " + ends
                        + " from " + ends.keySet().stream().map(consumer::position).toList()
                        + ". It may read up to " + consumer.endOffsets(ends.keySet()));
                consumer.poll(Duration.ofMillis(50)).forEach(records::add);
                ends.entrySet().removeIf(end -> consumer.position(end.getKey()) >= end.getValue());
            }
        }
        return records;
    }
}
