// SPDX-License-Identifier: GPL-2.0-only
import java.util.*;
import java.util.stream.Collectors;
import kafka.server.*;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.test.ClusterInstance;
import org.apache.kafka.common.test.api.*;
import org.apache.kafka.server.fault.FaultHandlerException;
import org.apache.kafka.test.TestUtils;
import org.junit.jupiter.api.extension.*;

/** The cluster that a test with the annotation ClusterTest or ClusterTemplate gets */
class Instance implements ClusterInstance, ExecutionCondition, ParameterResolver,
        BeforeEachCallback, AfterEachCallback {
    private static final int CONTROLLER = 3000;

    private final ClusterConfig config;
    private final boolean combined;
    private final Cluster cluster;
    private boolean started, stopped;

    Instance(ClusterConfig config, boolean combined) {
        this.config = config;
        this.combined = combined;
        cluster = new Cluster(() -> config.numBrokers() == 1);
    }

    public ConditionEvaluationResult evaluateExecutionCondition(ExtensionContext context) {
        if (combined && config.clusterTypes().contains(Type.KRAFT))
            return ConditionEvaluationResult.disabled("both types of cluster are the same here");
        return ConditionEvaluationResult.enabled(null);
    }

    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getParameter().getType() == ClusterInstance.class;
    }

    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return this;
    }

    public void beforeEach(ExtensionContext context) {
        // Such a test could pass without trying what it is meant to.
        config.features().forEach((feature, level) -> {
            if (level < feature.latestProduction())
                throw new IllegalStateException("it lowers " + feature.featureName());
        });
        for (int id = 0; id < config.numBrokers(); id++)
            create(id, Map.of());
        if (config.isAutoStart())
            start();
    }

    public void afterEach(ExtensionContext context) {
        stop();
    }

    private KafkaBroker create(int id, Map<String, Object> overrides) {
        String listener = clientListener().value();
        var configs = new HashMap<String, Object>(Map.of(
            "node.id", String.valueOf(id),
            "process.roles", "broker",
            "log.dirs", TestUtils.tempDirectory().getPath(),
            "listeners", listener + "://localhost:0",
            "inter.broker.listener.name", listener,
            "listener.security.protocol.map",
                listener + ":" + config.brokerSecurityProtocol() + ",CONTROLLER:PLAINTEXT",
            "controller.listener.names", "CONTROLLER",
            "controller.quorum.voters", CONTROLLER + "@localhost:0"));
        configs.putAll(config.serverProperties());
        configs.putAll(config.perServerOverrideProperties().getOrDefault(id, Map.of()));
        configs.putAll(overrides);
        return cluster.createBroker(new KafkaConfig(configs, false), null, false, null);
    }

    public void start() {
        started = true;
        cluster.brokers.values().forEach(Broker::startup);
    }

    public void stop() {
        stopped = true;
        cluster.shutdown();
    }

    public boolean started() {
        return started;
    }

    public boolean stopped() {
        return stopped;
    }

    public void startBroker(int id) {
        cluster.brokers.get(id).startup();
    }

    public void shutdownBroker(int id) {
        cluster.brokers.get(id).shutdown();
    }

    public void restartBroker(int id, Map<String, Object> overrides) {
        shutdownBroker(id);
        create(id, overrides).startup();
    }

    public void waitForReadyBrokers() {
        cluster.settle();
    }

    public void ensureConsistentMetadata(Collection<KafkaBroker> brokers,
            Collection<ControllerServer> controllers) {
        cluster.settle();
    }

    public void createTopic(String name, int partitions, short replicas,
            Map<String, String> configs) throws InterruptedException {
        if (Topic.isInternal(name))
            cluster.createInternalTopic(name);
        else
            ClusterInstance.super.createTopic(name, partitions, replicas, configs);
    }

    public Type type() {
        return combined ? Type.CO_KRAFT : Type.KRAFT;
    }

    public ClusterConfig config() {
        return config;
    }

    public String clusterId() {
        return cluster.clusterId();
    }

    public Map<Integer, KafkaBroker> brokers() {
        return cluster.brokers.values().stream()
            .collect(Collectors.toMap(Broker::brokerId, broker -> broker.standIn));
    }

    public Map<Integer, ControllerServer> controllers() {
        return Map.of(CONTROLLER, cluster.controllerServer());
    }

    public Set<Integer> controllerIds() {
        return Set.of(CONTROLLER);
    }

    public ListenerName clientListener() {
        return config.brokerListenerName();
    }

    public ListenerName controllerListenerName() {
        return config.controllerListenerName();
    }

    public String bootstrapServers() {
        return brokerBoundPorts().stream().map(port -> "localhost:" + port)
            .collect(Collectors.joining(","));
    }

    public Map<String, Object> setClientSslConfig(Map<String, Object> configs) {
        return configs;
    }

    public String bootstrapControllers() {
        throw StandIn.internals("the controller's listener");
    }

    public void restartBrokersWithSwappedClientListenerPorts(int one, int other) {
        throw StandIn.internals("the brokers' sockets");
    }

    public Optional<FaultHandlerException> firstFatalException() {
        throw StandIn.internals("the fault handler");
    }

    public Optional<FaultHandlerException> firstNonFatalException() {
        throw StandIn.internals("the fault handler");
    }
}
