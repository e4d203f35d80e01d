package lockstep.managed;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.Config;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.PolicyViolationException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;
import org.apache.kafka.server.policy.AlterConfigPolicy;

/**
 * KRaft passes only the configs that change, with null for a deletion, and also calls this policy for a new topic. It
 * passes neither the current values nor validateOnly, so a rule about a transition reads the topic from a broker.
 */
public final class ServiceAlterConfigPolicy implements AlterConfigPolicy {
  private static final int READS = 4;
  private static final long READ_INTERVAL_MS = 100;
  private ServiceRules file;
  private Admin admin;

  @Override
  public void configure(Map<String, ?> properties) {
    file = new ServiceRules(properties);
  }

  @Override
  public void validate(RequestMetadata request) {
    ConfigResource topic = request.resource();
    JsonNode rules = file.read();
    if (topic.type() != ConfigResource.Type.TOPIC || !ServiceRules.applyTo(rules, topic.name())) return;
    ServiceRules.checkValues(rules, request.configs());
    try {
      for (JsonNode rule : rules.path("transitions")) checkTransition(rules, rule, request);
    } catch (InterruptedException | ExecutionException | TimeoutException error) {
      throw new IllegalStateException("The policy cannot read the configs of " + topic.name(), error);
    }
  }

  private void checkTransition(JsonNode rules, JsonNode rule, RequestMetadata request)
      throws InterruptedException, ExecutionException, TimeoutException {
    String name = rule.get("config").asText();
    if (!request.configs().containsKey(name) || !matches(rule.path("to"), request.configs().get(name))) return;
    String from = null;
    // The broker applies the preceding change a moment after the controller has acknowledged it.
    for (int read = 0; read < READS; read++) {
      if (read > 0) Thread.sleep(READ_INTERVAL_MS);
      Config current = describe(rules, request.resource());
      if (current == null) return;
      from = current.get(name).value();
      if (!matches(rule.path("from"), from)) return;
    }
    throw new PolicyViolationException(
        "The config " + name + " cannot change from " + from + " to " + request.configs().get(name) + ".");
  }

  private static boolean matches(JsonNode expected, String value) {
    return expected.isMissingNode() || (value != null && sorted(expected.asText()).equals(sorted(value)));
  }

  private static String sorted(String list) {
    return Arrays.stream(list.split(",")).map(String::trim).sorted().collect(Collectors.joining(","));
  }

  /** Returns null for a topic that is being created. */
  private Config describe(JsonNode rules, ConfigResource topic)
      throws InterruptedException, ExecutionException, TimeoutException {
    if (admin == null) {
      Map<String, Object> properties = new HashMap<>();
      JsonNode client = rules.path("client");
      client.fieldNames().forEachRemaining(name -> properties.put(name, client.get(name).asText()));
      admin = Admin.create(properties);
    }
    try {
      return admin.describeConfigs(List.of(topic)).values().get(topic).get(10, TimeUnit.SECONDS);
    } catch (ExecutionException error) {
      if (error.getCause() instanceof UnknownTopicOrPartitionException) return null;
      throw error;
    }
  }

  @Override
  public void close() {
    if (admin != null) admin.close();
  }
}
