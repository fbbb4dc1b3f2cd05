// SPDX-License-Identifier: GPL-2.0-only
// Compares the schemas on standard input (tests/unit/gen/schemas.c) with Kafka's: every field of
// every version, in order, with its type. Prints what differs.
import java.io.BufferedReader;
import java.io.InputStreamReader;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.types.BoundField;
import org.apache.kafka.common.protocol.types.Schema;
import org.apache.kafka.common.protocol.types.TaggedFields;
import org.apache.kafka.common.protocol.types.Type;

public class Schemas {
    // Without the compact forms, which a version has everywhere or nowhere
    static String print(Type type) {
        if (type instanceof Schema schema) {
            StringBuilder text = new StringBuilder("{");
            for (BoundField field : schema.fields())
                if (!(field.def.type instanceof TaggedFields))
                    text.append(print(field.def.type)).append(";");
            return text + (type.isNullable() ? "}?" : "}");
        }
        String nullable = type.isNullable() ? "?" : "";
        if (type.arrayElementType().isPresent())
            return "[" + print(type.arrayElementType().get()) + "]" + nullable;
        String name = type.toString().replace("COMPACT_", "").replace("NULLABLE_", "").replace("UINT16", "INT16");
        return (name.equals("RECORDS") ? "BYTES" : name) + nullable;
    }

    public static void main(String[] args) throws Exception {
        BufferedReader lines = new BufferedReader(new InputStreamReader(System.in));
        int count = 0, different = 0;
        for (String line = lines.readLine(); line != null; line = lines.readLine(), count++) {
            String[] part = line.split(" ", 4);
            ApiKeys api = ApiKeys.forId(Integer.parseInt(part[0]));
            int version = Integer.parseInt(part[1]);
            Schema[] schemas = part[2].equals("request") ? api.messageType.requestSchemas() : api.messageType.responseSchemas();
            // Kafka no longer has the oldest versions.
            if (version < schemas.length && schemas[version] == null)
                continue;
            String wanted = version < schemas.length ? print(schemas[version]) : "no such version";
            if (!wanted.equals(part[3])) {
                System.out.println(api + " " + version + " " + part[2] + "\n  Kafka " + wanted + "\n  ours  " + part[3]);
                different++;
            }
        }
        System.out.println(count + " schemas, " + different + " differ");
        System.exit(count > 0 && different == 0 ? 0 : 1);
    }
}
