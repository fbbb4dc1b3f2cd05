#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A backup or a restore ends with 0 only if all is there: times, access, transactions, repeated restores, several origins."""
import os
import shutil
import time

from backup_lib import PLACE, as_json, contents, edit_manifest, ends_with, fresh_broker, manifests, now_ms, state_of, write
from device_lib import DEV, DIR, LINES, RECORD, kbroker, open_, record, run, topic, txn_begin
from group_client import Groups
from listener_client import listen
from tap import equal, say
from waits import wait_for

AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"


def values(name):
    return [each[3] for each in contents(f"{DEV}/{name}/0")] if os.path.exists(f"{DEV}/{name}") else None


def moment():
    """A time that is later than all before it, and earlier than all after it"""
    before = now_ms()
    wait_for(lambda: now_ms() > before + 2)
    return str(before + 1)


def anew(*configs):
    shutil.rmtree(PLACE, ignore_errors=True)
    fresh_broker(*configs)


def until():
    for name in ("emptied", "deleted", "busy"):
        write(topic(name), LINES, b"a\n", b"b\n")
    write(topic("keys", 1, "cleanup.policy=compact"), RECORD, record(b"a", key=b"k"))
    kbroker("backup", PLACE)
    write(f"{DEV}/busy/0", LINES, b"c\n")
    write(topic("young"), LINES, b"a\n")
    kbroker("acl", "add", "bob", "read", "topic:you*", "--deny")
    write(f"{DEV}/keys/0", RECORD, record(b"b", key=b"l"))
    then = moment()
    ends_with("a time after the newest backup is named", 1, ("restore", PLACE, "busy", "--as", "x", "--until", then, "-n"),
              "no backup continues")
    write(f"{DEV}/busy/0", LINES, b"wrong\n")
    write(topic("late"), LINES, b"a\n")
    kbroker("partition", "delete-records", "emptied", "0", "--offset", "2")
    kbroker("topic", "delete", "deleted", "--now")
    kbroker("backup", PLACE, "--full")
    ends_with("--until goes back to before a deletion of records", 0, ("restore", PLACE, "emptied", "--as", "old", "--until", then))
    equal("which are all there", values("old"), [b"a", b"b"])
    fresh_broker()
    whole = ("restore", PLACE, "--until", then)
    text = ends_with("a whole restore names the topic whose last records no backup has", 1, whole, "topic deleted may have received")
    equal("and no other", text.count("lacks"), 1)
    equal("each topic is as it was then", [values(name) for name in ("emptied", "deleted", "busy", "young", "late", "keys")],
          [[b"a", b"b"], [b"a", b"b"], [b"a", b"b", b"c"], [b"a"], None, [b"a", b"b"]])
    equal("and a new one has its ACL", [each["name"] for each in as_json("acl", "list")], ["young"])
    equal("and is counted so", {each["name"]: each["records"] for each in as_json(*whole, "--accept-partial")["topics"]}["busy"], 3)
    kbroker("backup", "prune", PLACE, "--keep", "1")
    ends_with("without an earlier backup, a topic that has lost all is named", 1,
              ("restore", PLACE, "emptied", "--as", "x", "--until", then, "-n"), "they were deleted before")


def broken_histories():
    anew()
    write(topic("cut"), LINES, b"a\n")
    kbroker("broker", "stop")
    shutil.copytree(DIR, f"{PLACE}-copy")
    kbroker("broker", "start", "--dir", DIR)
    write(f"{DEV}/cut/0", LINES, b"lost\n")
    kbroker("backup", PLACE)
    kbroker("broker", "stop")
    shutil.rmtree(DIR)
    os.rename(f"{PLACE}-copy", DIR)
    kbroker("broker", "start", "--dir", DIR)
    write(f"{DEV}/cut/0", LINES, b"B\n", b"C\n")
    write(topic("brief"), LINES, b"a\n")
    then = moment()
    kbroker("partition", "delete-records", "brief", "0", "--offset", "1")
    kbroker("backup", PLACE)
    ends_with("--until names a log that was replaced, and a new topic that has lost its records", 1,
              ("restore", PLACE, "--prefix", "x.", "--until", then), "topic cut may have received", "first records of topic brief")
    equal("and does not join two logs", values("x.cut"), [b"a", b"lost"])


def stale():
    anew()
    write(topic("ahead"), RECORD, record(b"a"), record(b"b", timestamp=now_ms() + 3000_000), record(b"c"))
    for name in ("gone", "kept"):
        write(topic(name), LINES, b"a\n")
    kbroker("backup", PLACE)
    write(f"{DEV}/kept/0", LINES, b"b\n")
    write(topic("young"), LINES, b"a\n", b"b\n")
    then = moment()
    kbroker("partition", "delete-records", "young", "0", "--offset", "1")
    kbroker("topic", "delete", "gone", "--now")
    ends_with("a topic that is gone does not keep the others from being saved", 1,
              ("backup", PLACE, "-t", "gone", "-t", "ahead", "-t", "young"), "2 topics", "'gone', which matches no topic")
    kbroker("backup", PLACE)
    kbroker("restore", PLACE, "ahead", "--as", "x", "--until", then)
    equal("a wrong timestamp does not cut what a backup had before the time", values("x"), [b"a", b"b", b"c"])
    ends_with("a new topic that has lost records since is named", 1, ("restore", PLACE, "young", "--as", "y", "--until", then, "-n"),
              "they were deleted before")
    ends_with("so is one that a newer backup has more of", 1, ("restore", PLACE, "gone", "kept", "--prefix", "x.", "-n"),
              "newest records of topic kept, which backup 3 has")


