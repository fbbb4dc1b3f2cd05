# SPDX-License-Identifier: GPL-2.0-only
"""Sends each request to the node that a client would send it to."""
from messages import Connection
from waits import wait_for

GROUP, TRANSACTION = 0, 1
COORDINATED = dict.fromkeys("""
    JoinGroup SyncGroup Heartbeat LeaveGroup OffsetCommit OffsetFetch OffsetDelete TxnOffsetCommit
    ListGroups DescribeGroups DeleteGroups ConsumerGroupHeartbeat ConsumerGroupDescribe
    ShareGroupHeartbeat ShareGroupDescribe DescribeShareGroupOffsets AlterShareGroupOffsets
    DeleteShareGroupOffsets""".split(), GROUP) | dict.fromkeys("""
    InitProducerId AddPartitionsToTxn AddOffsetsToTxn EndTxn ListTransactions
    DescribeTransactions""".split(), TRANSACTION)


class Routes:
    """Node 1 leads all topics of the cases. Groups have one coordinator, and so do transactions."""

    def __init__(self, protocol, ports):
        self.protocol, self.members = protocol, list(range(1, len(ports) + 1))
        self.live = {number: Connection(protocol, port) for number, port in enumerate(ports, 1)}
        self.settle()

    def settle(self):
        """Wait until all live nodes agree on who lives and who coordinates."""
        def agreed():
            views = {self.view(connection) for connection in self.live.values()}
            live, self.coordinators = views.pop()
            return not views and live == set(self.live) and live.issuperset(self.coordinators)
        wait_for(agreed, 300)

    def view(self, connection):
        response = connection.ask("Metadata", 1, {"Topics": []})
        if isinstance(response, str) or len(response["Brokers"]) != len(self.live):
            return frozenset(), ()
        return (frozenset(broker["NodeId"] for broker in response["Brokers"]),
                tuple(connection.ask("FindCoordinator", 3, {"Key": "k", "KeyType": kind})["NodeId"]
                      for kind in (GROUP, TRANSACTION)))

    def reconnect(self):
        for connection in self.live.values():
            connection.stream = None

    def lose(self, number):
        del self.live[number]
        self.settle()

    def to(self, api, astray=False):
        """The connection to the right node, or with astray to another one"""
        number = self.coordinators[COORDINATED[api]] if api in COORDINATED else 1
        return self.live[min(set(self.live) - {number}) if astray else number]
