// Asks MirrorMaker's own classes what the flow A->B of each mm2.properties selects. It needs no cluster.
// Input: {files, topics, groups}. Output, for each file: {topics: {source name: target name}, groups}, or {error}.
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.StringReader;
import java.lang.reflect.*;
import java.util.*;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.connect.mirror.*;

public class Selection {
    public static void main(String[] args) throws Exception {
        ObjectMapper json = new ObjectMapper();
        JsonNode input = json.readTree(System.in);
        List<Object> results = new ArrayList<>();
        for (JsonNode file : input.get("files")) {
            try {
                results.add(select(file.asText(), input));
            } catch (InvocationTargetException error) {
                results.add(Map.of("error", error.getCause().toString()));
            }
        }
        System.out.println(json.writeValueAsString(results));
    }

    static Object select(String text, JsonNode input) throws Exception {
        Properties properties = new Properties();
        properties.load(new StringReader(text));
        // The constructor scans the class path for plugins, which takes seconds.
        Object file = sun.reflect.ReflectionFactory.getReflectionFactory()
            .newConstructorForSerialization(MirrorMakerConfig.class, Object.class.getConstructor()).newInstance();
        set(file, "rawProperties", Utils.propsToStringMap(properties));
        Map<String, String> config =
            ((MirrorMakerConfig) file).connectorBaseConfig(new SourceAndTarget("A", "B"), MirrorSourceConnector.class);
        Object source = create("MirrorSourceConfig", config);
        MirrorSourceConnector connector = new MirrorSourceConnector();
        set(connector, "sourceAndTarget", new SourceAndTarget(config.get("source.cluster.alias"), config.get("target.cluster.alias")));
        set(connector, "replicationPolicy", call(source, "replicationPolicy"));
        set(connector, "topicFilter", call(source, "topicFilter"));
        try {
            set(connector, "heartbeatsReplicationEnabled", call(source, "heartbeatsReplicationEnabled"));
        } catch (NoSuchMethodException beforeKafka4) {
            // Heartbeat topics are always copied.
        }
        Map<String, Object> topics = new TreeMap<>();
        for (JsonNode topic : input.get("topics"))
            if ((boolean) call(connector, "shouldReplicateTopic", topic.asText()))
                topics.put(topic.asText(), call(connector, "formatRemoteTopic", topic.asText()));
        GroupFilter filter = (GroupFilter) call(create("MirrorCheckpointConfig", config), "groupFilter");
        List<String> groups = new ArrayList<>();
        for (JsonNode group : input.get("groups")) if (filter.shouldReplicateGroup(group.asText())) groups.add(group.asText());
        return Map.of("topics", topics, "groups", groups);
    }

    static Object create(String name, Map<String, String> config) throws Exception {
        Constructor<?> constructor = Class.forName("org.apache.kafka.connect.mirror." + name).getDeclaredConstructor(Map.class);
        constructor.setAccessible(true);
        return constructor.newInstance(config);
    }

    static void set(Object target, String name, Object value) throws Exception {
        Field field = target.getClass().getDeclaredField(name);
        field.setAccessible(true);
        field.set(target, value);
    }

    static Object call(Object target, String name, Object... args) throws Exception {
        for (Class<?> type = target.getClass(); type != null; type = type.getSuperclass())
            for (Method method : type.getDeclaredMethods())
                if (method.getName().equals(name) && method.getParameterCount() == args.length) {
                    method.setAccessible(true);
                    return method.invoke(target, args);
                }
        throw new NoSuchMethodException(name);
    }
}
