#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""How "kbroker transform" finds bad records, and tells them from a broken command."""
import glob
import json
import re
import shlex
import shutil
import subprocess
import time

from device_lib import DIR, kbroker
from queue_lib import numbered, put, run_parts
from tap import equal, say, skip
from transform_lib import described, drain, outputs, produce, shell, stored, values
from waits import wait_for
from work_lib import ends, says

PICKY = "exec sed /bad/q3"


def stops(name):
    kbroker("topic", "alter", name, "--partitions", "2")
    outputs(name, partitions=2)
    put(name, *numbered(13), b"bad", b"after")
    put(name, *numbered(5), partition=1)
    said = ends("a bad record is named", drain(name, "", PICKY), 65,
                "record stops/0/13: the command ended with status 3", "--dead-letters")
    equal("the records before it are committed, and no partial output",
          (values("stops.out"), described(name, "committed_offset")[0]), (numbered(13), 13))
    show, skip = (shlex.split(each) for each in re.findall("'kbroker ([^']*)'", said))
    equal("the message says how to see it", kbroker(*show), "bad\n")
    kbroker(*skip)
    ends("and how to skip it", drain(name, "", PICKY), 0)
    equal("the other records appear once", [values("stops.out", p) for p in range(2)],
          [numbered(13) + [b"after"], numbered(5)])


def retention(name):
    configs = json.loads(kbroker("topic", "describe", name, "--json"))[0]["configs"]
    return str(configs.get("retention.ms"))


def letters(name):
    outputs(name)
    produce(name, {"key": "k", "payload": "bad", "headers": ["h", "1"], "ts": 5},
            *({"payload": each} for each in ("bad 2", "good", "two\nlines", None, "last")))
    ends("with dead letters it continues", drain(name, "DEAD", PICKY), 0,
         "letters/0/0 is now a dead letter", "contains a newline", "is null", "--format json")
    equal("no record is split or lost", (values("letters.out"), values("letters.dead")),
          ([b"good", b"last"], [b"bad", b"bad 2", b"two\nlines", None]))
    letter = stored("letters.dead")[0]
    equal("a letter keeps key and headers, and names its origin",
          (letter["key"], [b"=".join(each).decode().replace("__dlq.errors", "")
                           for each in letter["headers"]]),
          (b"k", ["h=1", ".topic=letters", ".partition=0", ".offset=0", ".group=letters",
                  ".message=the command ended with status 3", ".timestamp=5"]))
    say(letter["timestamp"] > (time.time() - 600) * 1000, "it has the current time")
    equal("its topic keeps it", retention("letters.dead"), "-1")
    kbroker("topic", "alter", "letters.dead", "--config", "retention.ms=60000000")
    put(name, b"bad alone")
    ends("a new transform compares a lone record with earlier ones", drain(name, "DEAD", PICKY), 0,
         "letters/0/6 is now")
    equal("a retention of the topic's own stays", retention("letters.dead"), "60000000")
    kbroker("topic", "alter", "letters.dead", "--config", "max.message.bytes=1024")
    put(name, b"bad" * 1000)
    ends("it stops at a letter that the topic refuses", drain(name, "DEAD", PICKY), 65,
         "letters/0/7", "cannot be a dead letter", "max.message.bytes")


def redrives(name):
    kbroker("topic", "alter", name, "--partitions", "3")
    outputs(name, partitions=3)
    words = "group", "redrive", name, "--dead-letters", "redrives.dead"

    def redrive(*options):
        return json.loads(kbroker(*words, "--json", *options))[0]["redriven"]

    for p in range(3):
        produce(name, {"partition": p, "payload": "good"},
                {"partition": p, "key": f"k{p}", "payload": f"bad{p}", "headers": ["h", "1"]})
    drain(name, "DEAD", PICKY).communicate(timeout=60)
    equal("a dry run counts the dead letters of a transform", redrive("--dry-run"), 3)
    equal("each is redriven once", [redrive("--key", "k1"), redrive(), redrive()], [1, 2, 0])
    equal("to its own partition, with its own key and headers",
          [[(each["key"], each["value"], len(each["headers"])) for each in stored(name, p)[2:]]
           for p in range(3)], [[(b"k%d" % p, b"bad%d" % p, 1)] for p in range(3)])
    drain(name, "DEAD", "exec sed /bad2/q3").communicate(timeout=60)
    equal("a record that fails again has one set of headers",
          [len(each["headers"]) for each in stored("redrives.dead")], [7] * 4)
    runs = [subprocess.Popen(("kbroker", *words), stdout=subprocess.DEVNULL) for _ in range(3)]
    equal("several runs at once succeed", [each.wait(60) for each in runs], [0] * 3)
    ends("the corrected command gets it", drain(name, "", "cat"), 0)
    equal("and each record has its output once", [values("redrives.out", p) for p in range(3)],
          [[b"good", b"bad%d" % p] for p in range(3)])
    kbroker("topic", "alter", name, "--config", "cleanup.policy=compact")
    ends("a compacted input is refused",
         subprocess.Popen(("kbroker", *words), stderr=subprocess.PIPE, text=True), 1, "compacted")


