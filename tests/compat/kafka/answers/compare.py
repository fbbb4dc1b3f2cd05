# SPDX-License-Identifier: GPL-2.0-only
"""In what two responses differ, leaving out what two Kafka brokers would not agree on either."""
import re

from messages import NO_UUID

# Elements of an array may have any order. They are told apart by the first of these fields that they have.
IDENTITY = ("Name", "TopicName", "Topic", "ResourceName", "GroupId", "TransactionalId", "Key", "User", "EntityType", "ApiKey",
            "PartitionIndex", "Partition", "PartitionId", "Index", "BrokerId", "NodeId")
# Words for people, addresses, and sizes on the disk
IGNORED = ("ErrorMessage", "BatchIndexErrorMessage", "Documentation", "Host", "Port", "ClientHost", "LogDir", "TotalBytes",
           "UsableBytes", "PartitionSize", "ThrottleTimeMs")
# Ids and times: it only matters whether there is one, or which value stands for none.
OWN = {"TopicId": (NO_UUID,), "ClusterId": (None, ""), "MemberId": (None, ""), "Leader": (None, ""), "ProducerId": (-1,),
       "SessionId": (0,), "TransactionStartTimeMs": (-1,), "FinalizedFeaturesEpoch": (-1,), "BaseOffset": (-1,),
       "ControllerId": (-1,)}
# Each cluster chooses the brokers of its internal topics, and with them the coordinators.
PLACED = re.compile(r"\.Topics\[__(consumer|transaction)\S+\.(LeaderId|ReplicaNodes|IsrNodes)"
                    r"|\.Coordinators\S+\.NodeId")


def keyed(array):
    """{identity: element}"""
    found = {}
    for element in array:
        name = next((element[name] for name in IDENTITY if name in element), "")
        while name in found:
            name = f"{name}'"
        found[name] = element
    return found


def shown(value):
    if isinstance(value, bytes):
        return f"{len(value)} bytes"
    if isinstance(value, list) and value and isinstance(value[0], dict):
        return f"{len(value)} elements"
    if isinstance(value, dict):
        return f"error {value['ErrorCode']}" if value.get("ErrorCode") else "an answer"
    return "null" if value is None else repr(value)


def differences(kafka, ours, path=""):
    """Lines of the form "PATH: Kafka VALUE, kbroker VALUE". Beside an error, other fields do not count."""
    if isinstance(kafka, dict) and isinstance(ours, dict):
        errors = [name for name in kafka if name.endswith("ErrorCode") and (kafka[name] or ours[name])]
        for name in errors or kafka:
            one, other = kafka[name], ours[name]
            if name in OWN:
                one, other = (value if value in OWN[name] else "one" for value in (one, other))
            if PLACED.fullmatch(f"{path}.{name}"):
                one, other = (sorted(ids) if isinstance(ids, list) else ids >= 0
                              for ids in (one, other))
            if name not in IGNORED:
                yield from differences(one, other, f"{path}.{name}")
    elif isinstance(kafka, list) and isinstance(ours, list) and any(isinstance(element, dict) for element in kafka + ours):
        kafka, ours = keyed(kafka), keyed(ours)
        for name in kafka | ours:
            yield from differences(kafka.get(name), ours.get(name), f"{path}[{name}]")
    elif kafka != ours:
        yield f"{path.lstrip('.') or 'response'}: Kafka {shown(kafka)}, kbroker {shown(ours)}"
