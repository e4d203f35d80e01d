// replica-records: reads the segment files of running replicas with Kafka's classes, for the swarm.
package lockstep;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.apache.kafka.common.record.internal.MemoryRecords;

/** args: {replicas: [[folder]]}. Returns a Replica (test/support/differential/swarm/oracle.ts) for each list of folders. */
public final class ReplicaRecordsCommand implements Command {
    @Override
    public Object run(JsonNode args) throws Exception {
        ArrayNode replicas = Driver.JSON.createArrayNode();
        for (JsonNode folders : args.get("replicas")) replicas.add(readUnchanged(folders));
        return replicas;
    }

    /** The cleaner and retention rename segments at any time. */
    private static ObjectNode readUnchanged(JsonNode folders) throws Exception {
        for (int attempt = 0; attempt < 200; attempt++) {
            try {
                List<Path> segments = segmentsIn(folders);
                ObjectNode replica = read(segments);
                if (segments.equals(segmentsIn(folders))) return replica;
            } catch (NoSuchFileException renamed) {
                Thread.sleep(10);
            }
        }
        throw new IllegalStateException("the segments in " + folders + " keep changing");
    }

    private static List<Path> segmentsIn(JsonNode folders) throws IOException {
        List<Path> segments = new ArrayList<>();
        for (JsonNode folder : folders) {
            if (!Files.isDirectory(Path.of(folder.asText()))) continue;
            try (var files = Files.list(Path.of(folder.asText()))) {
                files.filter(file -> file.toString().endsWith(".log") || file.toString().endsWith(".log.swap")).sorted().forEach(segments::add);
            }
        }
        return segments;
    }

    private static ObjectNode read(List<Path> segments) throws IOException {
        TreeMap<Long, ArrayNode> rows = new TreeMap<>();
        long end = 0;
        for (Path segment : segments) {
            end = Math.max(end, baseOf(segment));
            for (var batch : MemoryRecords.readableRecords(ByteBuffer.wrap(Files.readAllBytes(segment))).batches()) {
                end = Math.max(end, batch.nextOffset());
                if (batch.isControlBatch()) continue;
                for (var record : batch) {
                    rows.put(record.offset(), SwarmViewCommand.row(record.offset(), text(record.key()), text(record.value()), record.timestamp()));
                }
            }
        }
        ObjectNode replica = Driver.JSON.createObjectNode().put("end", end);
        replica.put("base", segments.stream().mapToLong(ReplicaRecordsCommand::baseOf).min().orElse(0));
        replica.putArray("rows").addAll(rows.values());
        return replica;
    }

    private static long baseOf(Path segment) {
        return Long.parseLong(segment.getFileName().toString().substring(0, 20));
    }

    private static String text(ByteBuffer bytes) {
        return bytes == null ? null : StandardCharsets.UTF_8.decode(bytes).toString();
    }
}
