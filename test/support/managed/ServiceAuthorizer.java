package lockstep.managed;

import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.errors.ApiException;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;

/** Kafka's authorizer with a service's refusals. Super users are exempt: they stand for the service's own console. */
public final class ServiceAuthorizer extends StandardAuthorizer {
  private ServiceRules file;
  private List<String> superUsers;

  @Override
  public void configure(Map<String, ?> properties) {
    super.configure(properties);
    file = new ServiceRules(properties);
    superUsers = List.of(String.valueOf(properties.get("super.users")).split(";"));
  }

  @Override
  public List<AuthorizationResult> authorize(AuthorizableRequestContext context, List<Action> actions) {
    String request = ApiKeys.forId(context.requestType()).name;
    if (isExempt(context) || !ServiceRules.contains(file.read().path("deniedRequests"), request))
      return super.authorize(context, actions);
    return Collections.nCopies(actions.size(), AuthorizationResult.DENIED);
  }

  @Override
  public List<? extends CompletionStage<AclCreateResult>> createAcls(
      AuthorizableRequestContext context, List<AclBinding> acls) {
    ApiException error = errorOf(context, "CreateAcls");
    if (error == null) return super.createAcls(context, acls);
    return Collections.nCopies(acls.size(), CompletableFuture.completedFuture(new AclCreateResult(error)));
  }

  @Override
  public List<? extends CompletionStage<AclDeleteResult>> deleteAcls(
      AuthorizableRequestContext context, List<AclBindingFilter> filters) {
    ApiException error = errorOf(context, "DeleteAcls");
    if (error == null) return super.deleteAcls(context, filters);
    return Collections.nCopies(filters.size(), CompletableFuture.completedFuture(new AclDeleteResult(error)));
  }

  private ApiException errorOf(AuthorizableRequestContext context, String request) {
    String name = file.read().path("aclErrors").path(request).textValue();
    return name == null || isExempt(context) ? null : Errors.valueOf(name).exception();
  }

  private boolean isExempt(AuthorizableRequestContext context) {
    return superUsers.contains(context.principal().toString());
  }
}
