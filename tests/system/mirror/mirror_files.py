#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A mirror with a lost or damaged file removes no records, and takes no other source or topics."""
import json
import os
import pathlib
import shutil

import follow_lib
from follow_lib import Mirror, Side
from forward_lib import HUB_DIR, STATE, TARGET, processes, run_with_hub, start_hub
from tap import equal, say
from waits import comes_true, wait_for

here, there = Side("kbroker"), Side("hub", "hub")
NOTES, SOURCE, POSITIONS = (pathlib.Path(f"{STATE}/kbroker/{name}")
                            for name in ("old.topics", "old.source", "out.positions"))


def start(name="old", *argv):
    mirror = Mirror(here, name, *(argv or ("--from", TARGET, "--name", name, "t*")))
    processes.append(mirror.process)
    return mirror


def surveys():
    """Return once the mirror has compared the topic t, and has acted on a later survey."""
    there.write("t", ["more"])
    wait_for(lambda: here.ranges("t")[0][1] == there.ranges("t")[0][1])
    name = f"t{there.ranges('t')[0][1]}"
    there.create(name)
    wait_for(lambda: here.ranges(name))


def notes():
    there.create("t")
    there.write("t", range(10))
    mirror = start()
    wait_for(lambda: mirror.part("t").get("position") == 10)
    mirror.stop()
    earlier = NOTES.read_bytes()
    there.write("t", range(10))
    there.run("partition", "delete-records", "t", "--offset", "15")
    mirror = start()
    surveys()
    NOTES.unlink()
    mirror.stop()
    say(NOTES.exists(), "a running mirror writes its notes again")
    NOTES.write_bytes(earlier)
    mirror = start()
    surveys()
    mirror.stop()
    equal("with earlier notes it keeps the records that only it has", here.ranges("t")[0][0], 0)
    for name, damage in (("changed", lambda text: text.replace(" 10\n", " 00\n")),
                         ("cut", lambda text: "".join(text.splitlines(True)[:2])),
                         ("emptied", lambda text: "")):
        NOTES.with_suffix(".kept").unlink()
        text = damage(NOTES.read_text(encoding="ascii"))
        NOTES.write_text(text, encoding="ascii")
        mirror = start()
        surveys()
        mirror.stop()
        equal(f"it keeps the records that only it has if its notes are {name}",
              (here.ranges("t")[0][0], "keeps its" in mirror.log(), "corrupt" in mirror.log()),
              (0, True, bool(text)))


def forwarder():
    here.create("public")
    here.run("mirror", "--to", TARGET, "public", "--name", "out", "--save")
    mirror = start("out", "run", "out")
    wait_for(lambda: there.ranges("public"))
    mirror.stop()
    positions = json.loads(POSITIONS.read_bytes())
    next(iter(positions.values()))["offset"] = 8
    POSITIONS.write_text(json.dumps(positions), encoding="ascii")
    for damaged in True, False:
        mirror = start("out", "run", "out")
        wait_for(lambda: mirror.status()["state"] == "up")
        mirror.stop()
        equal(f"a forwarder knows {'wrong' if damaged else 'intact'} positions",
              "is corrupt" in mirror.log(), damaged)
    saved = pathlib.Path("/etc/kbroker/mirrors/out.conf")
    text = saved.read_bytes()
    for name, size in ("its topics", text.index(b"topics=")), ("the port", text.rindex(b":")):
        saved.write_bytes(text[:size])
        mirror = start("out", "run", "out")
        say(comes_true(lambda: mirror.process.poll()) and str(saved) in mirror.log(),
            f"a definition that ends before {name} is refused", mirror.log())
        mirror.stop()


def source():
    right = SOURCE.read_bytes()
    SOURCE.write_bytes(bytes((right[0] ^ 1,)) + right[1:])
    mirror = start()
    say(comes_true(lambda: SOURCE.read_bytes() == right), "a damaged id of the source is replaced")
    mirror.stop()
    SOURCE.unlink()
    there.run("broker", "stop")
    shutil.rmtree(HUB_DIR)
    os.makedirs(HUB_DIR)
    start_hub()
    there.create("theirs")
    mirror = start()
    wait_for(lambda: "were copied from" in mirror.log() or here.ranges("theirs"))
    equal("without that file, another cluster is still refused", here.ranges("theirs"), None)
    mirror.stop()


def main():
    try:
        for part in notes, forwarder, source:
            part()
    finally:
        follow_lib.remove_files()


follow_lib.need_program()
run_with_hub(main)
