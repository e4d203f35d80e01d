// The job of flink-job.ts. It appends to each record of `events` how many records of its partition it has seen.
// Arguments are NAME=VALUE: `uid` for the sink, `kafka.*` for the Kafka clients, and Flink's own options.
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.producer.ProducerRecord;

public final class RunningCount {
    public static void main(String[] arguments) throws Exception {
        Configuration options = new Configuration();
        Properties kafka = new Properties();
        for (String argument : arguments) {
            String[] pair = argument.split("=", 2);
            if (pair[0].startsWith("kafka.")) kafka.put(pair[0].substring("kafka.".length()), pair[1]);
            else options.setString(pair[0], pair[1]);
        }
        // A job that had lost its offsets would start over, and the test would see duplicates.
        KafkaSource<String> source = KafkaSource.<String>builder()
            .setProperties(kafka)
            .setTopics("events")
            .setGroupId("flink-counts")
            .setStartingOffsets(OffsetsInitializer.earliest())
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
        KafkaRecordSerializationSchema<String> serializer = (value, context, timestamp) ->
            new ProducerRecord<>("counted", partitionOf(value), null, value.getBytes(StandardCharsets.UTF_8));
        KafkaSink<String> sink = KafkaSink.<String>builder()
            .setKafkaProducerConfig(kafka)
            // Flink's default of one hour exceeds the brokers' limit.
            .setProperty("transaction.timeout.ms", "600000")
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("flink-counts")
            .setRecordSerializer(serializer)
            .build();
        StreamExecutionEnvironment flink = StreamExecutionEnvironment.createLocalEnvironment(2, options);
        flink.fromSource(source, WatermarkStrategy.noWatermarks(), "events").uid("source")
            .keyBy(RunningCount::partitionOf, Types.INT)
            .map(new Count()).uid("count")
            .sinkTo(sink).uid(options.getString("uid", null));
        flink.execute();
    }

    private static int partitionOf(String value) {
        return Integer.parseInt(value.split(" ")[0]);
    }

    private static final class Count extends RichMapFunction<String, String> {
        private transient ValueState<Integer> seen;

        @Override
        public void open(OpenContext context) {
            seen = getRuntimeContext().getState(new ValueStateDescriptor<>("seen", Types.INT));
        }

        @Override
        public String map(String value) throws Exception {
            seen.update(seen.value() == null ? 1 : seen.value() + 1);
            return value + " " + seen.value();
        }
    }
}
