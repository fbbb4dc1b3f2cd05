#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The offsets that "group reset-offsets" takes from a group, a file or a duration, and exports."""
import json
import subprocess
import time
from pathlib import Path

from device_lib import DIR, kbroker, run, topic
from tap import equal, say
from transform_lib import produce

FILE = Path("/tmp/offsets.csv")
SAVED = "a,0,3\na,1,1\nb,0,2\n"


def reset(group, *options, text=None, before=()):
    return subprocess.run((*before, "kbroker", "group", "reset-offsets", group, *options),
                          input=text, capture_output=True, text=True, check=False)


def offsets(group):
    return reset(group, "--export").stdout


def from_file(group, content, *options):
    FILE.write_bytes(content if isinstance(content, bytes) else content.encode())
    return reset(group, "--from-file", str(FILE), *options)


def refuses(what, done, words, status=1):
    if not say(done.returncode == status and words in done.stderr, what):
        print(f"#   {done}")


def files():
    from_file("old", SAVED)
    equal("a file sets its partitions, and only those", offsets("old"), SAVED)
    reset("piped", "--from-file", "-", text=SAVED)
    equal("so does standard input", offsets("piped"), SAVED)
    done = from_file('x,"y', 'other,a,0,1\n"x,""y",a,0,4\nother,b,0,1\n\n')
    equal("of Kafka's form with groups, the group's own lines count", offsets('x,"y'), "a,0,4\n")
    say("2 lines of other groups" in done.stderr, "and the others are mentioned")
    for name, content in {
        "windows": "\ufeff" + SAVED.replace("\n", "\r\n"),
        "utf-16": SAVED.encode("utf-16"),
        "spreadsheet": 'Topic;Partition;Offset;\n"a";"0";"3";\n;;;\na;1;1;\nb;0;2;',
        "typed": " b , 0 , 2 \n\na\t1\t1\na,0,3\na,0,3",
    }.items():
        from_file(name, content)
        equal(f"a file is read in the form '{name}'", offsets(name), SAVED)
    for content, words in (
        ("a,0,1\r\na,1,-1\r\n", "offsets.csv:2: '-1' is not an offset"),
        ("a,0,1\na,1,1,000\n", "has 4 fields, but the first one has 3"),
        ("a,0,1\na,1\n", "expected 3 or 4 fields"),
        ("topic,offset,partition\na,1,0\n", "'offset' is not a partition"),
        ('a,0,1\n"a,1,1\n', "a quote is not closed"),
        ("a,0,1\na,0,2\n", "two offsets for a partition 0"),
        ("a,0,1\na,3,0\n", "names partition 3 of topic a"),
        ("a,0,1\na b,0,0\n", "'a b' is not the name of a topic"),
        ("a,0,1\nmissing,0,0\n", "topic missing"),
        ("other,a,0,1\n", "no offsets for group old"),
        ("", "no offsets for group old"),
    ):
        refuses(f"a file is refused: {words}", from_file("old", content), words)
    equal("and none of them has set an offset", offsets("old"), SAVED)
    done = from_file("far", "a,0,99\n")
    equal("an offset past the end becomes the end, with a warning",
          (offsets("far"), "past the end" in done.stderr), ("a,0,5\n", True))


def groups():
    done = reset("new", "--from-group", "old", "--json")
    equal("--from-group reports the offsets", [o["new_offset"] for o in json.loads(done.stdout)],
          [3, 1, 2])
    equal("and copies them", offsets("new"), SAVED)
    reset("part", "--from-group", "old", "--topic", "a:1,2")
    equal("--topic narrows the copy", offsets("part"), "a,1,1\n")
    reset("queue", "--queue", "--from-group", "old")
    reset("back", "--from-group", "queue")
    equal("a queue takes and gives offsets", offsets("back"), SAVED)
    refuses("a missing group is named", reset("new", "--from-group", "nobody"), "group nobody")
    refuses("so is a topic without offsets", reset("new", "--from-group", "part", "-t", "b"),
            "group part has no offsets for topic b")
    equal("--export prints a plan", reset("new", "-t", "b", "--to-latest", "--export").stdout,
          "b,0,5\n")
    equal("without committing it", offsets("new"), SAVED)
    reset("new", "-t", "b", "--to-latest", "--export", "--execute")
    equal("unless it has --execute", offsets("new"), "a,0,3\na,1,1\nb,0,5\n")


def durations():
    topic("times")
    now = int(time.time() * 1000)
    produce("times", *({"payload": "x", "ts": now - hours * 3600000} for hours in (50, 5, 2, 1)))
    for text, offset in ("PT1H30M", 3), ("90m", 3), ("p1dt0.5s", 1), ("P99999D", 0), ("PT0S", 4):
        equal(f"--by-duration {text}",
              reset("g", "-t", "times", "--by-duration", text, "--export").stdout,
              f"times,0,{offset}\n")
    for text in "P1M", "PT", "PT5", "-PT1H":
        refuses(f"--by-duration refuses {text}", reset("g", "-t", "times", f"--by-duration={text}"),
                "is not a duration", 2)


def kills():
    """A plan of more than 200 offsets needs several requests. Each run dies one request later."""
    topic("wide", 201)
    plan = "".join(f"wide,{partition},0\n" for partition in range(201))
    FILE.write_text(plan)
    left = set()
    for step in range(1, 100):
        killer = ("strace", "-o", "/dev/null", "-e",
                  f"inject=sendmsg,sendto:signal=KILL:when={step}")
        if not reset(f"k{step}", "--from-file", str(FILE), before=killer).returncode:
            break
        done = json.loads(reset(f"k{step}", "--from-file", str(FILE), "--json").stdout)
        left.add(sum(each["old_offset"] is not None for each in done))
        equal(f"after a kill at request {step}, a repeat sets all", offsets(f"k{step}"), plan)
    say({0, 200} <= left, "the kills have come before and between the changes")


def deleted():
    subprocess.run(("kbroker", "partition", "delete-records", "a", "0", "--offset", "5"),
                   check=True, stdout=subprocess.DEVNULL)
    equal("--export keeps an offset whose records are gone", offsets("old"), SAVED)


def offline():
    kbroker("broker", "stop")
    Path(f"{DIR}/a-1").rename(f"{DIR}/away")
    kbroker("broker", "start", "--dir", DIR)
    equal("--export has the offset of an offline partition", offsets("old"), SAVED)
    for words in (("--from-group", "old"), ("-t", "a", "--to-offset", "1")):
        refuses(f"{words[-2]} refuses that partition", reset("later", *words),
                "a partition 1: it is offline")
    refuses("so does --all-topics", reset("part", "--all-topics", "--to-latest"), "it is offline")
    equal("the other partitions can be set",
          reset("later", "--from-group", "old", "-t", "a:0").returncode, 0)
    kbroker("topic", "delete", "b")
    equal("the offsets of a deleted topic are left out", offsets("old"), "a,0,3\na,1,1\n")


def main():
    for name, partitions in ("a", 3), ("b", 1):
        topic(name, partitions)
        produce(name, *({"payload": "x", "partition": p} for p in list(range(partitions)) * 5))
    files()
    groups()
    durations()
    kills()
    deleted()
    offline()


run(main)
