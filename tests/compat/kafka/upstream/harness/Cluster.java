// SPDX-License-Identifier: GPL-2.0-only
import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.net.Socket;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.BooleanSupplier;
import kafka.server.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.internals.Topic;
import org.apache.kafka.common.message.FindCoordinatorRequestData;
import org.apache.kafka.common.requests.FindCoordinatorResponse;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.controller.*;

/**
 * The brokers of one test. They last as long as its connection to the program "guest". The public
 * methods stand in for those of KRaftQuorumImplementation.
 */
public class Cluster {
    private static final ObjectMapper JSON = new ObjectMapper();

    final Map<Integer, Broker> brokers = new ConcurrentSkipListMap<>();
    final BooleanSupplier standalone;
    private Socket guest;
    private BufferedReader answers;

    Cluster(BooleanSupplier standalone) {
        this.standalone = standalone;
    }

    /** Calls a method of the guest's class Cluster: its name comes first, then its arguments. */
    synchronized JsonNode order(Object... words) {
        try {
            if (guest == null) {
                guest = new Socket("10.99.0.100", 7000);
                answers = new BufferedReader(new InputStreamReader(guest.getInputStream()));
            }
            guest.getOutputStream().write(Utils.utf8(JSON.writeValueAsString(words) + "\n"));
            JsonNode answer = JSON.readTree(answers.readLine());
            if (answer.has("error"))
                throw new IllegalStateException(answer.get("error").asText());
            return answer.get("result");
        } catch (IOException failure) {
            throw new UncheckedIOException(failure);
        }
    }

    static void waitFor(String what, BooleanSupplier condition) {
        for (long pause = 10; !condition.getAsBoolean(); pause += 10) {
            if (pause > 1000)
                throw new IllegalStateException("timed out waiting for " + what);
            Utils.sleep(pause);
        }
    }

    List<Broker> running() {
        return brokers.values().stream().filter(broker -> !broker.isShutdown()).toList();
    }

    /** Waits until the running brokers have the same metadata. */
    void settle() {
        if (running().size() > 1)
            order("settle");
    }

    /** kbroker lets no client create an internal topic, but does so when a client needs it. */
    public void createInternalTopic(String topic) {
        var request = new FindCoordinatorRequestData().setKey("any")
            .setKeyType((byte) (topic.equals(Topic.TRANSACTION_STATE_TOPIC_NAME) ? 1 : 0));
        waitFor(topic,
            () -> !running().get(0).<FindCoordinatorResponse>call(request, 3).hasError());
        settle();
    }

    public KafkaBroker createBroker(KafkaConfig config, Object time, boolean start, Object name) {
        var broker = new Broker(this, config);
        brokers.put(config.nodeId(), broker);
        if (start)
            broker.startup();
        return broker.standIn;
    }

    public String clusterId() {
        return running().get(0).clusterId();
    }

    public ControllerServer controllerServer() {
        return StandIn.of(ControllerServer.class, new Object() {
            public Object authorizerPlugin() {
                return running().get(0).authorizerPlugin();
            }

            public Object controller() {
                return StandIn.of(Controller.class, new TopicIds());
            }
        });
    }

    private class TopicIds {
        public boolean isActive() {
            return true;
        }

        public CompletableFuture<Map<String, Uuid>> findAllTopicIds(Object context) {
            settle();
            return CompletableFuture.completedFuture(running().get(0).metadata.topicNamesToIds());
        }

        public Object findTopicIds(Object context, Collection<String> names) {
            var found = new HashMap<String, ResultOrError<Uuid>>();
            findAllTopicIds(context).join()
                .forEach((name, id) -> found.put(name, ResultOrError.of(id)));
            found.keySet().retainAll(names);
            return CompletableFuture.completedFuture(found);
        }
    }

    public void shutdown() {
        brokers.values().forEach(Broker::disconnect);
        Utils.closeQuietly(guest, "guest");
    }
}
