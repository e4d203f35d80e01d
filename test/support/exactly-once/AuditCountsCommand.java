// Restarts the Streams application of one bank with empty state, and compares its output with its input.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.streams.KafkaStreams;

/** args: {bootstrap, bank}. Returns {checked, problems}. It adds debits, so audit the transfers first. */
public final class AuditCountsCommand implements Command {
    @Override
    public Object run(JsonNode args) throws Exception {
        Bank bank = new Bank(args);
        Set<String> uncounted = new TreeSet<>();
        for (var record : bank.read("read_committed", bank.inputs())) uncounted.add(record.key());
        int checked = uncounted.size();
        Set<String> awaited = writeLastInputs(bank);
        uncounted.addAll(awaited);
        List<String> problems = new ArrayList<>();
        Map<String, Integer> counts = new HashMap<>();
        KafkaStreams streams = Counter.start(bank, 100, 30_000);
        try (var consumer = bank.consumer("read_committed", List.of(bank.topic("counts")))) {
            for (long start = System.nanoTime(); !awaited.isEmpty(); ) {
                if (System.nanoTime() - start > Bank.DEADLINE_NANOS)
                    throw new IllegalStateException(bank.name() + " is " + streams.state() + ", and has not counted " + awaited);
                for (var record : consumer.poll(Duration.ofMillis(100))) {
                    String[] parts = record.value().split(" ");
                    int count = Integer.parseInt(parts[0]);
                    int previous = counts.getOrDefault(record.key(), 0);
                    counts.put(record.key(), count);
                    if (count != previous + 1) problems.add("account " + record.key() + " counts " + count + " after " + previous);
                    if (!uncounted.remove(parts[1])) problems.add(parts[1] + " is counted twice, or is no input");
                    awaited.remove(parts[1]);
                }
            }
        } finally {
            streams.close(Duration.ZERO);
        }
        for (String input : uncounted) problems.add(input + " is not counted");
        return Map.of("checked", checked, "problems", problems);
    }

    /** One for each path through the application. Once they are counted, no earlier input is in flight. */
    private static Set<String> writeLastInputs(Bank bank) {
        Set<String> keys = new HashSet<>();
        try (var producer = bank.producer(Map.of())) {
            for (String topic : bank.inputs())
                for (var partition : Bank.partitionsOf(topic))
                    for (int account = 0; account < Bank.ACCOUNTS; account++) {
                        String key = "last/" + partition + "/" + account;
                        keys.add(key);
                        producer.send(new ProducerRecord<>(topic, partition.partition(), key, account + " 0"));
                    }
        }
        return keys;
    }
}
