// The producer and the consumers of bench/live.ts. Runs as a source file, and reads one command per line:
//   start SOURCE COPY[,COPY] PREFIX TOPICS PARTITIONS CODEC RECORD_BYTES BATCH_RECORDS EVERY
//     opens the clients for the topics PREFIX-0 and up. Each copy has a consumer, which reads one partition in EVERY.
//   rate RECORDS_PER_SECOND
//     sends to random partitions from now on
//   report
//     prints SENT EXPECTED, and RECEIVED P50 P99 for each copy, since the last report. EXPECTED were sent to the
//     consumers' partitions.
//   stop
// It prints one line for each command, and exits at the first error.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public final class LiveLoad {
    static final AtomicLong sent = new AtomicLong();
    static final AtomicLong expected = new AtomicLong();
    /** For each copy, the number of records by their latency in milliseconds. */
    static final List<AtomicLongArray> latenciesByCopy = new ArrayList<>();
    static volatile int rate, recordBytes, batchRecords, every;
    static volatile boolean isRunning;

    public static void main(String[] arguments) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
        var input = new BufferedReader(new InputStreamReader(System.in));
        List<Thread> threads = List.of();
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            String response = "ok";
            switch (words[0]) {
                case "start" -> threads = start(words);
                case "rate" -> rate = Integer.parseInt(words[1]);
                case "report" -> response = report();
                default -> {
                    isRunning = false;
                    for (Thread thread : threads) thread.join();
                }
            }
            System.out.println(response);
        }
        System.exit(0);
    }

    static List<Thread> start(String[] words) {
        var partitions = new ArrayList<TopicPartition>();
        for (int topic = 0; topic < Integer.parseInt(words[4]); topic++)
            for (int partition = 0; partition < Integer.parseInt(words[5]); partition++)
                partitions.add(new TopicPartition(words[3] + "-" + topic, partition));
        Map<String, Object> ofProducer = Map.of("bootstrap.servers", words[1], "linger.ms", 5, "compression.type", words[6]);
        var producer = new KafkaProducer<>(ofProducer, new ByteArraySerializer(), new ByteArraySerializer());
        recordBytes = Integer.parseInt(words[7]);
        batchRecords = Integer.parseInt(words[8]);
        every = Integer.parseInt(words[9]);
        var consumed = new ArrayList<TopicPartition>();
        for (int index = 0; index < partitions.size(); index += every) consumed.add(partitions.get(index));
        for (var partition : partitions) producer.partitionsFor(partition.topic());
        var threads = new ArrayList<>(List.of(new Thread(() -> produce(producer, partitions))));
        latenciesByCopy.clear();
        for (String copy : words[2].split(",")) {
            Map<String, Object> ofConsumer = Map.of("bootstrap.servers", copy, "allow.auto.create.topics", false);
            var consumer = new KafkaConsumer<>(ofConsumer, new ByteArrayDeserializer(), new ByteArrayDeserializer());
            consumer.assign(consumed);
            for (var partition : consumed) consumer.position(partition, Duration.ofMinutes(3));
            var latencies = new AtomicLongArray(60_000);
            latenciesByCopy.add(latencies);
            threads.add(new Thread(() -> consume(consumer, latencies)));
        }
        rate = 0;
        isRunning = true;
        threads.forEach(Thread::start);
        return threads;
    }

    /** Half of each value is random, and the rest is zeros. */
    static void produce(KafkaProducer<byte[], byte[]> producer, List<TopicPartition> partitions) {
        var random = new Random(1);
        double due = 0;
        for (long lastNanos = System.nanoTime(); isRunning; ) {
            // The producer visits all partitions whenever it wakes. More wake-ups would take the cores from the copiers.
            LockSupport.parkNanos(Math.max(5_000_000, 500_000_000L / Math.max(10, rate)));
            long nowNanos = System.nanoTime();
            due += rate * (nowNanos - lastNanos) / 1e9;
            lastNanos = nowNanos;
            for (; due >= batchRecords && isRunning; due -= batchRecords) {
                int index = random.nextInt(partitions.size());
                var to = partitions.get(index);
                for (int record = 0; record < batchRecords; record++) {
                    var value = ByteBuffer.allocate(recordBytes).putLong(System.nanoTime());
                    while (value.position() < recordBytes / 2) value.putLong(random.nextLong());
                    producer.send(new ProducerRecord<>(to.topic(), to.partition(), null, value.array()), (metadata, error) -> {
                        if (error != null) fail(error);
                        sent.incrementAndGet();
                        if (index % every == 0) expected.incrementAndGet();
                    });
                }
            }
        }
        producer.close();
    }

    static void consume(KafkaConsumer<byte[], byte[]> consumer, AtomicLongArray latencies) {
        while (isRunning)
            for (var record : consumer.poll(Duration.ofMillis(200))) {
                long ms = (System.nanoTime() - ByteBuffer.wrap(record.value()).getLong()) / 1_000_000;
                latencies.incrementAndGet((int) Math.min(ms, latencies.length() - 1));
            }
        consumer.close();
    }

    static String report() {
        var line = new StringBuilder(sent.getAndSet(0) + " " + expected.getAndSet(0));
        for (var latencies : latenciesByCopy) line.append(" ").append(summary(latencies));
        return line.toString();
    }

    static String summary(AtomicLongArray latencies) {
        long[] upTo = new long[latencies.length()];
        long received = 0;
        for (int ms = 0; ms < upTo.length; ms++) upTo[ms] = received += latencies.getAndSet(ms, 0);
        int p50 = 0, p99 = 0;
        while (upTo[p50] < 0.5 * received) p50++;
        while (upTo[p99] < 0.99 * received) p99++;
        return received + " " + p50 + " " + p99;
    }

    static void fail(Throwable error) {
        error.printStackTrace();
        Runtime.getRuntime().halt(1);
    }
}
