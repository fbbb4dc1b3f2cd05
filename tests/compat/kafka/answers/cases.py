# SPDX-License-Identifier: GPL-2.0-only
"""The requests to send: for each API one or more that a client would send, and what they need at the broker.

A request is described by the values of its fields, by name, wherever they are in it; "Outer.Name" picks one of
several. An array of structures has one element. Other fields have the default of Kafka's client, or name the
topic, the group or the transactional id that the case is about.
"""
import struct
import time

from device_lib import batch
from messages import NO_UUID
from routes import TRANSACTION
from waits import wait_for

TOPIC, BROKER = 2, 4
# Not yet: the topic has no leader, the coordinator is loading, the last transaction is ending.
AGAIN = (3, 5, 6, 14, 15, 16, 51, 100)
STARTED_MS = int(time.time() * 1000)
SUBSCRIPTION = struct.pack(">hih", 0, 1, 5) + b"known" + struct.pack(">i", -1)
ASSIGNMENT = struct.pack(">hih", 0, 1, 5) + b"known" + struct.pack(">iii", 1, 0, -1)
RECORDS = batch((b"value",), key=b"key", timestamp=STARTED_MS)
JOIN = {"SessionTimeoutMs": 1800000, "RebalanceTimeoutMs": 60000, "ProtocolType": "consumer", "Protocols.Name": "range",
        "Metadata": SUBSCRIPTION}
CREATE = {"NumPartitions": 1, "ReplicationFactor": 1, "Assignments": [], "Configs.Name": "retention.ms", "Value": "100000000"}
ACL = {"ResourceType": TOPIC, "Principal": "User:alice", "Host": "*", "Operation": 3, "PermissionType": 3}
FILTER = {"ResourceTypeFilter": TOPIC, "PrincipalFilter": "User:alice", "HostFilter": "*", "Operation": 3, "PermissionType": 3}
QUOTA = {"EntityType": "user", "Key": "producer_byte_rate", "Value": 1e9}
SCRAM = {"Mechanism": 1, "Iterations": 4096, "Salt": b"salt" * 4, "SaltedPassword": bytes(range(32))}
SHARE_FETCH = {"MaxWaitMs": 50, "MinBytes": 1, "MaxRecords": 10, "BatchSize": 10, "ForgottenTopicsData": []}
COMMIT = {"CommittedOffset": 1, "CommittedMetadata": "note"}
HEARTBEAT = {"RebalanceTimeoutMs": 60000, "SubscribedTopicNames": ["known"], "TopicPartitions": []}


def error_codes(value):
    if isinstance(value, dict):
        return [inner for name, inner in value.items() if name.endswith("ErrorCode")] + error_codes(list(value.values()))
    return [code for inner in value for code in error_codes(inner)] if isinstance(value, list) else []


def assigned(*partitions):
    """Values of CreateTopics that put each partition on these brokers"""
    return {"NumPartitions": -1, "ReplicationFactor": -1, "Assignments": [
        {"PartitionIndex": index, "BrokerIds": ids} for index, ids in enumerate(partitions)]}


def build(field, values, outer=""):
    """The value of a field of a request"""
    for name in f"{outer}.{field.name}", field.name.removeprefix("V3AndBelow"):
        if name in values:
            return values[name] if values[name] is not None or field.nullable else field.zero()
    if field.structure:
        if field.nullable and not field.array:
            return None
        value = {inner.name: build(inner, values, field.name) for inner in field.fields if inner.tag is None}
        return [value] if field.array else value
    value = values.get(field.entity)
    if field.kind == "int32" and field.array and field.entity is None:
        value = 0       # partitions
    if field.name.lower() == "timeoutms":
        value = 20000
    return field.default() if value is None else [value] if field.array else value


