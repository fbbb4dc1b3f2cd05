# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of "kbroker transform". The group has the name of the input topic, the
output is NAME.out, and the dead letters are in NAME.dead."""
import json
import subprocess

from device_lib import DEV, kbroker, records_of, topic


def outputs(name, *configs, partitions=1):
    topic(f"{name}.out", partitions, *configs)
    topic(f"{name}.dead")


def start(name, options, *command):
    options = options.replace("DEAD", f"--dead-letters {name}.dead").split()
    return subprocess.Popen(["kbroker", "transform", name, f"{name}.out", "--group", name, *options,
                             "--", *command], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                            encoding="latin-1", start_new_session=True)


def shell(name, options, script):
    return start(name, options, "sh", "-c", script)


def drain(name, options, script):
    """Start a transform that exits when it has caught up."""
    return shell(name, f"--idle 1ms {options}", script)


def stored(name, partition=0):
    return records_of(f"{DEV}/{name}/{partition}")


def values(name, partition=0):
    return [record["value"] for record in stored(name, partition)]


def produce(name, *records):
    text = "".join(json.dumps(record) + "\n" for record in records)
    subprocess.run(("kbroker", "produce", name, "--input", "json"), input=text.encode(), check=True)


def described(name, field):
    """A number of each partition of the group."""
    group = json.loads(kbroker("group", "describe", name, "--json"))[0]
    return [each[field] for each in group["offsets"]]
