// history-step: carries out one client action of a history in the differential test.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidTxnStateException;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;

/** args: {bootstrap, op, ...}. Producers stay open between calls. Without a transactionalId, topics share one per codec. */
public final class HistoryStepCommand implements Command {
    private final Map<String, KafkaProducer<byte[], byte[]>> producers = new ConcurrentHashMap<>();

    @Override
    public Object run(JsonNode args) throws Exception {
        switch (args.get("op").asText()) {
            case "write" -> {
                return writeWithRetries(args);
            }
            case "commit" -> producer(args).commitTransaction();
            case "abort" -> producer(args).abortTransaction();
            case "fence" -> fence(args);
            case "close-producers" -> {
                producers.values().forEach(producer -> producer.close(Duration.ZERO));
                producers.clear();
            }
            case "commit-offset" -> {
                String topic = args.get("topic").asText();
                var offset = new OffsetAndMetadata(args.get("offset").asLong(), args.get("metadata").asText());
                Clients.admin(args).alterConsumerGroupOffsets(topic, Map.of(new TopicPartition(topic, 0), offset)).all().get();
            }
            case "quota" -> {
                var everyClient = new ClientQuotaEntity(java.util.Collections.singletonMap(ClientQuotaEntity.CLIENT_ID, null));
                Double rate = args.has("bytesPerSecond") ? Double.valueOf(args.get("bytesPerSecond").asDouble()) : null;
                var change = new ClientQuotaAlteration(everyClient, List.of(new ClientQuotaAlteration.Op("consumer_byte_rate", rate)));
                Clients.admin(args).alterClientQuotas(List.of(change)).all().get();
            }
            default -> throw new IllegalArgumentException("unknown op " + args.get("op"));
        }
        return true;
    }

    private void fence(JsonNode args) {
        producers.remove(args.get("transactionalId").asText()).close(Duration.ZERO);
        producer(args);
    }

    /** A broker rejects the first batch of a transaction if verifying it takes longer than producer.id.expiration.ms. */
    private List<long[]> writeWithRetries(JsonNode args) throws Exception {
        for (int attempt = 1; ; attempt++) {
            try {
                return write(args);
            } catch (ExecutionException error) {
                boolean isExpired = args.path("begins").asBoolean() && error.getCause() instanceof InvalidTxnStateException;
                if (!isExpired || attempt == 20) throw error;
                fence(args);
            }
        }
    }

    /** Returns [offset, timestamp] for each of args.records, which are as in RecordSource. */
    private List<long[]> write(JsonNode args) throws Exception {
        var producer = producer(args);
        if (args.path("begins").asBoolean()) producer.beginTransaction();
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        for (var record : RecordSource.of(args)) {
            sent.add(producer.send(new ProducerRecord<>(
                args.get("topic").asText(), args.get("partition").asInt(), record.timestamp(), record.key(), record.value(), record.headers())));
        }
        List<long[]> places = new ArrayList<>();
        for (var result : sent) places.add(new long[] {result.get().offset(), result.get().timestamp()});
        return places;
    }

    private KafkaProducer<byte[], byte[]> producer(JsonNode args) {
        String id = args.path("transactionalId").asText("");
        String codec = args.path("codec").asText("none");
        boolean isForwarded = args.path("isForwarded").asBoolean();
        // A forwarded batch waits for its mirror, and would hold up those of other topics.
        String name = !id.isEmpty() ? id : args.get("bootstrap").asText() + (isForwarded ? args.get("topic").asText() : codec);
        boolean isNew = !producers.containsKey(name);
        var producer = producers.computeIfAbsent(name, key -> {
            Properties properties = Clients.properties(args, Map.of(
                "linger.ms", "5",
                "compression.type", codec,
                "max.block.ms", "120000",
                "request.timeout.ms", "100000",
                "reconnect.backoff.ms", "1000",
                "metric.reporters", "",
                "enable.metrics.push", "false",
                "enable.idempotence", String.valueOf(isForwarded || !id.isEmpty()),
                "max.in.flight.requests.per.connection", "1",
                "transaction.timeout.ms", "900000"));
            if (!id.isEmpty()) properties.put("transactional.id", id);
            // A mirror that is stuck must not hold up its round for long.
            if (isForwarded) properties.putAll(Map.of("max.block.ms", "15000", "request.timeout.ms", "19000", "delivery.timeout.ms", "20000"));
            return new KafkaProducer<>(properties);
        });
        if (isNew && !id.isEmpty()) producer.initTransactions();
        return producer;
    }
}
