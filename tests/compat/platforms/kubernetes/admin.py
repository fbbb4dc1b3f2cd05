# SPDX-License-Identifier: GPL-2.0-only
"""What a Kafka client learns about a cluster. Each question has a connection of its own."""
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from ledger import QUIET
from waits import wait_for


def create_topic(settings, name, partitions):
    client = AdminClient(settings | QUIET)
    client.create_topics([NewTopic(name, partitions)])[name].result()


def metadata(settings, seconds=60):
    return AdminClient(settings | QUIET).list_topics(timeout=seconds)


def replicas(settings, topic):
    # The broker that answers may hear of a new topic a moment after the one that has created it.
    partitions = wait_for(lambda: metadata(settings).topics.get(topic), 60).partitions
    return [sorted(partitions[index].replicas) for index in sorted(partitions)]


def config(settings, kind, name, key):
    client = AdminClient(settings | QUIET)
    answer, = client.describe_configs([ConfigResource(kind, str(name))]).values()
    return answer.result()[key].value


def racks(settings):
    client = AdminClient(settings | QUIET)
    return [node.rack for node in client.describe_cluster(request_timeout=60).result().nodes]
