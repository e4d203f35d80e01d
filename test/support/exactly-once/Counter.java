// A Kafka Streams application with two stages: it drops repeated inputs, and counts the others by account.
package lockstep;

import java.lang.reflect.Proxy;
import java.util.Map;
import java.util.Properties;
import java.util.UUID;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.processor.internals.DefaultKafkaClientSupplier;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;

/** For each input it writes one record to `counts`, with the account as the key and COUNT INPUT_KEY as the value. */
final class Counter {
    private Counter() {}

    /** Every instance begins with empty local state, in a folder below the property `bank.state`. */
    static KafkaStreams start(Bank bank, int commitMs, int purgeMs) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", bank.bootstrap());
        properties.put("application.id", bank.name());
        properties.put("state.dir", System.getProperty("bank.state") + "/" + UUID.randomUUID());
        properties.put("processing.guarantee", "exactly_once_v2");
        properties.put("default.key.serde", Serdes.StringSerde.class);
        properties.put("default.value.serde", Serdes.StringSerde.class);
        properties.put("statestore.cache.max.bytes", "0");
        properties.put("commit.interval.ms", String.valueOf(commitMs));
        properties.put("repartition.purge.interval.ms", String.valueOf(purgeMs));
        // A cleaner would remove records that a consumer has seen.
        properties.put("topic.min.compaction.lag.ms", "3600000");
        properties.put("producer.transaction.timeout.ms", "60000");
        properties.put("producer.linger.ms", "50");
        properties.put("consumer.fetch.max.wait.ms", "300");
        properties.put("main.consumer.fetch.min.bytes", "10000");
        KafkaStreams streams = new KafkaStreams(topology(bank).build(), properties, new GatedPurges());
        streams.setUncaughtExceptionHandler(error -> StreamThreadExceptionResponse.REPLACE_THREAD);
        streams.start();
        return streams;
    }

    private static StreamsBuilder topology(Bank bank) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.addStateStore(Stores.keyValueStoreBuilder(Stores.inMemoryKeyValueStore("seen"), Serdes.String(), Serdes.String()));
        builder.<String, String>stream(bank.inputs())
            .process(Deduplicator::new, "seen")
            .groupByKey(Grouped.as("accounts"))
            .aggregate(
                () -> "0",
                (account, input, last) -> Integer.parseInt(last.split(" ")[0]) + 1 + " " + input,
                Materialized.<String, String>as(Stores.inMemoryKeyValueStore("totals")))
            .toStream()
            .to(bank.topic("counts"));
        return builder;
    }

    /**
     * Purges take effect once the property `bank.purges` is true. On a busy machine, they would otherwise overtake a new
     * mirror again and again.
     */
    private static final class GatedPurges extends DefaultKafkaClientSupplier {
        @Override
        public Admin getAdmin(Map<String, Object> config) {
            Admin admin = super.getAdmin(config);
            return (Admin) Proxy.newProxyInstance(Admin.class.getClassLoader(), new Class<?>[] {Admin.class}, (proxy, method, args) -> {
                if (method.getName().equals("deleteRecords") && !Boolean.getBoolean("bank.purges")) args[0] = Map.of();
                return method.invoke(admin, args);
            });
        }
    }

    private static final class Deduplicator implements Processor<String, String, String, String> {
        private ProcessorContext<String, String> context;
        private KeyValueStore<String, String> seen;

        @Override
        public void init(ProcessorContext<String, String> context) {
            this.context = context;
            seen = context.getStateStore("seen");
        }

        @Override
        public void process(Record<String, String> input) {
            if (seen.get(input.key()) != null) return;
            seen.put(input.key(), "");
            context.forward(input.withKey(input.value().split(" ")[0]).withValue(input.key()));
        }
    }
}
