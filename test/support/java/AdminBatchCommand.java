// admin-batch: AdminClient calls for thousands of topics in large requests. They are the floor of bench/operations.ts.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** args: {bootstrap, action, topics, partitions, replicas?, configs?, formerLeader?}. */
public final class AdminBatchCommand implements Command {
    /** The controller rejects a request that produces more than 10,000 records. */
    private static final int RECORDS_MAX = 8000;

    @Override
    public Object run(JsonNode args) throws Exception {
        Admin admin = Clients.admin(args);
        List<String> topics = new ArrayList<>();
        args.get("topics").forEach(topic -> topics.add(topic.asText()));
        List<Integer> replicas = new ArrayList<>();
        args.path("replicas").forEach(id -> replicas.add(id.asInt()));
        Map<String, String> configs = new HashMap<>();
        args.path("configs").fields().forEachRemaining(field -> configs.put(field.getKey(), field.getValue().asText()));
        int partitions = args.get("partitions").asInt();
        int step = Math.max(1, RECORDS_MAX / (1 + partitions + configs.size()));
        for (int from = 0; from < topics.size(); from += step) {
            List<String> batch = topics.subList(from, Math.min(topics.size(), from + step));
            switch (args.get("action").asText()) {
                case "create" -> {
                    Map<Integer, List<Integer>> assignment = new HashMap<>();
                    for (int partition = 0; partition < partitions; partition++) assignment.put(partition, replicas);
                    admin.createTopics(batch.stream().map(name -> new NewTopic(name, assignment).configs(configs)).toList()).all().get();
                }
                case "reassign" -> admin.alterPartitionReassignments(
                    byPartition(batch, partitions, Optional.of(new NewPartitionReassignment(replicas)))).all().get();
                case "configure" -> configure(admin, batch, configs);
                case "check-served" -> {
                    int former = args.path("formerLeader").asInt(-1);
                    for (var topic : admin.describeTopics(batch).allTopicNames().get().values())
                        if (topic.partitions().stream().anyMatch(info -> info.leader() == null || info.leader().id() == former))
                            return false;
                    admin.listOffsets(byPartition(batch, partitions, OffsetSpec.latest())).all().get();
                }
                default -> throw new IllegalArgumentException("unknown action " + args.get("action"));
            }
        }
        return true;
    }

    private static void configure(Admin admin, List<String> topics, Map<String, String> configs) throws Exception {
        List<AlterConfigOp> changes = new ArrayList<>();
        configs.forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
        Map<ConfigResource, Collection<AlterConfigOp>> request = new HashMap<>();
        for (String topic : topics) request.put(new ConfigResource(ConfigResource.Type.TOPIC, topic), changes);
        admin.incrementalAlterConfigs(request).all().get();
    }

    private static <T> Map<TopicPartition, T> byPartition(List<String> topics, int partitions, T value) {
        Map<TopicPartition, T> values = new HashMap<>();
        for (String topic : topics)
            for (int partition = 0; partition < partitions; partition++) values.put(new TopicPartition(topic, partition), value);
        return values;
    }
}
