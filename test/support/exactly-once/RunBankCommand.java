// Starts the producers and the Streams application of one bank, which run until the driver ends.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * args: {bootstrap, bank, seed}. The key of a transfer's records is TELLER/NUMBER, and their value is ACCOUNT AMOUNT. A teller
 * numbers its committed transfers from 0. Events are written without transactions, and some of them twice. The producers
 * wait for the property `bank.open`, so that they do not slow the creation of the mirrors.
 */
public final class RunBankCommand implements Command {
    @Override
    public Object run(JsonNode args) {
        Bank bank = new Bank(args);
        Random seeds = new Random(args.get("seed").asLong());
        for (String teller : new String[] {"a", "b"}) {
            Random random = new Random(seeds.nextLong());
            inBackground(() -> transfer(bank, teller, random));
        }
        Random random = new Random(seeds.nextLong());
        inBackground(() -> writeEvents(bank, random));
        Counter.start(bank, 200 + seeds.nextInt(600), 500 + seeds.nextInt(6000));
        return true;
    }

    private static Void transfer(Bank bank, String teller, Random random) throws InterruptedException {
        KafkaProducer<String, String> producer = bank.producer(Map.of("transactional.id", bank.topic(teller)));
        producer.initTransactions();
        for (int number = 0; ; ) {
            boolean aborts = random.nextInt(6) == 0;
            String key = aborts ? Bank.ABORTED : teller + "/" + number++;
            int[] shares = random.ints(1 + random.nextInt(2), 1, 100).toArray();
            producer.beginTransaction();
            producer.send(entry(bank, "debits", key, Arrays.stream(shares).sum(), random));
            // A few transactions stay open for longer than a round of the link.
            Thread.sleep(random.nextInt(random.nextInt(20) == 0 ? 1500 : 100));
            for (int share : shares) producer.send(entry(bank, "credits", key, share, random));
            producer.flush();
            if (aborts) producer.abortTransaction();
            else producer.commitTransaction();
            Thread.sleep(random.nextInt(500));
        }
    }

    private static ProducerRecord<String, String> entry(Bank bank, String side, String key, int amount, Random random) {
        String value = random.nextInt(Bank.ACCOUNTS) + " " + amount;
        return new ProducerRecord<>(bank.topic(side), random.nextInt(Bank.PARTITIONS), key, value);
    }

    private static Void writeEvents(Bank bank, Random random) throws InterruptedException {
        KafkaProducer<String, String> producer = bank.producer(Map.of());
        for (int next = 0; ; Thread.sleep(random.nextInt(500))) {
            int number = next > 0 && random.nextInt(4) == 0 ? Math.max(0, next - 1 - random.nextInt(30)) : next++;
            producer.send(new ProducerRecord<>(bank.topic("events"), "event/" + number, number % Bank.ACCOUNTS + " 0"));
        }
    }

    private static void inBackground(Callable<Void> work) {
        new Thread(() -> {
            try {
                while (!Boolean.getBoolean("bank.open")) Thread.sleep(100);
                work.call();
            } catch (Exception error) {
                error.printStackTrace();
            }
        }).start();
    }
}