def causes(name):
    outputs(name, "max.message.bytes=1024")
    cases = (("sleep 600", "timed out after 1.0 s"), ("kill -9 $$", "killed by signal 9"),
             ("printf %01000d 0", "does not accept a record of 1000 bytes"))
    for action, cause in cases:
        put(name, b"good", b"bad")
        script = f"while read -r l; do if [ $l = bad ]; then {action}; fi; echo ${{l#bad}}; done"
        ends(f"the record is found if the command does '{action}'",
             drain(name, "DEAD --timeout 1s --batch-records 1", script), 0, cause)
    equal("each is a dead letter", (values("causes.out"), values("causes.dead")),
          ([b"good"] * len(cases), [b"bad"] * len(cases)))


def output(name):
    outputs(name, "cleanup.policy=compact", "message.timestamp.before.max.ms=3600000")
    put(name, b'{"key":"a","payload":"1"}', b'{"payload":"2"}', b'{"key":"a","payload":"3","ts":5}',
        b'{"key":', b'{"total":1}', b'{"key":"b","payload":null}')
    ends("output that is invalid or refused is traced to its input",
         drain(name, "DEAD --output-format json", "cat"), 0, "without a key", "old timestamp",
         "line 1 of the command's output", 'cannot have "total"')
    equal("and the rest is stored", (values("output.out"), len(values("output.dead"))),
          ([b"1", None], 4))


def passing(name):
    outputs(name)
    put(name, *numbered(4))
    ends("a failure that does not repeat blames no record",
         drain(name, "DEAD", f"cat; ! mkdir {DIR}/once 2>/dev/null"), 0, "succeeded on a retry")
    put(name, b"alone")
    ends("nor does a kill with a single record",
         drain(name, "DEAD", f"cat; ! mkdir {DIR}/killed 2>/dev/null || kill $$"), 0, "signal 15")
    put(name, b"x", b"y")
    ends("nor input that is left unread", drain(name, "DEAD", "read -r l; echo $l"), 0,
         "without reading all")
    equal("each record appears once", (values("passing.out"), values("passing.dead")),
          (numbered(4) + [b"alone", b"x", b"y"], []))


def orders(name):
    if not shutil.which("jq"):
        skip("jq hides no record", "jq is not installed")
        return
    outputs(name)
    good, script = [b'{"total":200}', b'{"total":300}'], "exec jq -c 'select(.total>100)'"
    put(name, good[0], b'"{\\"total\\":250}"', b'{"total":1}', good[1])
    ends("jq's failure amid good records is found", drain(name, "", script), 65, "orders/0/1")
    ends("its status for that record makes a dead letter", drain(name, "DEAD", script), 0)
    equal("and the others pass", (values("orders.out"), len(values("orders.dead"))), (good, 1))


def messages(name):
    outputs(name)
    sent = [b"ERROR a", b"ERROR \0", b"ERROR c"]
    put(name, *sent)
    ends("a message with status 0 stops it at the record",
         drain(name, "DEAD --success 1", "grep ERROR"), 65, "messages/0/1", "standard error",
         "binary file matches")
    ends("a logging command stops with a hint", drain(name, "DEAD", "cat; echo hi >&2"),
         1, "every record", "--allow-stderr")
    equal("neither passes the record", values("messages.out"), sent[:1])
    ends("a message that does not repeat stops it too",
         drain(name, "DEAD", f"cat; ! mkdir {DIR}/said 2>&- || echo once >&2"), 1,
         "no single record")
    put(name, b"d")
    ends("the option declares messages harmless",
         drain(name, "--allow-stderr", "cat; echo harmless >&2"), 0, "harmless")
    equal("no message has made a dead letter", (values("messages.out"), values("messages.dead")),
          ([*sent, b"d"], []))


