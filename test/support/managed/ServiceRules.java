package lockstep.managed;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Map;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.internals.Topic;

/** The file that rules-file.ts writes. It is read for every decision, so a test can change it while Kafka runs. */
final class ServiceRules {
  private static final ObjectMapper JSON = new ObjectMapper();
  private final File file;

  ServiceRules(Map<String, ?> properties) {
    file = new File(properties.get("managed.rules.file").toString());
  }

  JsonNode read() {
    try {
      return JSON.readTree(file);
    } catch (IOException error) {
      throw new UncheckedIOException(error);
    }
  }

  static boolean contains(JsonNode list, String value) {
    for (JsonNode item : list) if (item.asText().equals(value)) return true;
    return false;
  }

  static boolean applyTo(JsonNode rules, String topic) {
    return !Topic.isInternal(topic) && topic.matches(rules.path("topics").asText(".*"));
  }

  /** A null value deletes the config. */
  static void checkValues(JsonNode rules, Map<String, String> configs) {
    configs.forEach((name, value) -> {
      boolean isListed = !rules.has("editable") || contains(rules.get("editable"), name);
      if (!isListed || contains(rules.path("forbidden"), name))
        throw new PolicyViolationException("The config " + name + " is not editable.");
      if (value == null) return;
      if (contains(rules.path("forbiddenValues").path(name), value))
        throw new PolicyViolationException("The value " + value + " of " + name + " is not supported.");
      JsonNode max = rules.path("max").path(name);
      if (max.isNumber() && Double.parseDouble(value) > max.asDouble())
        throw new PolicyViolationException("The config " + name + " must be at most " + max + ".");
      JsonNode min = rules.path("min").path(name);
      if (min.isNumber() && Double.parseDouble(value) < min.asDouble())
        throw new PolicyViolationException("The config " + name + " must be at least " + min + ".");
    });
  }
}
