// year-application: an ordinary application that writes a topic and reads it with a group, and reports what it has done.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.CloseOptions;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;

/**
 * args: {op, name, ...}. `start` takes {bootstrap, properties, topic, output?, transactional}, and copies what it reads to
 * `output`, with PARTITION@OFFSET as the key. If it does so in transactions, these also commit its offsets. `take`, `stop` and
 * `kill` return {acknowledged: [[value, partition, offset]], processed: [value], error} since the last call. The application
 * restarts after an error, as a supervisor would restart it.
 */
public final class YearApplicationCommand implements Command {
    private final Map<String, Running> running = new ConcurrentHashMap<>();

    @Override
    public Object run(JsonNode args) throws Exception {
        String name = args.get("name").asText();
        String op = args.get("op").asText();
        if (op.equals("start")) {
            running.put(name, new Running(args));
            running.get(name).start();
            return Map.of();
        }
        Running application = running.get(name);
        if (!op.equals("take")) {
            application.isKilled = op.equals("kill");
            application.isStopped = true;
            if (application.isKilled) application.interrupt();
            application.join();
        }
        return application.take();
    }

    private static final class Running extends Thread {
        private final JsonNode args;
        private final List<Object> acknowledged = new ArrayList<>();
        private final List<String> processed = new ArrayList<>();
        private volatile String error = "";
        volatile boolean isStopped;
        volatile boolean isKilled;

        Running(JsonNode args) {
            this.args = args;
        }

        synchronized Object take() {
            Object taken = Map.of("acknowledged", List.copyOf(acknowledged), "processed", List.copyOf(processed), "error", error);
            acknowledged.clear();
            processed.clear();
            return taken;
        }

        @Override
        public void run() {
            while (!isStopped) {
                try {
                    if (!error.isEmpty()) sleep(1000);
                    session();
                } catch (Exception failure) {
                    error = failure.toString();
                }
            }
        }

        private void session() throws Exception {
            String name = args.get("name").asText();
            boolean isTransactional = args.get("transactional").asBoolean();
            Map<String, String> configs = new HashMap<>(Map.of(
                "group.id", name,
                "auto.offset.reset", "earliest",
                "enable.auto.commit", "false",
                "isolation.level", "read_committed",
                "session.timeout.ms", "10000",
                "metadata.max.age.ms", "3000",
                "transaction.timeout.ms", "20000"));
            if (isTransactional) configs.put("transactional.id", name);
            var producer = new KafkaProducer<byte[], byte[]>(Clients.properties(args, configs));
            var consumer = new KafkaConsumer<byte[], byte[]>(Clients.properties(args, configs));
            try {
                if (isTransactional) producer.initTransactions();
                consumer.subscribe(List.of(args.get("topic").asText()));
                while (!isStopped) {
                    step(producer, consumer, isTransactional);
                    sleep(400);
                }
            } finally {
                interrupted();
                producer.close(Duration.ZERO);
                consumer.close(CloseOptions.timeout(Duration.ofSeconds(isKilled ? 0 : 5)));
            }
        }

        private void step(KafkaProducer<byte[], byte[]> producer, KafkaConsumer<byte[], byte[]> consumer, boolean isTransactional)
            throws Exception {
            String topic = args.get("topic").asText();
            var records = consumer.poll(Duration.ofMillis(50));
            Map<String, Future<RecordMetadata>> sent = new HashMap<>();
            List<Future<RecordMetadata>> copies = new ArrayList<>();
            if (isTransactional) producer.beginTransaction();
            for (var partition : producer.partitionsFor(topic)) {
                String value = UUID.randomUUID().toString();
                sent.put(value, producer.send(new ProducerRecord<>(topic, partition.partition(), null, value.getBytes())));
            }
            if (args.has("output")) {
                for (var record : records) {
                    byte[] place = (record.partition() + "@" + record.offset()).getBytes();
                    copies.add(producer.send(new ProducerRecord<>(args.get("output").asText(), place, record.value())));
                }
            }
            for (var copy : copies) copy.get();
            List<Object> rows = new ArrayList<>();
            for (var entry : sent.entrySet()) {
                rows.add(List.of(entry.getKey(), entry.getValue().get().partition(), entry.getValue().get().offset()));
            }
            boolean isExactlyOnce = isTransactional && args.has("output");
            if (isExactlyOnce && !records.isEmpty()) producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
            if (isTransactional) producer.commitTransaction();
            synchronized (this) {
                acknowledged.addAll(rows);
                for (var record : records) processed.add(new String(record.value()));
            }
            if (!isExactlyOnce && !records.isEmpty()) consumer.commitSync();
        }
    }
}
