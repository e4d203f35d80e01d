// meter: a Kafka Streams application that counts events through a repartition topic, and copies the rare alerts.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

/**
 * args: {op: start | stop, name, bootstrap, properties}. Every start has empty local state, in a folder below the property
 * `bank.state`. An event is ACCOUNT/KIND/NUMBER. Its record in `counts` has the account as the key, and COUNT EVENT as the value.
 */
public final class MeterCommand implements Command {
    private final Map<String, KafkaStreams> running = new ConcurrentHashMap<>();

    @Override
    public Object run(JsonNode args) {
        String name = args.get("name").asText();
        if (args.get("op").asText().equals("stop")) {
            var leaving = CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP);
            return running.remove(name).close(leaving.withTimeout(Duration.ofSeconds(60)));
        }
        Properties properties = new Properties();
        properties.put("bootstrap.servers", args.get("bootstrap").asText());
        properties.put("application.id", name);
        properties.put("state.dir", System.getProperty("bank.state") + "/" + UUID.randomUUID());
        properties.put("processing.guarantee", "exactly_once_v2");
        properties.put("default.key.serde", Serdes.StringSerde.class);
        properties.put("default.value.serde", Serdes.StringSerde.class);
        properties.put("statestore.cache.max.bytes", "0");
        properties.put("commit.interval.ms", "200");
        properties.put("repartition.purge.interval.ms", "3600000");
        properties.put("producer.transaction.timeout.ms", "60000");
        args.path("properties").fields().forEachRemaining(field -> properties.put(field.getKey(), field.getValue().asText()));
        KafkaStreams streams = new KafkaStreams(topology(name), properties);
        streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
        running.put(name, streams);
        streams.start();
        return true;
    }

    private static Topology topology(String name) {
        StreamsBuilder builder = new StreamsBuilder();
        var events = builder.<String, String>stream(name + "-events");
        events.filter((key, event) -> event.contains("/alert/")).to(name + "-alerts");
        events.groupBy((key, event) -> event.split("/")[0], Grouped.as("accounts"))
            .aggregate(
                () -> "0",
                (account, event, last) -> Integer.parseInt(last.split(" ")[0]) + 1 + " " + event,
                Materialized.<String, String>as(Stores.inMemoryKeyValueStore("totals")))
            .toStream()
            .to(name + "-counts");
        return builder.build();
    }
}
