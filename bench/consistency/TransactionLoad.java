// The transactional producers of bench/consistency.ts. Runs as a source file, with these arguments:
//   SOURCE PREFIX TOPICS PARTITIONS PRODUCERS TRANSACTIONS_PER_SECOND [GROUP]
// For each line of its input, it prints the number of commits so far. It exits at the first error.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public final class TransactionLoad {
    static final int RECORD_BYTES = 500;
    static final AtomicLong commits = new AtomicLong();

    public static void main(String[] words) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        var partitions = new ArrayList<TopicPartition>();
        for (int topic = 0; topic < Integer.parseInt(words[2]); topic++)
            for (int partition = 0; partition < Integer.parseInt(words[3]); partition++)
                partitions.add(new TopicPartition(words[1] + "-" + topic, partition));
        for (int index = 0; index < Integer.parseInt(words[4]); index++) {
            int own = index;
            new Thread(() -> produce(words, partitions, own)).start();
        }
        var input = new BufferedReader(new InputStreamReader(System.in));
        while (input.readLine() != null) System.out.println(commits.get());
        Runtime.getRuntime().halt(0);
    }

    /**
     * A transaction writes to one of the producer's own partitions and to any other one. It also commits the offset
     * after the first record of the producer's previous transaction, as if it had consumed that record.
     */
    @SuppressWarnings("removal")
    static void produce(String[] words, List<TopicPartition> all, int index) {
        int producers = Integer.parseInt(words[4]);
        long periodNanos = (long) (1e9 * producers / Double.parseDouble(words[5]));
        var group = words.length > 6 ? new ConsumerGroupMetadata(words[6]) : null;
        Map<String, Object> properties = Map.of("bootstrap.servers", words[0], "transactional.id", words[1] + "-" + index);
        var random = new Random(index);
        var value = new byte[RECORD_BYTES];
        Map<TopicPartition, OffsetAndMetadata> consumed = Map.of();
        try (var producer = new KafkaProducer<>(properties, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.initTransactions();
            // A late producer catches up on at most one transaction, so that no phase gets the load of an earlier one.
            for (long due = System.nanoTime() + random.nextLong(periodNanos); ; due = Math.max(due + periodNanos, System.nanoTime() - periodNanos)) {
                while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
                int own = index + producers * random.nextInt(all.size() / producers);
                TopicPartition first = all.get(own), second = all.get((own + 1 + random.nextInt(all.size() - 1)) % all.size());
                producer.beginTransaction();
                if (group != null && !consumed.isEmpty()) producer.sendOffsetsToTransaction(consumed, group);
                var written = producer.send(new ProducerRecord<>(first.topic(), first.partition(), null, value));
                producer.send(new ProducerRecord<>(second.topic(), second.partition(), null, value));
                producer.commitTransaction();
                consumed = Map.of(first, new OffsetAndMetadata(written.get().offset() + 1));
                commits.incrementAndGet();
            }
        } catch (Exception error) {
            throw new IllegalStateException(error);
        }
    }
}
