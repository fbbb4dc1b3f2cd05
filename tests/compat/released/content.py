# SPDX-License-Identifier: GPL-2.0-only
"""What a broker has, as text: a line for each thing that must be found again after an
upgrade. Written beside a directory of a released version, and compared with what
the current version finds in it.
"""
import json
import re
import time
import types
import zlib

from group_client import Groups
from listener_client import Connection

# A write that nobody waited for before a power cut: it may be there or not.
LATE = "not waited for"
# Producers are forgotten a day after their last record, by its timestamp.
FAR_FUTURE_MS = 4102444800000
# Topics whose names begin so have open transactions. Their records are read when these have ended.
OPEN = "open-"
PASSWORD = "of alice"
# kind of line: the command that lists them, and the fields that count, if not all do
LISTS = {"user": (("user", "list"), ()), "mapping": (("user", "mappings"), ()), "acl": (("acl", "list"), ()),
         "quota": (("quota", "list"), ()), "deleted": (("topic", "list", "--deleted"), ("topic", "id", "partitions"))}

# Figures of a queue that depend neither on the clock nor on its workers
FIGURES = "accepted", "retries", "dead_letters", "failed"
ALL_KINDS = (*LISTS, "queue", "group-configs")


def shorten(text):
    """A long value is compared by its length and checksum."""
    return text if text is None or len(text) < 80 else f"{len(text)} characters, CRC {zlib.crc32(text.encode()):08x}"


def records(ask, topic):
    """The line of each record of a topic"""
    found = []
    for text in ask("consume", topic, "--from-beginning", "--exit", "--json").splitlines():
        record = json.loads(text)
        where = record.pop("topic"), record.pop("partition"), record.pop("offset")
        record = {key: shorten(value) if isinstance(value, str) else value for key, value in record.items()}
        found.append((where, f"record {where[0]}/{where[1]} {where[2]} {json.dumps(record)}"))
    return [text for _, text in sorted(found)]


def committed(ask):
    """The line of each committed offset"""
    names = [group["group"] for group in json.loads(ask("group", "list", "--json"))]
    found = []
    for group in json.loads(ask("group", "describe", *names, "--json")) if names else ():
        found += [f"committed {group['group']} {offset['topic']}/{offset['partition']} {offset['committed_offset']}"
                  for offset in group["offsets"] if offset["committed_offset"] is not None]
    return sorted(found)


def listed(ask, kind):
    """The line of each user, mapping, ACL, quota or deleted topic"""
    argv, keys = LISTS[kind]
    return sorted(f"{kind} {json.dumps({key: item[key] for key in keys or set(item) - {'broker'}}, sort_keys=True)}"
                  for item in json.loads(ask(*argv, "--json")))


def queues(ask):
    """The line of each queue"""
    names = sorted(group["group"] for group in json.loads(ask("group", "list", "--json")) if group["type"] == "share")
    return [f"queue {group['group']} {json.dumps({key: group['queue'][key] for key in FIGURES})}"
            for group in json.loads(ask("group", "describe", *names, "--json"))]


def group_configs(ask):
    """The line of each group that has configs"""
    return sorted(f"group-configs {group['group']} {json.dumps(group['configs'], sort_keys=True)}"
                  for group in json.loads(ask("group", "configs", "--json")))


def broker_configs(ask):
    """Return a line for each config of the broker, wherever its value comes from."""
    described = json.loads(ask("broker", "describe", "--configs", "--json"))
    return [f"config {row['name']}={row['value']}" for row in described["all_configs"]]


def content(ask, kinds=ALL_KINDS):
    """All lines. @ask: runs the command with these arguments and returns what it prints; @kinds: which of ALL_KINDS"""
    broker = json.loads(ask("broker", "describe", "--json"))
    keys = "id", "directory_id", "uid", "gid", "mode", "configs"
    found = [f"broker {json.dumps({key: broker[key] for key in keys}, sort_keys=True)}"]
    names = sorted(topic["topic"] for topic in json.loads(ask("topic", "list", "--json")))
    keys = "id", "partitions", "uid", "gid", "mode", "configs"
    # @ask may mix in standard error, where the command warns of the groups that hold a topic.
    described = re.sub(r'\{"(warning|remark)":.*\n', "", ask("topic", "describe", *names, "--json"))
    for topic in json.loads(described):
        # how a broker keeps its own topics small is its own business
        if topic["topic"].startswith("__"):
            topic["configs"].pop("cleanup.policy", None)
        found.append(f"topic {topic['topic']} {json.dumps({key: topic.get(key) for key in keys}, sort_keys=True)}")
    found += [f"start {part['topic']}/{part['partition']} {part['log_start']}"
              for part in json.loads(ask("partition", "list", "--json")) if part["log_start"]]
    for name in names:
        if not name.startswith(("__", OPEN)):
            found += records(ask, name)
    found += queues(ask) if "queue" in kinds else []
    found += group_configs(ask) if "group-configs" in kinds else []
    return found + committed(ask) + [line for kind in LISTS if kind in kinds for line in listed(ask, kind)]


def backups(ask, place, *options):
    """The id and the figures of each backup"""
    return [f"{each['id']} {each['topics_count']} {each['records']} {each['bytes']}"
            for each in json.loads(ask("backup", "list", place, *options, "--json"))]


def level(node):
    """The level of a node's cluster"""
    return json.loads(node.run("cluster", "status", "--json", "--daemon-dir", node.daemon_dir))["level"]


def differences(wanted, found):
    """(lines that are missing, lines that nobody wrote)"""
    there, known = set(found), set(wanted)
    return ([text for text in wanted if text not in there],
            [text for text in found if text not in known and LATE not in text])


def connect(address, kind=Connection):
    return kind(address)


def alone(ask):
    """A standalone broker on loopback, as the list of nodes that the clients of the selftests take"""
    return [types.SimpleNamespace(id=json.loads(ask("broker", "describe", "--json"))["id"], address="127.0.0.1")]


def coordinator(address, group):
    """A connection to the broker that has this group"""
    while True:
        groups = connect(address, Groups)
        error, _, host, port = groups.find(group)
        groups.close()
        if not error:
            return connect((host, port), Groups)
        time.sleep(0.1)
