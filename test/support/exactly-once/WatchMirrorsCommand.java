// Remembers every record that consumers see on mirrors, and later looks for each of them.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.FutureTask;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * args: {bootstrap, op, topics}. `start` begins to read at both isolation levels, and `count` returns the number of committed
 * records seen. `stop` ends the consumers. `missing` returns the seen records that the topics no longer have.
 */
public final class WatchMirrorsCommand implements Command {
    private static final List<String> ISOLATIONS = List.of("read_committed", "read_uncommitted");

    private record Seen(TopicPartition partition, long offset, String key, String value) {
        Seen(ConsumerRecord<String, String> record) {
            this(new TopicPartition(record.topic(), record.partition()), record.offset(), record.key(), record.value());
        }
    }

    private static final class Watcher {
        final Set<Seen> seen = ConcurrentHashMap.newKeySet();
        final FutureTask<Void> task;
        volatile boolean isStopped;

        Watcher(Bank cluster, String isolation, List<String> topics) {
            task = new FutureTask<>(() -> {
                try (var consumer = cluster.consumer(isolation, topics)) {
                    while (!isStopped) {
                        consumer.poll(Duration.ofMillis(100)).forEach(record -> seen.add(new Seen(record)));
                        Thread.sleep(50);
                    }
                }
                return null;
            });
            new Thread(task).start();
        }

        List<Seen> seenIn(List<String> topics) {
            return seen.stream().filter(each -> topics.contains(each.partition().topic())).toList();
        }
    }

    private final Map<String, Watcher> watchers = new ConcurrentHashMap<>();

    @Override
    public Object run(JsonNode args) throws Exception {
        Bank cluster = new Bank(args);
        List<String> topics = new ArrayList<>();
        args.path("topics").forEach(topic -> topics.add(topic.asText()));
        List<String> missing = new ArrayList<>();
        for (String isolation : ISOLATIONS) {
            Watcher watcher = watchers.computeIfAbsent(cluster.bootstrap() + isolation, key -> new Watcher(cluster, isolation, topics));
            switch (args.get("op").asText()) {
                case "count" -> {
                    return watcher.seenIn(topics).size();
                }
                case "stop" -> {
                    watcher.isStopped = true;
                    watcher.task.get();
                }
                case "missing" -> {
                    for (Seen each : missingOf(cluster, isolation, topics, watcher)) missing.add(isolation + " " + each);
                }
                default -> {}
            }
        }
        return missing;
    }

    private static Set<Seen> missingOf(Bank cluster, String isolation, List<String> topics, Watcher watcher) {
        Set<Seen> missing = new HashSet<>(watcher.seenIn(topics));
        for (var record : cluster.read(isolation, topics)) missing.remove(new Seen(record));
        // Kafka Streams deletes the records of a repartition topic that it has processed.
        try (var consumer = cluster.consumer(isolation, topics)) {
            var starts = consumer.beginningOffsets(consumer.assignment());
            missing.removeIf(each -> each.partition().topic().endsWith("-repartition") && each.offset() < starts.get(each.partition()));
        }
        return missing;
    }
}
