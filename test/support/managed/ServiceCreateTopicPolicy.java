package lockstep.managed;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;
import org.apache.kafka.server.policy.CreateTopicPolicy;

public final class ServiceCreateTopicPolicy implements CreateTopicPolicy {
  private ServiceRules file;

  @Override
  public void configure(Map<String, ?> properties) {
    file = new ServiceRules(properties);
  }

  @Override
  public void validate(RequestMetadata request) {
    JsonNode rules = file.read();
    if (ServiceRules.applyTo(rules, request.topic())) ServiceRules.checkValues(rules, request.configs());
  }

  @Override
  public void close() {}
}
