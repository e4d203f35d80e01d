// A producer with Java's defaults, and thus idempotent, for bench/forwarding.ts. Runs as a source file.
// Arguments: bootstrap servers, period in milliseconds, topics. Once per period it sends a record to each topic.
// For each such round it prints the milliseconds until the last acknowledgment. It exits at the first error.
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public final class PacedProducer {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> properties = Map.of("bootstrap.servers", arguments[0]);
        List<String> topics = Arrays.asList(arguments).subList(2, arguments.length);
        var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
        for (String topic : topics) producer.partitionsFor(topic);
        while (true) {
            long sentNanos = System.nanoTime();
            AtomicInteger pending = new AtomicInteger(topics.size());
            for (String topic : topics)
                producer.send(new ProducerRecord<>(topic, "record"), (metadata, error) -> {
                    if (error != null) {
                        error.printStackTrace();
                        Runtime.getRuntime().halt(1);
                    }
                    if (pending.decrementAndGet() == 0)
                        System.out.println("waited " + (System.nanoTime() - sentNanos) / 1_000_000);
                });
            Thread.sleep(Long.parseLong(arguments[1]));
        }
    }
}
