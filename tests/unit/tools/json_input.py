# SPDX-License-Identifier: GPL-2.0-only
"""json_input.py DRIVER: the parser of "produce --input json". Prints what is wrong, or "good"."""
import base64
import json
import re
import subprocess
import sys

wrong = []


def decoded(record, name):
    if name + "_base64" in record:
        return base64.b64decode(record[name + "_base64"])
    return None if record[name] is None else record[name].encode()


def read(data, size):
    """([(key, value, headers)], [line], error)"""
    done = subprocess.run([sys.argv[1], str(size)], input=data, capture_output=True)
    records = [json.loads(line) for line in done.stdout.splitlines()]
    return ([(decoded(r, "key"), decoded(r, "payload"),
              [base64.b64decode(h) if i in r.get("headers_in_base64", ()) else h if h is None else h.encode()
               for i, h in enumerate(r.get("headers", ()))]) for r in records],
            [r["offset"] for r in records], done.stderr.decode() + ("" if done.returncode in (0, 1) else "crashed"))


def gives(name, data, wanted, lines=None):
    for size in (1, 3, 4096):
        got = read(data, size)
        if got[0] != wanted or got[2] or (lines and got[1] != lines):
            wrong.append(f"{name}, {size} bytes at a time: {got}")


OBJECTS = [{"key": "é😀", "payload": 'a\0"}\\', "headers": ["h", "1", "h", None, "", "/w=="], "headers_in_base64": [5]},
           {"key": None, "payload_base64": "//4A"}, {"key_base64": "gA==", "payload": None}, {"key": "", "value": ""}]
RECORDS = [("é😀".encode(), b'a\0"}\\', [b"h", b"1", b"h", None, b"", b"\xff"]), (None, b"\xff\xfe\0", []), (b"\x80", None, []), (b"", b"", [])]
TEXT = "".join(json.dumps(o, ensure_ascii=False) + "\n" for o in OBJECTS)
for mark, encoding in (("", "utf-8"), *(("\ufeff", f"utf-{n}") for n in (8, "16-le", "16-be"))):
    for end in ("\n", "\r\n", "\r"):
        gives(f"{encoding} with {mark + end!r}", (mark + TEXT.replace("\n", end)).encode(encoding),
              RECORDS, [1, 2, 3, 4])
gives("blank lines, no last line end", ("\n " + TEXT.replace("\n", "\t\n\n")).rstrip().encode(), RECORDS, [2, 4, 6, 8])
gives("files that were joined", TEXT.encode("utf-8-sig") * 2, RECORDS * 2)
gives("pretty objects", "\n".join(json.dumps(o, indent=2) for o in OBJECTS).encode(), RECORDS)
gives("an array that is longer than an object may be", json.dumps(OBJECTS * 100).encode(), RECORDS * 100)
gives("whole numbers with a point", b'{"payload": "", "ts": 1.7e12, "partition": 0.0}', [(None, b"", [])])
gives("nothing", b"", [])
# The printer scans eight bytes at a time.
PLACED = [b"a" * at + each + b"b" * (17 - at) for at in range(18)
          for each in (b"\0", b"\x1f", b'"', b"\\", b"\x7f", b"\x80", "é".encode())]
gives("a special byte at each position",
      b"".join(b'{"payload_base64": "%s"}' % base64.b64encode(each) for each in PLACED),
      [(None, each, []) for each in PLACED])
gives("headers as an object", b'{"payload": "", "headers": {"b": "1", "a": null}}', [(None, b"", [b"b", b"1", b"a", None])])
# as kcat 1.7.1 prints it
gives("kcat", b'{"topic":"t","partition":0,"offset":0,"tstype":"create","ts":1798535181779,"broker":1,'
      b'"headers":["a","1","a",null,"b","\xff\\u0000x","e",""],"key":"k\xfe","payload":"v\\u0000\\u0001\xff\x7f/\xc3\xa9\\"\\\\u0000\\b\\f"}\n',
      [(b"k\xfe", b'v\0\1\xff\x7f/\xc3\xa9"\\u0000\b\f', [b"a", b"1", b"a", None, b"b", b"\xff\0x", b"e", b""])])


def dump(*batches, end="complete"):
    return json.dumps([{"directory": "d", "segments": [{"batches": [{"base_offset": 0, **b, "records": OBJECTS} for b in batches],
                                                        "end": end, "index": [{"offset": 1}]}], "snapshots": []}]).encode()


gives("a log's dump", dump({}, {"transactional": True, "committed": False}, {"transactional": True, "control": True},
                           {"transactional": True, "committed": True}), RECORDS * 2)
for line, pattern in (
    (b"text", "is a JSON object"), (b'{"payload": "a"', "not closed before the next"), (b'{"payload": "a', "ends within a string"),
    (b'{"payload": "a",}', "not valid JSON"), (b"{'payload': 'a'}", "not valid JSON"), (b'{"payload": "a", "payload": "b"}', "duplicate"),
    (b'{"key": "a"}', "no payload"), (b'{"payload": "a", "Key\\u001b": "b"}', r'cannot have "Key\?"'), (b'{"payload": {"a": 1}}', "tojson"),
    (b'{"payload": "a", "payload_base64": ""}', "has both"), (b'{"payload_base64": "a!"}', "not base64"),
    (b'{"payload_base64": "YQ"}', "not base64"), (b'{"payload": "caf\xe9"}', "not UTF-8"), (b'{"payload": "", "ts": "1"}', "milliseconds"),
    (b'{"payload": "", "ts": 1700000000.5}', "milliseconds"),
    (b'{"payload": "", "ts": -2}', "milliseconds"), (b'{"payload": "", "partition": 2147483648}', "partition must"),
    (b'{"payload": "", "headers": ["a"]}', "alternating"), (b'{"payload": "", "headers": [null, "a"]}', "alternating"),
    (b'{"payload": "", "headers": ["a", "b"], "headers_in_base64": [2]}', "positions"), (b"]", "closes no array"),
    (b'{"payload": "' + b"a" * 5000, "too long"), (b"[" * 99, "nested too deeply"), (b'{"base_offset": 0}', "--records"),
    (dump({"crc_ok": False}), "corrupt"), (dump(end="bytes that are no batch"), "ends with bytes"),
    (dump({"transactional": True}), "whether this batch was committed"),
):
    got = read(TEXT.encode() + line + b"\n" + TEXT.encode(), 7)
    if got[0] != RECORDS or not re.match(f"line 5: .*{pattern}", got[2]):
        wrong.append(f"{line[:60]}: {got[2]} after {len(got[0])} records")
for data, pattern in ((b'[{"payload": ""},\n', "line 2: .*before its array"), (b'\n{"payload":\n', "line 2: .*within the object"),
                      (b'{\n"payload": "",\n"key" 1}', "line 3: .*not valid"), (b"\x1f\x8b\x08", "line 1: .*compressed"),
                      (TEXT.encode("utf-16")[:-1], "line 4: .*UTF-16"),
                      ('{"payload": "\ud83da"}'.encode("utf-16", "surrogatepass"),
                       "line 1: .*UTF-16"),
                      (TEXT.encode("utf-16-le"), "line 1: .*byte order mark"),
                      (TEXT.encode("utf-16-be"), "line 1: .*byte order mark")):
    if not re.match(pattern, read(data, 2)[2]):
        wrong.append(f"{data[:60]}: {read(data, 2)[2]}")
print("\n".join(wrong) or "good")
