// SPDX-License-Identifier: GPL-2.0-only
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;

import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AccessControlEntryFilter;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourcePatternFilter;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.auth.SecurityProtocol;
import org.apache.kafka.metadata.authorizer.StandardAcl;
import org.apache.kafka.metadata.authorizer.StandardAuthorizer;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;

/**
 * Acls ROUNDS SEED: random ACLs, changes and questions, with the answers of Kafka's StandardAuthorizer,
 * for tests/unit/gen/acls.c. A line has a letter and fields, with tabs between them:
 *
 *   N SUPER_USERS ALLOW_EVERYONE          a new authorizer
 *   A ACL                                 add it
 *   R FILTER                              remove what matches
 *   L COUNT                               so many there are
 *   Q PRINCIPAL HOST OPERATION RESOURCE NAME ALLOWED
 *   T PRINCIPAL HOST OPERATION RESOURCE ALLOWED    with any resource of the type?
 *
 * ACLs and filters are PERMISSION OPERATION RESOURCE PATTERN HOST PRINCIPAL NAME; an empty field of a
 * filter matches all.
 */
public class Acls {
    private static final String[] USERS = {"a", "b", "c", "*"};
    private static final String[] HOSTS = {"10.0.0.1", "10.0.0.2", "*"};
    private static final ResourceType[] RESOURCES = {
        ResourceType.TOPIC, ResourceType.TOPIC, ResourceType.GROUP, ResourceType.CLUSTER, ResourceType.TRANSACTIONAL_ID,
    };

    private final Random random;
    private final StringBuilder out = new StringBuilder();
    private StandardAuthorizer authorizer;
    private Map<StandardAcl, Uuid> acls;

    private Acls(long seed) {
        random = new Random(seed);
    }

    private <T> T any(T[] from) {
        return from[random.nextInt(from.length)];
    }

    /** Names are short, of two letters, so that many begin like others. */
    private String name(ResourceType resource) {
        if (resource == ResourceType.CLUSTER)
            return "kafka-cluster";
        StringBuilder name = new StringBuilder();
        for (int i = random.nextInt(4); i >= 0; i--)
            name.append("xy".charAt(random.nextInt(2)));
        return name.toString();
    }

    private AclOperation operation() {
        return AclOperation.fromCode((byte) (3 + random.nextInt(10)));
    }

    private void line(Object... fields) {
        for (int i = 0; i < fields.length; i++)
            out.append(i == 0 ? "" : "\t").append(fields[i] == null ? "" : fields[i]);
        out.append('\n');
    }

    private void add() {
        ResourceType resource = any(RESOURCES);
        boolean all = random.nextInt(8) == 0;
        StandardAcl acl = new StandardAcl(resource, all && resource != ResourceType.CLUSTER ? "*" : name(resource),
            all || random.nextBoolean() ? PatternType.LITERAL : PatternType.PREFIXED, "User:" + any(USERS), any(HOSTS),
            random.nextInt(5) == 0 ? AclOperation.ALL : operation(),
            random.nextInt(3) == 0 ? AclPermissionType.DENY : AclPermissionType.ALLOW);
        if (!acls.containsKey(acl)) {
            Uuid id = Uuid.randomUuid();
            acls.put(acl, id);
            authorizer.addAcl(id, acl);
        }
        line("A", acl.permissionType().code(), acl.operation().code(), acl.resourceType().code(), acl.patternType().code(),
            acl.host(), acl.principal(), acl.resourceName());
    }

    private void remove() {
        ResourceType resource = random.nextBoolean() ? ResourceType.ANY : any(RESOURCES);
        String name = random.nextBoolean() ? null : name(resource);
        PatternType pattern = PatternType.fromCode((byte) (1 + random.nextInt(4)));
        AclOperation operation = random.nextBoolean() ? AclOperation.ANY : operation();
        AclPermissionType permission = AclPermissionType.fromCode((byte) (1 + random.nextInt(3)));
        String principal = random.nextBoolean() ? null : "User:" + any(USERS);
        String host = random.nextBoolean() ? null : any(HOSTS);
        AclBindingFilter filter = new AclBindingFilter(new ResourcePatternFilter(resource, name, pattern),
            new AccessControlEntryFilter(principal, host, operation, permission));
        List<StandardAcl> matching = new ArrayList<>();
        for (StandardAcl acl : acls.keySet())
            if (filter.matches(acl.toBinding()))
                matching.add(acl);
        for (StandardAcl acl : matching)
            authorizer.removeAcl(acls.remove(acl));
        line("R", permission.code(), operation.code(), resource.code(), pattern.code(), host, principal, name);
        line("L", acls.size());
    }

    private void ask() throws Exception {
        String user = USERS[random.nextInt(3)];
        String host = HOSTS[random.nextInt(2)];
        AuthorizableRequestContext context = new Context(new KafkaPrincipal("User", user), InetAddress.getByName(host));
        AclOperation operation = operation();
        ResourceType resource = any(RESOURCES);
        if (random.nextInt(4) == 0) {
            // the only operation for which a broker asks this
            operation = AclOperation.WRITE;
            AuthorizationResult result = authorizer.authorizeByResourceType(context, operation, resource);
            line("T", "User:" + user, host, operation.code(), resource.code(), result == AuthorizationResult.ALLOWED ? 1 : 0);
            return;
        }
        String name = name(resource);
        AuthorizationResult result = authorizer.authorize(context,
            List.of(new Action(operation, new ResourcePattern(resource, name, PatternType.LITERAL), 1, false, false))).get(0);
        line("Q", "User:" + user, host, operation.code(), resource.code(), name, result == AuthorizationResult.ALLOWED ? 1 : 0);
    }

    private void round() throws Exception {
        String users = random.nextInt(4) == 0 ? "User:d; User:c" : "";
        boolean everyone = random.nextInt(3) == 0;
        Map<String, Object> configs = new HashMap<>();
        configs.put(StandardAuthorizer.SUPER_USERS_CONFIG, users);
        configs.put(StandardAuthorizer.ALLOW_EVERYONE_IF_NO_ACL_IS_FOUND_CONFIG, Boolean.toString(everyone));
        authorizer = new StandardAuthorizer();
        authorizer.configure(configs);
        authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
        authorizer.completeInitialLoad();
        acls = new TreeMap<>();
        line("N", users, everyone ? 1 : 0);
        for (int i = random.nextInt(12); i >= 0; i--) {
            for (int j = random.nextInt(6); j >= 0; j--)
                add();
            if (random.nextInt(3) == 0)
                remove();
            for (int j = 0; j < 10; j++)
                ask();
        }
        authorizer.close();
        System.out.print(out);
        out.setLength(0);
    }

    private record Context(KafkaPrincipal principal, InetAddress clientAddress) implements AuthorizableRequestContext {
        public String listenerName() {
            return "";
        }

        public SecurityProtocol securityProtocol() {
            return SecurityProtocol.PLAINTEXT;
        }

        public int requestType() {
            return 0;
        }

        public int requestVersion() {
            return 0;
        }

        public String clientId() {
            return "";
        }

        public int correlationId() {
            return 0;
        }
    }

    public static void main(String[] args) throws Exception {
        Acls test = new Acls(Long.parseLong(args[1]));
        for (int i = Integer.parseInt(args[0]); i > 0; i--)
            test.round();
    }
}