class Broker:
    """Prepares what a request needs. Each method returns values for the fields of that request."""

    def __init__(self, routes):
        self.routes = routes
        self.known = self.topic("known") | {"groupId": "known", "transactionalId": "known"}
        self.must("Produce", 9, self.known | {"TransactionalId": None, "Acks": -1, "Records": RECORDS})
        self.must("OffsetCommit", 8, self.known | COMMIT | self.stable("known"))
        self.must("ConsumerGroupHeartbeat", 1, HEARTBEAT | {"groupId": "modern", "MemberId": "modern"})
        self.transaction("known")
        self.acl("known")
        self.must("AlterClientQuotas", 1, QUOTA | {"EntityName": "known"})
        self.must("AlterUserScramCredentials", 0, SCRAM | {"Deletions": [], "Name": "known"})
        wait_for(lambda: self.must("DescribeUserScramCredentials", 0, {"Users": None})["Results"])
        # A node of Kafka refuses its first producer while it fetches ids.
        wait_for(lambda: not any(node.ask("InitProducerId", 1, {"TransactionalId": None})
                                 ["ErrorCode"] for node in routes.live.values()))
        self.written = self.topic("written")

    def request(self, api, version, values):
        return build(self.routes.protocol.message(api + "Request", version), values)

    def must(self, api, version, values, allowed=(0,)):
        def attempt():
            response = self.routes.to(api).ask(api, version, self.request(api, version, values))
            codes = set(error_codes(response)) - set(allowed)
            if isinstance(response, str) or codes - set(AGAIN):
                raise RuntimeError(f"{api} at port {self.routes.to(api).port}: {response}")
            return not codes and response
        return wait_for(attempt)

    def wait_for_coordinators(self):
        """Wait until those that have moved have loaded their state."""
        for api in "DescribeGroups", "DescribeTransactions":
            self.must(api, 0, self.known)
        self.started("moved")

    def nothing(self, _):
        return {}

    def writable(self, _):
        return self.written

    def unused(self, name):
        return {key: name for key in ("topicName", "groupId", "transactionalId", "ResourceName", "EntityName")} | {"TopicId": NO_UUID}

    def topic(self, name, config=None):
        values = CREATE | assigned(self.routes.members) | (config or {}) | {"topicName": name}
        created = self.must("CreateTopics", 7, values)["Topics"][0]
        self.must("ListOffsets", 1, {"topicName": name, "ReplicaId": -1, "Timestamp": -1})
        request = {"Topics": [{"Name": name}], "AllowAutoTopicCreation": False}
        wait_for(lambda: not any(any(error_codes(node.ask("Metadata", 9, request)))
                                 for node in self.routes.live.values()))
        return {"topicName": name, "ResourceName": name, "TopicId": created["TopicId"]}

    def in_place(self, _):
        return {"Replicas": self.routes.members}

    def filled(self, name):
        values = self.topic(name)
        self.must("Produce", 9, values | {"TransactionalId": None, "Acks": -1, "Records": RECORDS})
        return values

    def group(self, name):
        return {"groupId": name}

    def holding(self, name):
        """A share session that holds the record of the known topic"""
        values = self.known | {"groupId": name, "MemberId": name}
        self.must("AlterShareGroupOffsets", 0, values)
        wait_for(lambda: self.must("ShareFetch", 1, values | SHARE_FETCH | {"AcknowledgementBatches": [], "MaxWaitMs": 500})
                   ["Responses"][0]["Partitions"][0]["AcquiredRecords"])
        return values | {"ShareSessionEpoch": 1}

    def released(self, name):
        values = self.holding(name)
        self.must("ShareAcknowledge", 1, values | {"AcknowledgeTypes": [2]})
        return values | {"ShareSessionEpoch": 2}

    def committed(self, name):
        self.must("OffsetCommit", 8, self.known | COMMIT | {"groupId": name})
        return {"groupId": name}

    def joined(self, name):
        response = self.must("JoinGroup", 3, JOIN | {"groupId": name})
        return {"groupId": name, "MemberId": response["MemberId"], "GenerationId": response["GenerationId"],
                "GenerationIdOrMemberEpoch": response["GenerationId"]}

    def stable(self, name):
        values = self.joined(name)
        self.must("SyncGroup", 3, values | {"Assignment": ASSIGNMENT})
        return values

    def modern(self, name):
        values = {"groupId": name, "MemberId": name}
        return values | {"MemberEpoch": self.must("ConsumerGroupHeartbeat", 1, HEARTBEAT | values)["MemberEpoch"]}

    def started(self, name):
        """A share group that has a start offset"""
        self.must("AlterShareGroupOffsets", 0, self.known | {"groupId": name})
        return {"groupId": name}

    def sharing(self, name):
        values = self.started(name) | {"MemberId": name}
        return values | {"MemberEpoch": self.must("ShareGroupHeartbeat", 1, HEARTBEAT | values)["MemberEpoch"]}

    def producer(self, name):
        response = self.must("InitProducerId", 1, {"transactionalId": name, "TransactionTimeoutMs": 900000})
        return {"transactionalId": name, "groupId": name, "ProducerId": response["ProducerId"], "ProducerEpoch": response["ProducerEpoch"]}

    def transaction(self, name):
        values = self.producer(name)
        self.must("AddOffsetsToTxn", 1, values)
        return values

    def acl(self, name):
        self.must("CreateAcls", 3, ACL | {"ResourceName": name})
        wait_for(lambda: self.must("DescribeAcls", 3, FILTER | {"ResourceNameFilter": name})["Resources"])
        return {"ResourceNameFilter": name}

    def user(self, name):
        return {"Upsertions.Name": name}


