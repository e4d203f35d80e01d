// The Java producers of forwarding-load.ts, which describes the plan and the ledger. Runs as a source file.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileOutputStream;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

public final class ForwardingLoad {
    private static PrintStream ledger;
    private static int valueBytes;

    public static void main(String[] arguments) throws Exception {
        JsonNode plan = new ObjectMapper().readTree(arguments[0]);
        valueBytes = plan.get("valueBytes").asInt();
        ledger = new PrintStream(new FileOutputStream(plan.get("ledger").asText(), true), true);
        List<KafkaProducer<String, String>> producers = new ArrayList<>();
        for (JsonNode spec : plan.get("producers")) producers.add(open(plan, spec));
        for (int next = 0; ; next += plan.get("burst").asInt()) {
            for (int index = 0; index < producers.size(); index++)
                for (JsonNode topic : plan.get("topics"))
                    for (int number = next; number < next + plan.get("burst").asInt(); number++)
                        send(producers.get(index), plan.get("producers").get(index), topic.asText(), number);
            Thread.sleep(plan.get("periodMs").asLong());
        }
    }

    private static KafkaProducer<String, String> open(JsonNode plan, JsonNode spec) {
        Properties properties = new Properties();
        plan.get("properties").properties().forEach(field -> properties.put(field.getKey(), field.getValue().asText()));
        properties.put("bootstrap.servers", plan.get("bootstrap").asText());
        properties.put("acks", spec.get("acks").asText());
        properties.put("enable.idempotence", spec.get("idempotent").asText());
        properties.put("compression.type", spec.get("codec").asText());
        return new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer());
    }

    private static void send(KafkaProducer<String, String> producer, JsonNode spec, String topic, int number) {
        String name = spec.get("name").asText();
        String subject = name + " " + topic + " " + number + " ";
        Integer partition = spec.get("partition").asInt();
        producer.send(
            new ProducerRecord<String, String>(topic, partition, name, String.format("%-" + valueBytes + "d", number)),
            (metadata, error) -> ledger.println(subject + (error == null ? String.valueOf(metadata.offset()) : "failed: " + error)));
    }
}
