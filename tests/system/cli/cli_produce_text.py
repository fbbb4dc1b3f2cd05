#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""How "kbroker produce" splits keys from text that spreadsheets and Windows have saved."""
import subprocess

from device_lib import DEV, records_of
from queue_lib import run_parts
from tap import equal, say

MARK = b"\xef\xbb\xbf"
SAVED = MARK + b"a,1\r\nb,\r\n"
CLEAN = [(b"a", b"1"), (b"b", None)]
BINARY = bytes(range(256)).replace(b"\n", b"")
CASES = (
    ("clean lines", "-K ,", b"a,1\nb,\n", 0, CLEAN, []),
    ("a mark and CR LF", "-K ,", SAVED, 0, CLEAN, ["are removed", "--keep-bytes"]),
    ("joined files, the last one empty", "-K ,", SAVED * 2 + MARK, 0, CLEAN * 2, ["are removed"]),
    ("a value that ends with CR", "-K ,", b"a,1\nb,2\r\n", 0, [(b"a", b"1"), (b"b", b"2\r")], []),
    ("--quiet", "-q -K ,", SAVED, 0, CLEAN, ["are removed"]),
    ("UTF-16", "-K ,", "a,1\r\n".encode("utf-16"), 1, [], ["UTF-16", "UTF-8", "--keep-bytes"]),
    ("CR alone", "-K ,", b"a,1\rb,", 0, [(b"a", b"1\rb,")], ["contains a CR"]),
    ("a delimiter", "-K , -D \\n", SAVED, 0, [(MARK + b"a", b"1\r"), (b"b", b"\r")],
     ["different key", "not null"]),
    ("--keep-bytes", "-K , --keep-bytes", SAVED + MARK, 0,
     [(MARK + b"a", b"1\r"), (b"b", b"\r"), (None, MARK)], []),
    ("a binary key that looks like UTF-16", "-K , --keep-bytes", b"\xff\xfe," + BINARY + b"\n", 0,
     [(b"\xff\xfe", BINARY)], []),
    ("--keep-bytes with the lines of a file", "-K , --keep-bytes -l -", b"\xfe\xff,1\r\n", 0,
     [(b"\xfe\xff", b"1\r")], []),
    ("--keep-bytes with JSON", "--input json --keep-bytes", b"", 2, [], ["used together"]),
    ("a file as one record", "-K , -", b"a,1\r", 0, [(b"a", b"1\r")], []),
    ("no keys", "", SAVED, 0, [(None, MARK + b"a,1\r"), (None, b"b,\r")], []),
)


def marks(name):
    seen = 0
    for title, options, text, status, want, messages in CASES:
        done = subprocess.run(["kbroker", "produce", name, "-Z", *options.split()], input=text,
                              stderr=subprocess.PIPE, check=False)
        got = [(each["key"], each["value"]) for each in records_of(f"{DEV}/{name}/0")[seen:]]
        seen += len(got)
        equal(f"{title}: the status and the records", (done.returncode, got), (status, want))
        said = done.stderr.decode()
        say(all(said.count(words) == 1 for words in messages) and bool(said) == bool(messages),
            f"{title}: the messages", said)


run_parts(marks)
