#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""top_screen.py TOP_TABLE: "kbroker top" fits a crowded broker into terminals of many sizes, and counts what it leaves out.

The script prints what is wrong, or "good".
"""
import re
import subprocess
import sys

WARNING = "warning Group billing-of-the-northern-region has no members and is 11 min behind: 48213 records. Start its consumers."
LONG = "com.example.payments.transactions.settled-changelog"
COMMAND = ["kbroker", "group", "reset-offsets", "a group; with spaces " * 2, "--topic", LONG, "--to-earliest"]
problems = []


def screen(columns, rows, key, name="payments"):
    return subprocess.run((sys.argv[1], str(columns), name, str(rows), key), capture_output=True, text=True, check=True).stdout


def expect(good, what, text):
    if not good:
        problems.append(f"{what}:\n{text}")


def heads(text):
    return "".join(" ".join(line.split()) for line in text.splitlines() if line.startswith("TOPIC"))


def hidden(text, what):
    found = re.search(rf"(\d+) {what}s?\b", " ".join(text.partition("not shown")[2].split()))
    return int(found[1]) if found else 0


for columns, rows in ((79, 22), (119, 43), (79, 12), (60, 30), (200, 100)):
    for key in "atw":
        text = screen(columns, rows, key)
        lines = text.splitlines()
        expect(len(lines) <= rows and max(map(len, lines)) <= columns, f"{key} does not fit into {columns}x{rows}", text)
        topics = len(re.findall(r"^(?:topic-\d+|payments) ", text, re.MULTILINE))
        warnings = len(re.findall(r"^warning ", text, re.MULTILINE))
        expect(key == "w" or topics + hidden(text, "topic") == 23, "topics are hidden without a word", text)
        expect(warnings + hidden(text, "warning") == 4, "warnings are hidden without a word", text)
        expect(" ".join(text.split()).count(WARNING) == warnings, "a warning is not whole", text)
        expect(not topics or len(heads(text).split()) + hidden(text, "column") == 11, "columns are hidden without a word", text)

text = screen(79, 22, "a")
expect("topic-" in text and "warning Group" in text, "the first view lacks topics or warnings", text)
expect(heads(text) == "TOPIC RECORDS/S BYTES/S PRODUCE-P99 FETCH-P99 BYTES PARTITIONS", "80 columns lack the useful ones", text)
expect(re.search(r"started 11 min ago; now 20\d\d-", text), "the present reads as the start", text)
expect(re.search(r"^TOPIC.*\ntopic-22 ", text, re.MULTILINE), "the largest idle topic is not the first", text)
text = screen(79, 22, "t")
expect(text.count("topic-") >= 12, "the view of topics has few of them", text)
for columns in (79, 119):
    text = screen(columns, 43, "t", LONG)
    expect({"BYTES", "BYTES/S", "PRODUCE-P99"} <= set(heads(text).split()), "a long name pushes useful columns out", text)
text = screen(200, 100, "a")
expect("not shown" not in text, "a large terminal hides something", text)
for columns in (30, 79):
    text = screen(columns, 100, "w")
    command = re.search(r"^    (kbroker(?:.*\\\n)*.*)", text, re.MULTILINE)[1]
    words = subprocess.run(("sh", "-c", "printf '%s\\n' " + command), capture_output=True, text=True, check=False).stdout
    expect(words.splitlines() == COMMAND, "a shell reads the wrapped command differently", text)
print("\n".join(problems) or "good")
