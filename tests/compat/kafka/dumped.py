#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""dumped.py DIR JARS WHAT: Kafka's dump tool must find in the files that transact.py has left in DIR what its
producers did. WHAT is markers, txnindex, snapshot or state. Prints the difference, and fails if there is one.
"""
import glob
import json
import re
import subprocess
import sys

DIR, JARS, WHAT = sys.argv[1:]

Row = tuple[object, ...]

# offset, producer, its epoch, end; transaction.version 2 raises the epoch with each end
MARKERS = [(3, "old", 0, "ABORT"), (4, "new", 1, "COMMIT"), (8, "new", 2, "ABORT"), (10, "old", 0, "COMMIT"),
           (17, "device", 0, "ABORT")]
# producer, first offset, that of the marker, and the last stable offset then
TXNINDEX = [("old", 0, 3, 2), ("new", 5, 8, 9), ("device", 16, 17, 11)]
# producer, epoch, coordinator's epoch, start of its open transaction; of its last batch: sequences, last offset
SNAPSHOT = [("device", 0, 0, None, 0, 0, 16), ("idempotent", 0, -1, None, 0, 2, 15), ("new", 2, 0, 11, 0, 1, 12),
            ("old", 0, 0, None, 2, 2, 9)]
# For each transactional id its time-out, and of its records: epoch, state, partitions of t, transaction.version
STATE = {
    ("old", 600000): [(0, "Empty", [], 0),
                      (0, "Ongoing", [0], 0), (0, "PrepareAbort", [0], 0), (0, "CompleteAbort", [], 0),
                      (0, "Ongoing", [0], 0), (0, "Ongoing", [0, 1], 0), (0, "PrepareCommit", [0, 1], 0),
                      (0, "CompleteCommit", [], 0)],
    ("new", 700000): [(0, "Empty", [], 0),
                      (0, "Ongoing", [0], 2), (1, "PrepareCommit", [0], 2), (1, "CompleteCommit", [], 2),
                      (1, "Ongoing", [0], 2), (2, "PrepareAbort", [0], 2), (2, "CompleteAbort", [], 2),
                      (2, "Ongoing", [0], 2)],
    ("device", 60000): [(0, "Empty", [], 0),
                        (0, "Ongoing", [0], 0), (0, "PrepareAbort", [0], 0), (0, "CompleteAbort", [], 0)],
}

with open(f"{DIR}/producers", encoding="ascii") as file:
    PRODUCERS = {number: name for name, number in json.load(file).items()}


def dump(files: str, *options: str) -> str:
    said = subprocess.run(("java", "-Xmx256m", "-cp", f"{JARS}/*", "org.apache.kafka.tools.DumpLogSegments",
                           *options, "--files", ",".join(sorted(glob.glob(f"{DIR}/broker/{files}")))),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    if said.returncode or re.search(r"isvalid: false|Exception|Error|corrupt|invalid bytes", said.stdout):
        raise SystemExit(said.stdout)
    return said.stdout


def markers() -> list[Row]:
    found = re.findall(r"producerId: (\d+) producerEpoch: (\d+) .*isControl: true .*\n"
                       r"\| offset: (\d+) .*endTxnMarker: (\w+) coordinatorEpoch: 0$",
                       dump("t-0/*.log", "--deep-iteration"), re.MULTILINE)
    return [(int(offset), PRODUCERS[int(producer)], int(epoch), end) for producer, epoch, offset, end in found]


def txnindex() -> list[Row]:
    found = re.findall(r"^version: 0 producerId: (\d+) firstOffset: (\d+) lastOffset: (\d+) lastStableOffset: (\d+)$",
                       dump("t-0/*.txnindex"), re.MULTILINE)
    return [(PRODUCERS[int(producer)], *map(int, offsets)) for producer, *offsets in found]


def snapshot() -> list[Row]:
    found = re.findall(r"^producerId: (\d+) producerEpoch: (\d+) coordinatorEpoch: (-?\d+) "
                       r"currentTxnFirstOffset: OptionalLong(?:\.empty|\[(\d+)\]) .* "
                       r"firstSequence: (\d+) lastSequence: (\d+) lastOffset: (\d+) ",
                       dump("t-0/*18.snapshot"), re.MULTILINE)
    return sorted((PRODUCERS[int(producer)], *(int(text) if text else None for text in rest))
                  for producer, *rest in found)


def state() -> dict[Row, list[Row]]:
    found: dict[Row, list[Row]] = {}
    for key, payload in re.findall(r"key: (\{.*\}) payload: (\{.*\})$",
                                   dump("__transaction_state-0/*.log", "--transaction-log-decoder"), re.MULTILINE):
        name = re.sub("^__kbroker-.*", "device", json.loads(key)["data"]["transactionalId"])
        value = json.loads(payload)["data"]
        if PRODUCERS[value["producerId"]] != name:
            raise SystemExit(f"{name} has another producer id: {payload}")
        topics = {topic["topic"]: topic["partitionIds"] for topic in value["transactionPartitions"] or ()}
        found.setdefault((name, value["transactionTimeoutMs"]), []).append(
            (value["producerEpoch"], value["transactionStatus"], topics["t"] if topics else [],
             value.get("clientTransactionVersion", 0)))
    return found


read, wanted = {"markers": (markers, MARKERS), "txnindex": (txnindex, TXNINDEX), "snapshot": (snapshot, SNAPSHOT),
                "state": (state, STATE)}[WHAT]
if (got := read()) != wanted:
    raise SystemExit(f"wanted {wanted}\ngot    {got}")
