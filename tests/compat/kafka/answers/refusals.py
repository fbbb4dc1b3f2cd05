# SPDX-License-Identifier: GPL-2.0-only
"""Well-formed requests that a broker may have to refuse. Clients act on the error's number."""
from cases import Broker, assigned
from device_lib import batch
from messages import NO_UUID

ABSENT = {"topicName": "absent", "TopicId": bytes(range(16))}
TRANSACTIONAL = 0x10
STRANGER = {"MemberId": "stranger"}


def added(*brokers):
    return {"Assignments": [{"BrokerIds": list(brokers)}]}


def strict(broker, name):
    """A topic that needs all its replicas in sync"""
    return broker.topic(name, {"Configs.Name": "min.insync.replicas",
                               "Value": str(len(broker.routes.members))})


def fenced(broker, name):
    values = broker.producer(name)
    broker.producer(name)
    broker.producer(name)
    return values


def transactional(prepare):
    """A batch of that producer for a partition that it has not added"""
    def produce(broker, name):
        values = prepare(broker, name)
        return broker.topic(name) | {
            "TransactionalId": values["transactionalId"],
            "Records": batch((b"v",), producer=(values["ProducerId"], values["ProducerEpoch"], 0),
                             attributes=TRANSACTIONAL)}
    return produce


def expired(broker, name):
    return broker.producer(name) | {"transactionalId": "absent"}


OF_PARTITIONS = {"absent": ABSENT, "beyond": dict.fromkeys(
    ("Index", "Partition", "PartitionIndex"), 7) | {"PartitionIndexes": [7]}}
OF_LEADERS = OF_PARTITIONS | {"future": {"CurrentLeaderEpoch": 1 << 30}}
OF_PRODUCERS = {"expired": expired, "fenced": fenced, "foreign": {"ProducerId": 1 << 41}}
OF_GROUPS = {"groupless": {"groupId": "absent"}}
OF_MEMBERS = OF_GROUPS | {"stranger": STRANGER, "generation": dict.fromkeys(
    ("GenerationId", "GenerationIdOrMemberEpoch", "MemberEpoch"), 77)}
OF_SHARES = OF_GROUPS | {"classic": {"groupId": "known"}}
OF_CONFIGS = {"absent": {"ResourceName": "absent"}, "value": {"Value": "nonsense"},
              "name": {"Name": "no.such.config"}}

# API: {label: values, or a function that prepares them}. They override those of its last case.
REFUSALS = {
    "Metadata": {"absent": ABSENT | {"TopicId": NO_UUID}, "illegal": {"topicName": "a b"}},
    "DescribeProducers": OF_PARTITIONS,
    "DescribeTransactions": {"expired": {"transactionalId": "absent"}},
    "DescribeGroups": OF_GROUPS,
    "ConsumerGroupDescribe": OF_SHARES,
    "ShareGroupDescribe": OF_SHARES,
    "OffsetFetch": OF_GROUPS | OF_PARTITIONS,
    "Fetch": OF_LEADERS | {"offset": {"FetchOffset": 77}},
    "ListOffsets": OF_LEADERS,
    "OffsetForLeaderEpoch": OF_LEADERS,
    "ElectLeaders": {"absent": ABSENT, "preferred": {"ElectionType": 0}},
    "AlterPartitionReassignments": OF_PARTITIONS | {
        "unknown": {"Replicas": [77]}, "twice": {"Replicas": [1, 1]}},
    "Produce": OF_PARTITIONS | {
        "acks": {"Acks": 2}, "strict": strict, "large": {"Records": batch((bytes(1100000),))},
        "expired": transactional(expired), "fenced": transactional(fenced),
        "unadded": transactional(Broker.producer)},
    "InitProducerId": {"long": {"TransactionTimeoutMs": 1 << 30}, "fenced": fenced},
    "AddPartitionsToTxn": OF_PRODUCERS | {"absent": ABSENT},
    "AddOffsetsToTxn": OF_PRODUCERS,
    "TxnOffsetCommit": OF_PRODUCERS | OF_PARTITIONS | {"unadded": Broker.producer},
    "EndTxn": OF_PRODUCERS | {"idle": Broker.producer},
    "JoinGroup": {"stranger": STRANGER, "hasty": {"SessionTimeoutMs": 1},
                  "type": {"groupId": "known", "ProtocolType": "other"}},
    "SyncGroup": OF_MEMBERS,
    "Heartbeat": OF_MEMBERS,
    "LeaveGroup": OF_GROUPS | {"stranger": STRANGER},
    "OffsetCommit": OF_MEMBERS | OF_PARTITIONS | {"large": {"CommittedMetadata": "x" * 5000}},
    "OffsetDelete": OF_GROUPS | OF_PARTITIONS | {"subscribed": Broker.stable},
    "DeleteGroups": OF_GROUPS | {"used": Broker.stable},
    "ConsumerGroupHeartbeat": OF_MEMBERS | {"assignor": {"ServerAssignor": "other"},
                                            "regex": {"SubscribedTopicRegex": "("}},
    "ShareGroupHeartbeat": OF_MEMBERS | OF_SHARES,
    "AlterShareGroupOffsets": OF_PARTITIONS | {"used": Broker.sharing},
    "DeleteShareGroupOffsets": OF_SHARES | {"absent": ABSENT, "used": Broker.sharing},
    "ShareFetch": {"epoch": {"ShareSessionEpoch": 77}, "stranger": STRANGER},
    "ShareAcknowledge": {"epoch": {"ShareSessionEpoch": 77}, "stranger": STRANGER,
                         "unheld": {"FirstOffset": 77, "LastOffset": 77}},
    "CreateTopics": {
        "three": {"ReplicationFactor": 3}, "five": {"ReplicationFactor": 5},
        "default": {"ReplicationFactor": -1, "NumPartitions": -1},
        "exists": {"topicName": "known"}, "illegal": {"topicName": "a b"},
        "value": {"Value": "nonsense"}, "unknown": assigned([77]),
        "twice": assigned([1, 1]), "two": assigned([1, 2]), "last": assigned([3]),
        "uneven": assigned([1], [1, 2])},
    "CreatePartitions": {"absent": ABSENT, "same": {"Count": 1}, "two": added(1, 2),
                         "unknown": added(1, 2, 77), "few": added(1, 2, 3) | {"Count": 3}},
    "DeleteRecords": OF_PARTITIONS | {"offset": {"Offset": 77}},
    "AlterConfigs": OF_CONFIGS,
    "IncrementalAlterConfigs": OF_CONFIGS,
    "DeleteTopics": {"absent": ABSENT},
}
