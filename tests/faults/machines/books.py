# SPDX-License-Identifier: GPL-2.0-only
"""Compares the logs with what the clients (clients.py) have written down in the shared directory."""
from machine import comes_true
from tap import say

PARTITIONS = (0, 1)


def writes(share, machines):
    """Does each producer of these machines get another acknowledgement?"""
    before = {path: path.stat().st_size for machine in machines for path in share.glob(f"acked.?{machine.number}.{machine.boots}.*")}

    def stuck():
        return [path.name for path, size in before.items() if path.stat().st_size == size]

    return before and (comes_true(lambda: not stuck()) or print("# stuck:", stuck()))


def lines_of(share, kind):
    """{name: [lines]}; one that was being written when the power went may be cut"""
    found = {}
    for path in share.glob(f"{kind}.*"):
        whole, _, _ = path.read_bytes().rpartition(b"\n")
        found[path.name.split(".", 1)[1]] = whole.split(b"\n") if whole else []
    return found


def once_in_order(found, acked):
    """Is each of these records of one writer there once, and what was acknowledged
    behind all that was tried before it? What was not may come late."""
    last = -1
    for line in found:
        number = int(line.rpartition(b" ")[2])
        if line in acked and number < last:
            return False
        last = max(last, number)
    return len(set(found)) == len(found)


def behind(share, logs, gone):
    """Readers that go on and have not come to the end"""
    newest = {}
    for path in share.glob("seen.*"):
        who, boot, life, partition = path.name.removeprefix("seen.").split(".")
        newest[who, partition] = max(newest.get((who, partition), (0, 0)), (int(boot), int(life)))
    return [(who, partition) for (who, partition), (boot, life) in newest.items()
            if int(who[1:]) not in gone and
            (share / f"seen.{who}.{boot}.{life}.{partition}").read_bytes().count(b"\n") < len(logs[int(partition)])]


def compare(share, machine, gone=()):
    """With the logs that @machine reads. The readers of the machines with the numbers @gone need not reach the end."""
    say(machine.do("".join(
        f"kbroker consume t --partition {partition} --from-beginning --exit --format '%s\\n' >{share}/read.{partition} &&"
        for partition in PARTITIONS) + "true"), "can be read")
    logs = {partition: (share / f"read.{partition}").read_bytes().splitlines() for partition in PARTITIONS}
    say(comes_true(lambda: not behind(share, logs, gone)), "every reader comes to the end") or print("#", behind(share, logs, gone))
    tried, acked, seen = (lines_of(share, kind) for kind in ("tried", "acked", "seen"))
    say(sum(map(len, acked.values())) > 100, f"{sum(map(len, acked.values()))} records were acknowledged")
    for partition in PARTITIONS:
        log = logs[partition]
        at = {line: offset for offset, line in enumerate(log)}
        mine = [name for name in tried if name.endswith(f".{partition}")]
        lost = [line for name in mine for line in acked.get(name, []) if line not in at]
        say(not lost, f"partition {partition}: none of them is lost") or print("#", lost[:10])
        twice = len(log) - len(at)
        say(not twice, f"partition {partition}: nothing is there twice") or print("#", twice)
        known = {line for name in mine for line in tried[name]}
        phantoms = [line for line in at if line not in known]
        say(not phantoms, f"partition {partition}: nothing is there that nobody wrote") or print("#", phantoms[:10])
        there = {name: [] for name in mine}
        for line in log:
            there.setdefault(line.rpartition(b" ")[0].decode(), []).append(line)
        bad = [name for name in mine if not once_in_order(there[name], set(acked.get(name, [])))]
        say(not bad, f"partition {partition}: what each wrote is in order") or print("#", bad)
        wrong = [name for name, lines in seen.items() if name.endswith(f".{partition}") and lines != log[:len(lines)]]
        say(not wrong, f"partition {partition}: readers saw what is there, each of them all of it so far") or print("#", wrong)
