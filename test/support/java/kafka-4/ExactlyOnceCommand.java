// exactly-once: an application that keeps trying through write fences; used by the switchback suites.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;

/**
 * A feeder writes the values RUN-0, RUN-1 ... to two partitions of `input`. A processor copies each input record to
 * `output` as OFFSET:VALUE and to the key `partition-N` of `table`, in transactions that also commit its offsets. It
 * aborts every third transaction, and then repeats it.
 *
 * args: {id, op}. op: `start` {bootstrap, properties, run, input, output, table, feeds}, `progress`: {fed, committed,
 * aborted, error}, `stop`: the acknowledged input as PARTITION:OFFSET:VALUE. The id is also the group and the
 * transactional id.
 */
public final class ExactlyOnceCommand implements Command {
    private final Map<String, Run> runs = new ConcurrentHashMap<>();

    @Override
    public Object run(JsonNode args) throws Exception {
        String id = args.get("id").asText();
        return switch (args.get("op").asText()) {
            case "start" -> {
                runs.put(id, new Run(args).start());
                yield "ok";
            }
            case "progress" -> runs.get(id).progress();
            case "stop" -> runs.remove(id).stop();
            default -> throw new IllegalArgumentException(args.get("op").asText());
        };
    }

    private interface Session {
        void run() throws Exception;
    }

    private static final class Run {
        private static final long PAUSE_MS = 100;
        private static final long RESTART_MS = 1000;
        private final JsonNode args;
        private final List<Thread> threads = new ArrayList<>();
        private final Queue<String> acknowledged = new ConcurrentLinkedQueue<>();
        private final AtomicInteger committed = new AtomicInteger();
        private final AtomicInteger aborted = new AtomicInteger();
        private volatile boolean isRunning = true;
        private volatile String error = "";
        private int sent;
        private int transactions;

        Run(JsonNode args) {
            this.args = args;
        }

        Run start() {
            if (args.get("feeds").asBoolean()) threads.add(new Thread(() -> repeat(this::feed)));
            threads.add(new Thread(() -> repeat(this::process)));
            threads.forEach(Thread::start);
            return this;
        }

        Object progress() {
            return Map.of("fed", acknowledged.size(), "committed", committed.get(), "aborted", aborted.get(), "error", error);
        }

        Object stop() throws InterruptedException {
            isRunning = false;
            for (Thread thread : threads) thread.join();
            return List.copyOf(acknowledged);
        }

        /** After an error, new clients continue from the committed offsets. */
        private void repeat(Session session) {
            while (isRunning) {
                try {
                    session.run();
                } catch (Exception failure) {
                    error = failure + " " + failure.getCause();
                    for (long ms = 0; isRunning && ms < RESTART_MS; ms += PAUSE_MS) pause();
                }
            }
        }

        private void feed() throws Exception {
            try (var producer = producer(Map.of())) {
                for (; isRunning; pause()) {
                    String value = text("run") + "-" + sent++;
                    var at = producer.send(new ProducerRecord<>(text("input"), sent % 2, null, bytes(value))).get();
                    acknowledged.add(at.partition() + ":" + at.offset() + ":" + value);
                }
            }
        }

        private void process() throws Exception {
            Map<String, String> ofConsumer = Map.of(
                "group.id", text("id"),
                "isolation.level", "read_committed",
                "enable.auto.commit", "false",
                "auto.offset.reset", "earliest",
                "fetch.max.wait.ms", "100");
            try (var producer = producer(Map.of("transactional.id", text("id")));
                var consumer = new KafkaConsumer<byte[], byte[]>(Clients.properties(args, ofConsumer))) {
                producer.initTransactions();
                consumer.subscribe(List.of(text("input")));
                for (; isRunning; pause()) {
                    var records = consumer.poll(Duration.ofMillis(PAUSE_MS));
                    if (!records.isEmpty()) transact(producer, consumer, records);
                }
            }
        }

        private void transact(
            KafkaProducer<byte[], byte[]> producer, KafkaConsumer<byte[], byte[]> consumer, ConsumerRecords<byte[], byte[]> records) {
            producer.beginTransaction();
            try {
                Map<TopicPartition, OffsetAndMetadata> offsets = new HashMap<>();
                for (var record : records) {
                    byte[] value = bytes(record.offset() + ":" + new String(record.value(), StandardCharsets.UTF_8));
                    producer.send(new ProducerRecord<>(text("output"), record.partition(), null, value));
                    producer.send(new ProducerRecord<>(text("table"), 0, bytes("partition-" + record.partition()), value));
                    offsets.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
                }
                producer.flush();
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
            } catch (RuntimeException failure) {
                producer.abortTransaction();
                throw failure;
            }
            if (++transactions % 3 != 2) {
                producer.commitTransaction();
                committed.incrementAndGet();
                return;
            }
            producer.abortTransaction();
            aborted.incrementAndGet();
            for (var partition : records.partitions()) consumer.seek(partition, records.records(partition).get(0).offset());
        }

        private KafkaProducer<byte[], byte[]> producer(Map<String, String> own) {
            Map<String, String> defaults = new HashMap<>(own);
            defaults.put("retry.backoff.ms", "20");
            return new KafkaProducer<>(Clients.properties(args, defaults));
        }

        private String text(String field) {
            return args.get(field).asText();
        }

        private static byte[] bytes(String text) {
            return text.getBytes(StandardCharsets.UTF_8);
        }

        private static void pause() {
            try {
                Thread.sleep(PAUSE_MS);
            } catch (InterruptedException interrupted) {
                throw new IllegalStateException(interrupted);
            }
        }
    }
}