def quits(name):
    """Each command reads all of its input before it ends."""
    outputs(name)
    sent, plain = numbered(50), "awk '$1==7{exit} {print}'"
    put(name, *sent)
    ends("an early exit is found", drain(name, "", plain), 65, "quits/0/7", "without processing")
    equal("after the records before it", values("quits.out"), sent[:7])
    ends("also as the first record of a new transform", drain(name, "DEAD", plain), 0, "quits/0/7")
    rest = sent[:7] + sent[8:]
    equal("and the others follow", values("quits.out"), rest)
    for title, script, wanted in (
            ("behind cat", f"cat | {plain}", rest),
            ("in a pipeline that hides its status", "awk '$1==7{exit 3} {print}' | cat", rest),
            ("before a filter's first match", "awk '$1==7{exit} $1>47'", sent[48:]),
            ("if the output varies", f'{plain} | sed "s/$/ $$/"', rest),
            ("if it is always the same", "awk '$1==7{exit} {print 0}'", [b"0"] * 49),
            ("at a record with output", "cat | sed /^7$/q", sent)):
        before = len(values("quits.out"))
        put(name, *sent)
        drain(name, "DEAD", script).communicate(timeout=60)
        equal(f"an early exit {title} loses nothing",
              [each.split()[0] for each in values("quits.out")[before:]], wanted)
    equal("a record at which it exits without output is a dead letter", values("quits.dead"),
          [b"7"] * 6)


def broken(name):
    outputs(name)
    put(name, b"a")
    for options, script, cause in (("", "cat; exit 3", "status 3"),
                                   ("DEAD", "cat; exit 3", "status 3"),
                                   ("DEAD", "true", "without reading all")):
        ends(f"'{script}' with '{options}' stops", drain(name, options, script), 1,
             "every record fails", cause)
        put(name, b"more")
    equal("nothing has moved", (values("broken.out"), values("broken.dead")), ([], []))


def breaks(name):
    outputs(name)
    transform = shell(name, "DEAD", f"[ ! -e {DIR}/down ] && cat")
    put(name, b"a")
    wait_for(lambda: values("breaks.out"))
    with open(f"{DIR}/down", "w", encoding="ascii"):
        put(name, b"b")
    ends("a command that breaks later stops the transform", transform, 1, "every record fails")
    equal("without a dead letter", values("breaks.dead"), [])


def outage(name):
    outputs(name)
    put(name, b"a")
    drain(name, "", "cat").communicate(timeout=60)
    put(name, b"b")
    ends("an outage that ends after the third attempt blames no record",
         drain(name, "DEAD", f"cat; echo >>{DIR}/runs; [ $(wc -l <{DIR}/runs) -gt 3 ]"), 0,
         "succeeded on a retry")
    equal("which has its output", (values("outage.out"), values("outage.dead")), ([b"a", b"b"], []))


def trickles(name):
    outputs(name)
    put(name, b"bad")
    ends("the only record of a topic is no dead letter", drain(name, "DEAD", "awk '{exit 3}'"), 1,
         "every record fails", "trickles:0 --to-offset 1")
    put(name, b"bad")
    ends("nor is the second one", drain(name, "DEAD", PICKY), 1, "every record fails")
    equal("so nothing has moved", values("trickles.dead"), [])
    put(name, b"good")
    ends("until a good one follows", drain(name, "DEAD", PICKY), 0)
    produce(name, {"payload": "good"}, *[{"payload": None}] * 300)
    ends("an endless row of bad records stops it", drain(name, "DEAD", PICKY), 1, "every record")
    equal("after 100 letters", len(values("trickles.dead")), 102)
    put(name, b"good")
    ends("a good record far ahead lets it continue", drain(name, "DEAD", PICKY), 0)
    equal("to the end", (values("trickles.out"), len(values("trickles.dead"))),
          ([b"good"] * 3, 302))


def filters(name):
    outputs(name)
    options, hay = "DEAD --success 1 --output-format json", [b"hay"] * 70
    put(name, b"hay", b"pay", b"hay", b"pay", b"hay")
    ends("records without output do not show that output is accepted",
         drain(name, options, "grep pay"), 1, "filters/0/1", "no record has valid output")
    equal("so the wanted ones are no dead letters", values("filters.dead"), [])
    put(name, *hay[:41], b'{"payload":"1"}', *hay, b"pay", *hay)
    ends("a rare record with output shows it", drain(name, options, "grep pay"), 0)
    equal("before and after it", (values("filters.out"), values("filters.dead")),
          ([b"1"], [b"pay"] * 3))