# API: [(what it needs, its values)]. Those that list things come first, before others have made many.
# Each request gets a name of its own for what it changes.
CASES = {
    "ApiVersions": [(Broker.nothing, {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"})],
    "SaslHandshake": [(Broker.nothing, {"Mechanism": "SCRAM-SHA-256"})],
    "SaslAuthenticate": [(Broker.nothing, {"AuthBytes": b"n,,n=known,r=x"})],
    "Metadata": [(Broker.nothing, {"TopicId": NO_UUID, "AllowAutoTopicCreation": False, "IncludeClusterAuthorizedOperations": True,
                                   "IncludeTopicAuthorizedOperations": True})],
    "DescribeCluster": [(Broker.nothing, {"IncludeClusterAuthorizedOperations": True, "IncludeFencedBrokers": True})],
    "DescribeQuorum": [(Broker.nothing, {"TopicName": "__cluster_metadata"})],
    "DescribeTopicPartitions": [(Broker.nothing, {}), (Broker.nothing, {"Cursor": {"TopicName": "known", "PartitionIndex": 0}})],
    "DescribeLogDirs": [(Broker.nothing, {})],
    "DescribeProducers": [(Broker.nothing, {})],
    "DescribeConfigs": [(Broker.nothing, {"ResourceType": TOPIC, "ConfigurationKeys": ["retention.ms"], "IncludeSynonyms": True}),
                        (Broker.nothing, {"ResourceType": BROKER, "ResourceName": "1", "ConfigurationKeys": ["num.partitions"]})],
    "ListConfigResources": [(Broker.nothing, {"ResourceTypes": [TOPIC]})],
    "ListGroups": [(Broker.nothing, {"StatesFilter": ["Stable"], "TypesFilter": ["classic"]})],
    "DescribeGroups": [(Broker.nothing, {"IncludeAuthorizedOperations": True})],
    "ConsumerGroupDescribe": [(Broker.nothing, {"groupId": "modern", "IncludeAuthorizedOperations": True})],
    "ShareGroupDescribe": [(Broker.sharing, {"IncludeAuthorizedOperations": True})],
    "DescribeShareGroupOffsets": [(Broker.started, {})],
    "OffsetFetch": [(Broker.nothing, {"RequireStable": True})],
    "FindCoordinator": [(Broker.nothing, {"Key": "known", "CoordinatorKeys": ["known"], "KeyType": kind}) for kind in (0, TRANSACTION)],
    "ListTransactions": [(Broker.nothing, {"StateFilters": ["Ongoing"], "TransactionalIdPattern": "kn.*"})],
    "DescribeTransactions": [(Broker.nothing, {})],
    "DescribeAcls": [(Broker.nothing, FILTER | {"ResourceNameFilter": "known"})],
    "DescribeClientQuotas": [(Broker.nothing, {"EntityType": "user", "Match": "known", "Strict": True}),
                             (Broker.nothing, {"EntityType": "user", "MatchType": 2, "Match": None})],
    "DescribeUserScramCredentials": [(Broker.nothing, {"Name": "known"})],
    "ListPartitionReassignments": [(Broker.nothing, {})],
    "Fetch": [(Broker.nothing, {"MaxWaitMs": 1, "MinBytes": 1, "IsolationLevel": 1, "PartitionMaxBytes": 1 << 20,
                                "ForgottenTopicsData": [], "RackId": "rack"})],
    "ListOffsets": [(Broker.nothing, {"ReplicaId": -1, "IsolationLevel": 1, "Timestamp": timestamp}) for timestamp in (-1, -2)],
    "OffsetForLeaderEpoch": [(Broker.nothing, {"ReplicaId": -1})],
    "ElectLeaders": [(Broker.nothing, {"ElectionType": 1})],
    "AlterPartitionReassignments": [(Broker.in_place, {})],
    "AlterReplicaLogDirs": [(Broker.nothing, {"Path": "/nowhere"})],
    "UpdateFeatures": [(Broker.nothing, {"Feature": "transaction.version", "MaxVersionLevel": 2})],
    "Produce": [(Broker.writable, {"TransactionalId": None, "Acks": -1, "Records": RECORDS})],
    "InitProducerId": [(Broker.nothing, {"TransactionalId": None, "TransactionTimeoutMs": 60000}),
                       (Broker.unused, {"TransactionTimeoutMs": 60000, "ProducerId": -1})],
    "AddPartitionsToTxn": [(Broker.producer, {})],
    "AddOffsetsToTxn": [(Broker.producer, {})],
    "TxnOffsetCommit": [(Broker.transaction, COMMIT)],
    "EndTxn": [(Broker.transaction, {"Committed": True})],
    "WriteTxnMarkers": [(Broker.writable, {"ProducerId": 1 << 40, "ProducerEpoch": 1, "CoordinatorEpoch": 1})],
    "JoinGroup": [(Broker.group, JOIN), (Broker.group, JOIN | {"GroupInstanceId": "instance", "Reason": "test"})],
    "SyncGroup": [(Broker.joined, {"ProtocolType": "consumer", "ProtocolName": "range", "Assignment": ASSIGNMENT})],
    "Heartbeat": [(Broker.stable, {})],
    "LeaveGroup": [(Broker.stable, {"Reason": "test"})],
    "OffsetCommit": [(Broker.group, COMMIT), (Broker.stable, COMMIT)],
    "OffsetDelete": [(Broker.committed, {})],
    "DeleteGroups": [(Broker.committed, {})],
    "ConsumerGroupHeartbeat": [(Broker.group, HEARTBEAT | {"MemberId": "member", "ServerAssignor": "range", "RackId": "rack"}),
                               (Broker.modern, {"TopicPartitions": None})],
    "ShareGroupHeartbeat": [(Broker.started, HEARTBEAT | {"MemberId": "member", "RackId": "rack"}), (Broker.sharing, {})],
    "AlterShareGroupOffsets": [(Broker.group, {"StartOffset": 1})],
    "DeleteShareGroupOffsets": [(Broker.started, {})],
    "CreateTopics": [(Broker.unused, CREATE)],
    "ShareFetch": [(Broker.holding, SHARE_FETCH | {"AcknowledgeTypes": [1]}), (Broker.released, SHARE_FETCH | {"AcknowledgementBatches": []})],
    "ShareAcknowledge": [(Broker.holding, {"AcknowledgeTypes": [1]}), (Broker.holding, {"AcknowledgeTypes": [4], "IsRenewAck": True})],
    "CreatePartitions": [(Broker.topic, {"Count": 2, "Assignments": None})],
    "DeleteRecords": [(Broker.filled, {"Offset": 1})],
    "AlterConfigs": [(Broker.topic, {"ResourceType": TOPIC, "Name": "retention.ms", "Value": "200000000"})],
    "IncrementalAlterConfigs": [(Broker.topic, {"ResourceType": TOPIC, "Name": "cleanup.policy", "ConfigOperation": 2, "Value": "compact"})],
    "DeleteTopics": [(Broker.topic, {"Topics.TopicId": NO_UUID})],
    "DeleteAcls": [(Broker.acl, FILTER)],
    "CreateAcls": [(Broker.unused, ACL)],
    "AlterClientQuotas": [(Broker.unused, QUOTA)],
    "AlterUserScramCredentials": [(Broker.user, SCRAM | {"Deletions": []})],
}


def changes(field, value, path=()):
    """(path, new value) for each field in a request that could be zero, empty or null instead"""
    for inner in field.fields:
        if inner.tag is not None:
            continue
        here, old = (*path, inner.name), value[inner.name]
        for new in [inner.zero()] + [None] * inner.nullable:
            if new != old or inner.name in ("ProducerId", "ProducerEpoch"):  # these differ between the brokers
                yield here, new
        if inner.structure and old:
            yield from changes(inner, old[0] if inner.array else old, (*here, 0) if inner.array else here)


def changed(value, path, new):
    if not path:
        return new
    copy = value.copy()
    copy[path[0]] = changed(value[path[0]], path[1:], new)
    return copy
