// SPDX-License-Identifier: GPL-2.0-only
import java.util.*;
import java.util.stream.Collectors;
import org.apache.kafka.common.*;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.message.MetadataRequestData.MetadataRequestTopic;
import org.apache.kafka.common.message.MetadataResponseData.*;
import org.apache.kafka.common.requests.MetadataResponse;
import org.apache.kafka.metadata.*;

/** This stands in for a broker's MetadataCache, and answers from its responses to Metadata. */
record Metadata(Broker broker) {
    /** Null asks for all topics. A running broker answers for a stopped one. */
    MetadataResponse ask(List<MetadataRequestTopic> topics) {
        return (broker.isShutdown() ? broker.cluster.running().get(0) : broker)
            .call(new MetadataRequestData().setTopics(topics).setAllowAutoTopicCreation(false), 12);
    }

    private List<MetadataResponsePartition> partitions(String topic) {
        return ask(List.of(new MetadataRequestTopic().setName(topic)))
            .data().topics().find(topic).partitions();
    }

    private Optional<MetadataResponsePartition> partition(String topic, int index) {
        return partitions(topic).stream().filter(each -> each.partitionIndex() == index).findAny();
    }

    public boolean hasAliveBroker(int id) {
        return ask(List.of()).brokersById().containsKey(id);
    }

    public Map<String, Uuid> topicNamesToIds() {
        return ask(null).data().topics().stream()
            .collect(Collectors.toMap(MetadataResponseTopic::name, MetadataResponseTopic::topicId));
    }

    public boolean contains(Object what) {
        if (what instanceof TopicPartition place)
            return partition(place.topic(), place.partition()).isPresent();
        return numPartitions((String) what).isPresent();
    }

    public Optional<Integer> numPartitions(String topic) {
        return Optional.of(partitions(topic).size()).filter(count -> count > 0);
    }

    public Optional<LeaderAndIsr> getLeaderAndIsr(String topic, int index) {
        return partition(topic, index).map(found -> new LeaderAndIsr(found.leaderId(),
            found.leaderEpoch(), found.isrNodes(), LeaderRecoveryState.RECOVERED, 0));
    }

    public Optional<Node> getPartitionLeaderEndpoint(String topic, int index, Object listener) {
        return partition(topic, index).map(found ->
            ask(List.of()).brokersById().getOrDefault(found.leaderId(), Node.noNode()));
    }

    public Map<Integer, Node> getPartitionReplicaEndpoints(TopicPartition place, Object listener) {
        var alive = new HashMap<>(ask(List.of()).brokersById());
        alive.keySet().retainAll(partition(place.topic(), place.partition())
            .map(MetadataResponsePartition::replicaNodes).orElse(List.of()));
        return alive;
    }
}