def isolated(name):
    """In another network namespace, the transform cannot read the configs of its output."""
    outputs(name, "message.timestamp.before.max.ms=3600000")

    def transform(options=""):
        command = f"kbroker transform {name} {name}.out -G {name} --format json --idle 1ms"
        return subprocess.Popen(f"unshare --net {command} {options} cat".split(), text=True,
                                stderr=subprocess.PIPE)

    old, letters_to = {"payload": "old", "ts": 5}, f"--dead-letters {name}.dead"
    produce(name, old, old)
    ends("it cannot keep letters from expiring", transform(letters_to), 1, "seven days")
    kbroker("topic", "alter", f"{name}.dead", "--config", "retention.ms=-1")
    ends("it stops if the broker refuses all output", transform(letters_to), 1, "isolated/0/0")
    equal("without a dead letter", values("isolated.dead"), [])
    produce(name, {"payload": "a"}, old, {"payload": "b"})
    ends("a record whose output the broker refuses is named", transform(), 65, "isolated/0/0",
         "such an old timestamp")
    ends("or is a dead letter", transform(letters_to), 0, "isolated/0/3 is now")
    equal("and the others appear once", (values("isolated.out"), values("isolated.dead")),
          ([b"a", b"b"], [b"old"] * 3))


def lanes(name):
    kbroker("topic", "alter", name, "--partitions", "2")
    outputs(name)
    put(name, b"a")
    drain(name, "", "cat").communicate(timeout=60)
    put(name, b"b", partition=1)
    put(name, b"c", b"d")
    ends("a command that is broken for one partition stops it",
         drain(name, "DEAD --linger 1s", "cat; [ $KBROKER_PARTITION = 1 ]"), 1, "every record")
    put(name, b"e", partition=1)
    put(name, b"f")
    ends("whichever that is", drain(name, "DEAD --linger 1s", "cat; [ $KBROKER_PARTITION = 0 ]"),
         1, "every record")
    equal("and makes no dead letter", values("lanes.dead"), [])


def clocks(name):
    outputs(name)
    now = int(time.time() * 1000)
    produce(name, {"payload": "a", "ts": now - 7200000}, {"payload": "b", "ts": now + 1800000})
    kbroker("topic", "alter", "clocks.out", "--config", "message.timestamp.after.max.ms=60000")
    ends("an older record does not show that the clock is right",
         drain(name, "DEAD --format json", "cat"), 1, "clocks/0/1", "clock")
    produce(name, {"payload": "c"})
    ends("a newer one does", drain(name, "DEAD --format json", "cat"), 0, "clocks/0/1 is now")
    if not shutil.which("strace"):
        skip("it waits for a leader that refuses its time", "strace is not installed")
        return
    # A write that is delayed has a timestamp that is too old, as with a clock that is behind.
    command = ("strace -f -o /dev/null -e trace=ioctl -e inject=ioctl:delay_enter=20ms kbroker "
               f"transform {name} {name}.out -G {name} --dead-letters {name}.dead --idle 1ms")
    for options in "", "--format json":
        kbroker("topic", "alter", "clocks.out", "--config", "message.timestamp.before.max.ms=5")
        put(name, b"d")
        transform = subprocess.Popen(f"{command} {options} cat".split(), text=True,
                                     stderr=subprocess.PIPE)
        say(says(transform, "its clock or this node's is wrong"),
            f"with '{options}' it waits for a leader that refuses its time")
        kbroker("topic", "alter", "clocks.out", "--delete-config",
                "message.timestamp.before.max.ms")
        ends("and continues", transform, 0)
    equal("no good record is a dead letter", (values("clocks.out"), values("clocks.dead")),
          ([b"a", b"c", b"d", b"d"], [b"b"]))


def corrupt(name):
    outputs(name)
    put(name, b"intact")
    with open(glob.glob(f"{DIR}/**/{name}-0/*.log", recursive=True)[0], "r+b") as segment:
        segment.seek(segment.read(4096).index(b"intact"))
        segment.write(b"broken")
    ends("a corrupt batch has the status of a bad record", drain(name, "", "cat"), 65,
         "cannot read the next record")


run_parts(stops, letters, redrives, causes, output, passing, orders, messages, quits, broken,
          breaks, outage, trickles, filters, isolated, lanes, clocks, corrupt)
