# SPDX-License-Identifier: GPL-2.0-only
"""The responses of /browse, /record and /configs, and their bounds. tests/system/serve/run runs it.
"""
import base64
import random
import time

from browse_lib import FIRST_MS, HUGE, ODD, PARTITIONS, Page, huge_offsets, records, shop, walk
from serve_lib import MIB, PATIENCE, Broker, call, run, spawn
from tap import equal, say
from waits import comes_true, wait_for

TOTAL = 4000


def numbers(*answers):
    return [(record["timestamp_ms"] - FIRST_MS) // 1000 for record in records(*answers)]


def whole(page, topic, offset):
    return page.get("/record", topic=topic, partition=0, **{"from": offset})


def paging(page):
    everything = list(range(TOTAL))
    equal("pages forwards have each record once, by time",
          numbers(*walk(page, "orders", "earliest")), everything)
    equal("so have pages backwards", numbers(*walk(page, "orders", "latest", back=1)),
          everything[::-1])
    at = {"topic": "orders", "from": f"@{FIRST_MS + 1001_000}", "limit": 3}
    answer = page.get("/browse", **at)
    equal("a page starts at a time", numbers(answer), [1001, 1002, 1003])
    equal("its start leads to the page before it",
          numbers(page.get("/browse", **at, cursor=answer["start"], back=1)), [1000, 999, 998])
    equal("a time can be a date",
          numbers(page.get("/browse", **at | {"from": "@2023-11-14T22:13:25Z"})), [5, 6, 7])
    equal("a page starts at an offset of one partition",
          numbers(page.get("/browse", **at | {"from": 10}, partition=2)), [42, 46, 50])
    end = page.get("/browse", topic="orders", **{"from": 10 ** 9})
    equal("an offset beyond the end is the end", (end["records"], end["next"]),
          ([], ".".join([str(TOTAL // PARTITIONS)] * PARTITIONS)))

    page.create("mixed", 3)
    chance = random.Random(1)
    page.produce("mixed", ({"value": f"{n}", "partition": chance.randrange(3),
                            "ts": FIRST_MS + chance.randrange(20)} for n in range(400)))
    for start, back in (("earliest", 0), ("latest", 1)):
        found = records(*walk(page, "mixed", start, back=back, limit=7))
        equal(f"from {start}, timestamps out of order lose and repeat nothing",
              sorted(int(record["value"]) for record in found), list(range(400)))
    cursor = page.get("/browse", topic="mixed")["next"]
    page.broker.sh("kbroker topic alter mixed -p 4; echo new | kbroker produce mixed -p 3")
    equal("a cursor finds new records, also in a new partition",
          [r["value"] for r in records(page.get("/browse", topic="mixed", cursor=cursor))], ["new"])


def searching(page):
    def find(**query):
        forwards = numbers(*walk(page, "orders", "earliest", **query))
        backwards = numbers(*walk(page, "orders", "latest", back=1, **query))
        return forwards if backwards == forwards[::-1] else (forwards, backwards)

    equal("a key matches exactly", find(key="customer-7"), [7, 1007, 2007, 3007])
    equal("a header matches by name, or by name and value",
          [find(header=header) for header in ("trace", "trace=a=b", "trace=a")],
          [[TOTAL // 2], [TOTAL // 2], []])
    equal("text matches in values, headers and keys, in any case",
          [find(text=text) for text in ("nEEDLE", "A=B", "mer-999")],
          [[TOTAL // 2], [TOTAL // 2], [999, 1999, 2999, 3999]])
    equal("all conditions must hold", find(key="customer-7", text="needle"), [])
    equal("text is found anywhere in a large value",
          [[r["key"] for r in records(*walk(page, "odd", "earliest", text=text))]
           for text in ("straddle", "the end")], [["large"]] * 2)


def contents(page):
    lines = records(*walk(page, "odd", "earliest"))
    equal("a line has the beginning of a value, and its size",
          (lines[5]["value"], lines[5]["value_bytes"]), ("x" * 240, len(ODD[5]["value"])))
    got = [whole(page, "odd", offset) for offset in range(len(ODD))]
    say(all(record[name] == value for record, wanted in zip(got, ODD)
            for name, value in wanted.items() if name != "headers"),
        "whole records are exact: text, binary, null, empty and large", got[:5])
    equal("so are headers", [h[name] for h in got[0]["headers"] for name in ("name", "value")],
          ODD[0]["headers"])
    letter = records(page.get("/browse", topic="dlq.jobs.resize", back=1))[0]
    say("not an image" in letter["reason"] and "reason" not in lines[0],
        "only a dead letter has a reason", letter)
    wait_for(lambda: page.ask("/configs", topic="odd")[0] == 200)
    configs = {c["name"]: c for c in page.get("/configs", topic="odd")["all_configs"]}
    equal("configs have their values and sources",
          [configs["retention.ms"]["value"], configs["retention.ms"]["source"],
           configs["cleanup.policy"]["source"]], ["-1", "topic", "default"])
    equal("the state names the directory that chooses this broker", page.get("/state")["data"],
          str(page.broker.data))
    equal("/records keeps its fields", list(page.get("/records", topic="jobs")["records"][0]),
          ["partition", "offset", "timestamp_ms", "key", "value", "value_bytes"])


def bounds(page):
    page.create("fat", options=f"--config max.message.bytes={4 * MIB}")
    page.broker.sh("yes $(printf %065535d 0) | head -n 800 | kbroker produce fat")
    for start, back in (("earliest", 0), ("latest", 1)):
        answers = walk(page, "fat", start, back=back, text="absent")
        read = [answer["read_records"] for answer in answers]
        say(len(read) >= 3 and max(read) * 65536 <= 21 * MIB and
            sum(answer["passed"] for answer in answers) == 800,
            f"from {start}, a search of 50 MiB takes several bounded requests", read)
    page.produce("fat", [{"value_base64": base64.b64encode(b"z" * 3 * MIB).decode()}])
    record = whole(page, "fat", 800)
    equal("a record is cut at 1 MiB", (len(record["value"]), record["value_bytes"]), (MIB, 3 * MIB))
    page.create("wide", 510)
    page.broker.sh("echo a | kbroker produce wide -p 499; echo b | kbroker produce wide -p 509")
    equal("a request has at most 500 partitions, and a range reaches the others",
          [[r["value"] for r in records(*walk(page, "wide", "latest", back=1, partition=some))]
           for some in ("", "500-600")], [["a"], ["b"]])


def refusals(page):
    equal("the token is needed", [page.ask(path, token=False, topic="odd")[0]
                                  for path in ("/browse", "/record", "/configs")], [401] * 3)
    wrong = [{"topic": "../odd"}, {"topic": ""}, {"partition": "-1"}, {"partition": "3-2"},
             {"partition": "1x"}, {"from": "-5"}, {"from": "9" * 30}, {"from": "@soon"},
             {"limit": 0}, {"limit": 51}, {"cursor": "1..2"}, {"cursor": "0." * 501},
             {"header": "=x"}, {"text": "x" * 257}]
    equal("wrong arguments are refused",
          [query for query in wrong if page.ask("/browse", **{"topic": "odd"} | query)[0] != 400],
          [])
    equal("a topic, a partition or a record that is missing is not found",
          [page.ask("/browse", topic="none")[0], page.ask("/configs", topic="none")[0],
           page.ask("/browse", topic="odd", partition=1)[0],
           page.ask("/record", topic="odd", partition=0, **{"from": len(ODD)})[0]], [404] * 4)


def recreation(page):
    page.create("again")
    page.produce("again", [{"value": "old"}])
    old = page.get("/browse", topic="again", partition="all")["topic_id"]
    query = {"topic": "again", "topic_id": old, "partition": 0, "from": 0}
    equal("a topic is found by its name and id", page.get("/record", **query)["value"], "old")
    page.broker.sh("kbroker topic delete again")
    page.create("again")
    page.produce("again", [{"value": "new"}])
    equal("a new topic of that name is refused",
          [page.ask(path, **query)[0] for path in ("/browse", "/record")], [410, 410])


def ordinary():
    with shop(TOTAL) as page:
        for part in (paging, searching, contents, bounds, refusals, recreation):
            part(page)


def huge():
    with huge_offsets() as page:
        equal("offsets beyond 2^53 are exact",
              [r["offset_text"] for r in records(*walk(page, "huge", "latest", back=1))],
              [str(HUGE + n) for n in reversed(range(60))])
        equal("and select their record", whole(page, "huge", HUGE + 2)["value"], "2")


def held_back(page):
    def held():
        return [page.get("/browse", topic="held", partition=n, back=1)["held"] for n in range(3)]

    page.create("held", 3, "-r 1")
    writers = [spawn("--data", page.broker.data, "produce", "held", "--partition", n,
                     "--transaction") for n in range(3)]
    for writer in writers:
        print("open", file=writer.stdin, flush=True)
    say(comes_true(lambda: held() == [1] * 3, PATIENCE, 1),
        "an open transaction is reported, on whichever broker its partition is", held())
    for writer in writers:
        writer.communicate("", PATIENCE)
    say(comes_true(lambda: held() == [0] * 3, PATIENCE, 1), "until it ends", held())


def cluster():
    with Broker("--temporary", "--nodes", 3) as broker:
        page = Page(broker)
        page.create("wide", 500, "-r 1")
        page.create("far", 6, "-r 1")
        page.produce("far", ({"value": f"{n}", "partition": n} for n in range(6)))
        equal("partitions on other brokers are read",
              sorted(r["value"] for r in records(*walk(page, "far", "latest", back=1))),
              list("012345"))
        away = [p for p in page.get("/topic", name="wide")["partitions_list"]
                if p["state"] == "remote"]
        equal("their offsets and sizes are unknown, and not 0",
              {p[key] for p in away for key in ("log_start_offset", "log_end_offset", "bytes")},
              {None})
        held_back(page)
        equal("a node crashes", call("node", "crash", 3, "--data", broker.data)[0], 0)
        began = time.monotonic()
        answer = page.get("/browse", topic="far", back=1)
        # Without a bound, each of its partitions would wait for delivery.timeout.ms.
        say(time.monotonic() - began < 25, "the page does not wait for it")
        lost = [error["partition"] for error in answer["errors"]]
        say(lost and answer["records"] and
            sorted(lost + [r["partition"] for r in answer["records"]]) == list(range(6)),
            "it names that node's partitions, and has the records of the others", answer)
        equal("another one crashes", call("node", "crash", 2, "--data", broker.data)[0], 0)
        errors = page.get("/browse", topic="wide", back=1)["errors"]
        say(errors[-1]["partition"] == 499 and "timed out" in errors[-1]["error"],
            "the waits for hundreds of partitions have one deadline", errors[-3:])


run(ordinary, huge, cluster)