def access():
    anew()
    topic("closed")
    kbroker("acl", "add", "alice", "read", "topic:closed")
    kbroker("broker", "alter", "--config", AUTHORIZER, "--config", "super.users=User:admin", "--config", "auto.create.topics.enable=false",
            "--config", "group.memory.max.bytes=20000000")
    kbroker("backup", PLACE)
    wanted = AUTHORIZER.partition("=")[2], "User:admin"
    fresh_broker()
    ends_with("a topic is not restored where ACLs are off", 1, ("restore", PLACE, "closed"), "no authorizer.class.name", "--without configs")
    equal("and nothing has changed", (os.listdir(DEV), as_json("acl", "list")), ([], []))
    topic("other")
    ends_with("nor are ACLs switched on for other topics", 1, ("restore", PLACE), "no authorizer.class.name")
    ends_with("the user can accept that", 0, ("restore", PLACE, "closed", "--without", "configs"), "more access")
    fresh_broker()
    kbroker("restore", PLACE, "--without", "acls", "--without", "configs")
    ends_with("a whole restore sets the broker's configs, also after an earlier one, but not those of the machine", 0, ("restore", PLACE),
              "auto.create.topics.enable=false", "keeps group.memory.max.bytes")
    described = kbroker("broker", "describe")
    say(all(value in described for value in wanted), "so ACLs are on", described)


def transactions():
    anew()
    path = topic("t")
    write(path, LINES, b"a\n")
    kbroker("backup", PLACE)
    fd = open_(path, os.O_WRONLY, RECORD)
    txn = txn_begin(fd)
    os.write(fd, record(b"replayed", timestamp=now_ms() - 3600_000))
    write(path, LINES, b"b\nc\n")
    ends_with("an open transaction is named, and is no failure", 0, ("backup", PLACE), "keep 3 offsets out")
    edit_manifest(manifests()[1], lambda lines: [line.update(withheld_since=now_ms() - 3600_000) for line in lines if "withheld" in line])
    ends_with("one that an earlier backup has met an hour ago hangs", 1, ("backup", PLACE), "has been hanging for")
    os.close(txn)
    os.close(fd)
    wait_for(lambda: len(contents(path)) == 3)
    equal("the list has what was left out", as_json("backup", "list", PLACE, "--backup", "2")["topics"][0]["partitions"][0]["withheld"], 3)
    ends_with("a restore names what its backup lacks", 1, ("restore", PLACE, "t", "--as", "x"), "has been hanging", "--accept-partial")
    equal("a partial backup does not displace the last whole one",
          [each.split("-")[0] for each in as_json("backup", "prune", PLACE, "--keep", "1")["kept"]], ["2", "3"])
    kbroker("backup", PLACE)
    equal("and goes after the next one", len(as_json("backup", "prune", PLACE, "--keep", "1")["kept"]), 1)


def unreadable():
    anew()
    for name in ("bad", "good"):
        write(topic(name), LINES, b"first\n")
    kbroker("backup", PLACE)
    for name in ("bad", "good"):
        write(f"{DEV}/{name}/0", LINES, b"second\n", b"third\n")
    kbroker("broker", "stop")
    with open(f"{DIR}/bad-0/{0:020}.log", "r+b") as file:
        file.seek(file.read().index(b"second"))
        file.write(b"S")
    kbroker("broker", "start", "--dir", DIR)
    ends_with("a partition that cannot be read makes a partial backup", 1, ("backup", PLACE), "bad partition 0 from offset 1 on", "is partial")
    fresh_broker()
    ends_with("from which another topic is restored whole", 0, ("restore", PLACE, "good"))
    ends_with("and that one as far as it goes", 0, ("restore", PLACE, "bad", "--accept-partial"), "lacks")
    equal("with the records of the earlier backup", (values("bad"), len(values("good"))), ([b"first"], 3))


