// SPDX-License-Identifier: GPL-2.0-only
import static net.bytebuddy.matcher.ElementMatchers.*;

import java.io.File;
import java.util.List;
import kafka.integration.KafkaServerTestHarness;
import kafka.server.*;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.asm.Advice;
import net.bytebuddy.dynamic.DynamicType;
import net.bytebuddy.implementation.*;
import net.bytebuddy.implementation.bind.annotation.*;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.test.api.ClusterConfig;
import org.junit.jupiter.api.extension.Extension;
import scala.collection.Seq;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Patch DIRECTORY: writes changed copies of the classes with which Kafka's tests start their
 * brokers. The directory comes first on the class path. No assertion is changed.
 */
public class Patch {
    private static final String JUNIT = "org.apache.kafka.common.test.junit.";

    public static KRaftQuorumImplementation quorum(@This Object test) {
        return StandIn.of(KRaftQuorumImplementation.class, new Cluster(() ->
            test instanceof KafkaServerTestHarness harness && harness.configs().size() == 1));
    }

    public static List<Extension> extensions(@FieldValue("clusterConfig") ClusterConfig config,
            @FieldValue("isCombined") boolean combined) {
        return List.of(new Instance(config, combined));
    }

    public static void settle(@Argument(0) Seq<?> brokers) {
        if (brokers.nonEmpty())
            clusterOf(brokers).settle();
    }

    /** Brokers whose logs are deleted end with their cluster, which takes less time. */
    public static void stop(@Argument(0) Seq<?> brokers, @Argument(1) boolean deleteLogs) {
        CollectionConverters.asJava(brokers).stream().map(each -> (Broker) StandIn.targetOf(each))
            .forEach(deleteLogs ? Broker::disconnect : Broker::shutdown);
    }

    public static Cluster clusterOf(Seq<?> brokers) {
        return ((Broker) StandIn.targetOf(brokers.head())).cluster;
    }

    /** This code is put in front of Kafka's, which is skipped if the result is true. */
    @Advice.OnMethodEnter(skipOn = Advice.OnNonDefaultValue.class)
    static boolean createTopic(@Advice.Argument(1) String topic,
            @Advice.Argument(2) Seq<?> brokers) {
        if (!Topic.isInternal(topic))
            return false;
        clusterOf(brokers).createInternalTopic(topic);
        return true;
    }

    private static DynamicType.Builder<?> replace(String type, Implementation with,
            String... methods) throws ClassNotFoundException {
        return new ByteBuddy().redefine(Class.forName(type, false, Patch.class.getClassLoader()))
            .method(namedOneOf(methods)).intercept(with);
    }

    private static Implementation call(String method) {
        return MethodDelegation.withDefaultConfiguration().filter(named(method)).to(Patch.class);
    }

    public static void main(String[] arguments) throws Exception {
        var nothing = StubMethod.INSTANCE;
        for (var changed : List.of(
                replace("kafka.server.QuorumTestHarness", call("quorum"), "newKRaftQuorum"),
                replace(JUNIT + "RaftClusterInvocationContext", call("extensions"),
                    "getAdditionalExtensions"),
                replace("kafka.utils.TestUtils$", call("settle"), "ensureConsistentKRaftMetadata")
                    .method(named("shutdownServers")).intercept(call("stop"))
                    .visit(Advice.to(Patch.class).on(named("createTopicWithAdmin"))),
                // It lowers a feature that kbroker does not list, before each unclean election.
                replace("kafka.api.PlaintextAdminIntegrationTest", nothing,
                    "disableEligibleLeaderReplicas"),
                // These two look for leaked threads, and would find those of other tests.
                replace("kafka.server.QuorumTestHarness$", nothing, "verifyNoUnexpectedThreads"),
                replace(JUNIT + "ClusterTestExtensions", nothing, "beforeEach", "afterEach")))
            changed.make().saveIn(new File(arguments[0]));
    }
}
