// SPDX-License-Identifier: GPL-2.0-only
import com.fasterxml.jackson.databind.JsonNode;
import java.util.*;
import kafka.cluster.Partition;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import scala.Option;
import scala.jdk.javaapi.OptionConverters;

/** This stands in for a broker's ReplicaManager, and answers from what netlink shows. */
record Replicas(Broker broker) {
    public Option<UnifiedLog> localLog(TopicPartition place) {
        return new Replica(place).as(UnifiedLog.class);
    }

    public Option<UnifiedLog> getLog(TopicPartition place) {
        return localLog(place);
    }

    public UnifiedLog localLogOrException(TopicPartition place) {
        return localLog(place).get();
    }

    public Option<Partition> onlinePartition(TopicPartition place) {
        return new Replica(place).as(Partition.class);
    }

    public Object logManager() {
        return broker.logManager();
    }

    /** This stands in for LogManager. */
    class Logs {
        public Optional<UnifiedLog> getLog(TopicPartition place) {
            return OptionConverters.toJava(localLog(place));
        }

        public Optional<UnifiedLog> getLog(TopicPartition place, boolean future) {
            return future ? Optional.empty() : getLog(place);
        }

        /** After a deletion, the tests look into these. kbroker's are in another machine. */
        public List<?> liveLogDirs() {
            return List.of();
        }
    }

    /** This stands in for Partition and UnifiedLog. */
    private class Replica {
        private final TopicPartition place;

        Replica(TopicPartition place) {
            this.place = place;
        }

        private JsonNode state() {
            return broker.cluster.order("replica", broker.brokerId(), place.topic(),
                place.partition());
        }

        <T> Option<T> as(Class<T> type) {
            boolean missing = broker.isShutdown() || state().isNull();
            return Option.apply(missing ? null : StandIn.of(type, this));
        }

        public Option<UnifiedLog> leaderLogIfLocal() {
            boolean leads = state().path("LEADER").asInt(-1) == broker.brokerId();
            return leads ? as(UnifiedLog.class) : Option.empty();
        }

        public Option<Integer> leaderReplicaIdOpt() {
            return Option.apply(state().get("LEADER").asInt());
        }

        public int getLeaderEpoch() {
            return state().get("LEADER_EPOCH").asInt();
        }

        public long logStartOffset() {
            return state().get("LOG_START").asLong();
        }

        public long highWatermark() {
            return state().get("HIGH_WATERMARK").asLong();
        }

        public long logEndOffset() {
            return state().get("LOG_END").asLong();
        }
    }
}