def again():
    anew("log.retention.check.interval.ms=100")
    write(topic("t"), LINES, b"a\nb\n")
    write(topic("old", 1, "retention.ms=-1"), RECORD, record(b"ancient", timestamp=1000))
    kbroker("group", "reset-offsets", "g", "--topic", "t", "--to-offset", "1")
    kbroker("acl", "add", "alice", "read", "topic:t")
    listen()
    client = Groups()
    wait_for(lambda: not any(client.commit("", {"t": {0: 2}}).values()))
    client.close()
    kbroker("backup", PLACE)
    fresh_broker("log.retention.check.interval.ms=100")
    kbroker("restore", PLACE, "t", "--without", "offsets", "--without", "acls")
    done = as_json("restore", PLACE, "t")
    equal("a topic that is present gets the offsets and ACLs that it lacks",
          (done["topics"][0]["state"], done["settings"]["offset"], done["settings"]["acl"]), ("present", 2, 1))
    listen()
    client = Groups()
    equal("also those of the group without a name", client.committed("", {"t": [0]})[1]["t", 0][0], 2)
    client.close()
    ends_with("an option that would have no effect is refused", 1, ("restore", PLACE, "t", "--config", "retention.ms=-1"), "has no effect")
    doomed = ("restore", PLACE, "old", "--config", "retention.ms=1h")
    ends_with("old records are restored", 0, doomed)
    equal("and kept", values("old"), [b"ancient"])
    kbroker("partition", "delete-records", "old", "0", "--offset", "1")
    ends_with("a repetition does not claim records that are deleted", 1, doomed,
              "1 of the backup's 1 offsets have since been deleted")


def too_large():
    anew()
    path = topic("t")
    for _ in range(3):
        write(path, LINES, b"a\n")
        kbroker("backup", PLACE)
    ends_with("a restore that retention.bytes would undo is refused", 1,
              ("restore", PLACE, "t", "--as", "small", "--config", "retention.bytes=0"),
              "retention would immediately delete", "retention.bytes=-1")
    equal("before it begins", values("small"), None)


def choices():
    anew()
    write(topic("a"), LINES, b"a\n")
    topic("b")
    wanted = state_of("a")
    kbroker("backup", PLACE, "--exclude", "b")
    kbroker("backup", PLACE, "--exclude", "*")
    ends_with("an empty plan is an error", 1, ("restore", PLACE, "--backup", "2"), "no topic to restore")
    for _ in range(2):
        kbroker("backup", PLACE)
    fresh_broker()
    ends_with("an earlier backup of some topics is not in the way of a whole restore", 0, ("restore", PLACE))
    equal("which has the records", state_of("a"), wanted)
    kbroker("backup", PLACE)
    kbroker("backup", PLACE)
    origins = [each["origin"] for each in as_json("backup", "list", PLACE)]
    ends_with("the list tells two brokers apart", 0, ("backup", "list", PLACE), origins[0], origins[-1])
    ends_with("log dump does not choose between them", 1, ("log", "dump", PLACE), "several brokers")

    def kept(*options):
        return [int(each.split("-")[0]) for each in as_json("backup", "prune", PLACE, "--keep", "1", *options)["kept"]]

    equal("a prune leaves the other broker's backups alone", kept(), [1, 2, 3, 4, 6])
    equal("--origin prunes another broker, and keeps its recent backups of some topics",
          kept(f"--origin={origins[0]}"), [1, 2, 4, 6])
    shutil.rmtree(f"{PLACE}/state")
    edit_manifest(manifests()[0], lambda lines: lines[0].update(started=now_ms() - 70 * 86400_000))
    edit_manifest(manifests()[1], lambda lines: lines[0].update(started=now_ms() - 30 * 86400_000))
    equal("an old one stays for its month", kept("--origin=all", "--keep-monthly=2"), [1, 2, 4, 6])
    equal("but not for ever", kept("--origin=all"), [2, 4, 6])
    kbroker("backup", PLACE, "--topic", "a")
    kbroker("backup", "prune", PLACE, "--backup", "2", "--backup", "4")
    ends_with("a pattern names what the newest backup was made without", 1, ("restore", PLACE, "*", "--prefix", "x."), "lacks topic b")


def periods():
    anew()
    for _ in range(7):
        kbroker("backup", PLACE)
    times = ("01-10 10:00", "01-31 23:00", "02-01 10:00", "02-02 09:00", "02-02 10:00", "02-02 10:30", "02-02 11:00")
    for path, text in zip(manifests(), times):
        started = int(time.mktime(time.strptime(f"2026-{text}", "%Y-%m-%d %H:%M")) - time.timezone) * 1000
        edit_manifest(path, lambda lines, started=started: lines[0].update(started=started))
    for options, wanted in (("--keep-hourly 2", [6, 7]), ("--keep-daily 3", [2, 3, 7]), ("--keep-monthly 12", [2, 7]),
                            ("--keep-hourly 3 --keep-monthly 2", [2, 4, 6, 7])):
        equal(f"prune {options}", [int(each.split("-")[0]) for each in as_json("backup", "prune", PLACE, "-n", *options.split())["kept"]], wanted)
    for path in manifests()[2:]:
        edit_manifest(path, lambda lines: lines[0].update(lacks="something"))
    equal("partial backups fill the days that have no whole one",
          [int(each.split("-")[0]) for each in as_json("backup", "prune", PLACE, "-n", "--keep-daily", "2")["kept"]], [1, 2, 3, 7])


def main():
    for part in (until, broken_histories, stale, access, transactions, unreadable, again, too_large,
                 choices, periods):
        part()
    shutil.rmtree(PLACE)


run(main)
