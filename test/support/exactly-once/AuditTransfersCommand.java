// Checks the books of one bank with a read_committed consumer. It knows nothing of cuts.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** args: {bootstrap, bank}. Returns {checked, problems}. */
public final class AuditTransfersCommand implements Command {
    @Override
    public Object run(JsonNode args) {
        Bank bank = new Bank(args);
        Map<String, Integer> balances = new TreeMap<>();
        for (var record : bank.read("read_committed", List.of(bank.topic("debits"), bank.topic("credits")))) {
            int amount = Integer.parseInt(record.value().split(" ")[1]);
            balances.merge(record.key(), record.topic().endsWith("debits") ? -amount : amount, Integer::sum);
        }
        List<String> problems = new ArrayList<>();
        if (balances.remove(Bank.ABORTED) != null) problems.add("an aborted transfer is visible");
        balances.forEach((transfer, balance) -> {
            if (balance != 0) problems.add("transfer " + transfer + " is off by " + balance);
            String[] parts = transfer.split("/");
            String previous = parts[0] + "/" + (Integer.parseInt(parts[1]) - 1);
            if (!parts[1].equals("0") && !balances.containsKey(previous)) problems.add("transfer " + previous + " is missing");
        });
        return Map.of("checked", balances.size(), "problems", problems);
    }
}
