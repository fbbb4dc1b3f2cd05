#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""What "kbroker top", the web page and the metrics say while records flow, when names and records have
HTML in them, and when the broker has stopped; and who may read what.
"""
import fcntl
import http.client
import json
import os
import pwd
import re
import shutil
import socket
import struct
import subprocess
import termios
import threading

from prometheus_client.openmetrics.parser import text_string_to_metric_families

from device_lib import DEV, DIR, kbroker, run, topic
from tap import equal, say
from waits import comes_true, wait_for

SCRIPT = "<script>alert(1)</script><b onclick='x()'>&amp;"
# it would be a second command if somebody pasted it
GROUP = "billing'; touch owned #"


class Web:
    """A running "kbroker web" """

    def __init__(self, *options, user=None):
        access, command = {}, "kbroker"
        if user:
            access = {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}
            # the one in the source tree may be in root's home, which is closed to others
            command = shutil.copy(shutil.which("kbroker"), "/run/kbroker-for-others")
        self.process = subprocess.Popen((command, "web", "--listen", "127.0.0.1:0", "--json", *options),
                                        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, **access)
        started = json.loads(self.process.stdout.readline())
        self.token, self.port = started.get("token"), int(started["url"].split(":")[2].strip("/"))

    def ask(self, url, method="GET", token=True, body=None, **headers):
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        if token:
            headers["Authorization"] = f"Bearer {self.token if token is True else token}"
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        connection.request(method, url, body, headers)
        answer = connection.getresponse()
        return answer.status, answer.read().decode(), answer.headers

    def get(self, url):
        status, text, _ = self.ask(url)
        return json.loads(text) if status == 200 else status

    def status(self, url, **more):
        return self.ask(url, **more)[0]

    def end(self):
        self.process.terminate()
        return self.process.wait()

    def said(self):
        """Warnings and errors, once it has ended"""
        return self.process.stderr.read()


def sample(text, name):
    found = re.search(rf"^{re.escape(name)} (\S+)$", text, re.MULTILINE)
    return float(found[1]) if found else None


def named(entries, key, name):
    return next((entry for entry in entries if entry[key] == name), None)


def produce(path, stop):
    with open(path, "wb", buffering=0) as device:
        while not stop.wait(0.01):
            device.write(f"{SCRIPT}\n".encode() * 20)


def check_access(web):
    equal("the page's files need no token", [web.status(url, token=False) for url in
          ("/", "/style.css", "/script.js", "/browse.js", "/record.js", "/commands.js", "/icon.svg",
           "/grafana.json", "/alerts.yml")], [200] * 9)
    equal("what they show does", [web.status(url, token=False) for url in ("/state", "/topic?name=t", "/records?topic=t")],
          [401] * 3)
    wrong = ("x", web.token[:-1], web.token + "x", "x" * 1000, web.token[:-1] + ("a" if web.token[-1] != "a" else "b"))
    equal("another token is refused", [web.status("/state", token=token) for token in wrong], [401] * len(wrong))
    equal("a page from elsewhere can't read it under its own name",
          [web.status("/state", Host=host) for host in ("evil.example", "127.0.0.1.evil.example", "[::2]", "")], [421] * 4)
    equal("loopback's names are right", [web.status("/state", Host=host) for host in
          ("localhost", "LOCALHOST:80", "127.0.0.1:1", "[::1]:9308", "kbroker.localhost")], [200] * 5)
    status, _, headers = web.ask("/login", method="POST")
    cookie = headers["Set-Cookie"] or ""
    say(status == 204 and "HttpOnly" in cookie and "SameSite=Strict" in cookie, "the token becomes a cookie", cookie)
    equal("the cookie is enough", web.status("/state", token=False, Cookie=cookie.partition(";")[0]), 200)
    equal("there is no cookie for another token", web.status("/login", method="POST", token="x" * 24), 401)
    equal("nothing can be changed", [web.status("/state", method=method) for method in ("POST", "PUT", "DELETE")], [405] * 3)
    equal("there are no other pages", [web.status(url) for url in ("/x", "/../etc/passwd", "/state/", "/topic?name=no")], [404] * 4)
    say("default-src 'none'" in web.ask("/", token=False)[2]["Content-Security-Policy"], "the page can load nothing from elsewhere")
    try:
        status = web.status("/login", method="POST", body=b"x" * 1000000)
    except (ConnectionError, http.client.HTTPException):
        status = None
    say(status != 204, "a large request is refused")
    say(web.status("/state", X_Large="x" * 100000) in (413, 431), "so are large headers")
    equal("and the server still answers", web.status("/state"), 200)


def check_metrics(web):
    status, text, headers = web.ask("/metrics", token=False)
    say(status == 200 and headers["Content-Type"].startswith("text/plain"), "programs of this machine can read the metrics")
    equal("the broker is up", sample(text, "kbroker_up"), 1)
    end = sample(text, 'kafka_topic_partition_current_offset{topic="t",partition="0"}')
    say(end and end > 0, "they have the offsets", text)
    took = 'kbroker_request_duration_seconds_%s{request="%s",topic="t"%s}'
    counts = [sample(text, took % ("bucket", request, f',le="{limit}"')) for request in ("Produce", "Fetch") for limit in ("0.0001", "1.0", "+Inf")]
    say(counts == sorted(counts[:3]) + sorted(counts[3:]) and counts[2] > 0 and counts[5] > 0 and
        counts[2::3] == [sample(text, took % ("count", request, "")) for request in ("Produce", "Fetch")],
        "and how long writes and reads of devices took", f"{counts}")
    equal("and the groups, as text", sample(text, f'kafka_consumergroup_members{{consumergroup="{GROUP}"}}'), 0)
    equal("a proxy's clients need the token", [web.status("/metrics", token=token, X_Forwarded_For="1.2.3.4") for token in (False, True)],
          [401, 200])
    _, text, headers = web.ask("/metrics", Accept="application/openmetrics-text;version=1.0.0;q=0.5,text/plain;q=0.3")
    say("openmetrics" in headers["Content-Type"] and text.endswith("# EOF\n") and "# TYPE kbroker_syncs counter" in text,
        "OpenMetrics if asked for", text)
    # the parser raises an error for all that the specification forbids
    equal("which Prometheus's strict parser takes, with the samples of the other format",
          {each.name for family in text_string_to_metric_families(text) for each in family.samples},
          set(re.findall(r"^\w+", web.ask("/metrics")[1], re.MULTILINE)))
    for accept in ("*/*", "text/html", "text/plain, application/openmetrics-text;q=0.1"):
        say("openmetrics" not in web.ask("/metrics", Accept=accept)[2]["Content-Type"], f"but not for {accept}")


def check_crowd(web):
    """One address does not take all connections."""
    crowd = [socket.create_connection(("127.0.0.1", web.port), 60, ("127.0.0.2", 0)) for _ in range(300)]
    try:
        status = web.status("/metrics")
    except (ConnectionError, http.client.HTTPException):
        status = None
    # Without a limit the server would answer only after it has dropped the first ones for their silence.
    crowd[0].setblocking(False)
    try:
        dropped = crowd[0].recv(1) == b""
    except BlockingIOError:
        dropped = False
    equal("the metrics can be read beside 300 silent connections from another address", (status, dropped), (200, False))
    for each in crowd:
        each.close()


def check_state(web):
    say(comes_true(lambda: (named(web.get("/state")["topics"], "topic", "t")["records_per_second"] or 0) > 0), "records flow")
    state = web.get("/state")
    equal("the group is there under its name", named(state["groups"], "group", GROUP)["members"], 0)
    times = named(state["topics"], "topic", "t")
    say(0 < times["produce_p50_ms"] <= times["produce_p99_ms"] and 0 < times["fetch_p50_ms"] <= times["fetch_p99_ms"] and
        state["latency"]["produce_p99_ms"] > 0, "so is how long they took", str(times))
    cat = named(state["processes"], "name", "cat")
    say(cat and cat["topic"] == "t" and cat["reads"], "so is the process that reads", str(state["processes"]))
    notice = next((entry for entry in state["attention"] if GROUP in entry["text"]), None)
    say(notice and notice["command"] == "kbroker group list", "a name can't add a command to the one that is shown", str(notice))
    say(state["disks"][0]["free_bytes"] > 0, "the disk's space is known")
    records = web.get("/records?topic=t")["records"]
    say(len(records) == 20 and all(record["value"] == SCRIPT for record in records), "records are as they were written", str(records[:1]))
    topics = web.get("/state?find=OLD")
    equal("names can be searched", [entry["topic"] for entry in topics["topics"]], ["old"])

    def rate():
        top = json.loads(kbroker("top", "--json", "--interval", "500"))
        return named(top["topics"], "topic", "t")["records_per_second"]

    say(comes_true(lambda: rate() > 0), "top has the rates at once")
    text = kbroker("top", "--interval", "100")
    say(re.search(r"^t\t[0-9.]+\t", text, re.MULTILINE) and "\033" not in text, "top prints a table for scripts", text)
    say("\tFETCH-P99\tRECORDS\tBYTES\t" in text and re.search(r"started .* ago, \d{4}-", text) and "not shown" not in text,
        "it is whole, and has the first line and the headings that scripts know", text)


def check_terminal():
    master, slave = os.openpty()
    fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
    with subprocess.Popen(("kbroker", "top", "--color", "never"), stdin=slave, stdout=slave) as top, open(master, "r+b", 0) as terminal:
        os.close(slave)

        def screen():
            text = b""
            while not text.endswith(b"b brokers"):
                text += terminal.read(1)
            return re.sub(r"\033\[[0-9;?]*[a-zA-Z]|\r", "", text.decode())

        text = screen()
        say("Start its consumers." in " ".join(text.split()) and "\nTOPIC" in text and "not shown" in text and
            all(len(line.rstrip()) < 80 for line in text.splitlines()), "a terminal gets whole advice, topics, and what it lacks", text)
        terminal.write(b"w")
        say(comes_true(lambda: "\nTOPIC" not in screen()), "a key shows only the warnings")
        top.terminate()


def check_many(web):
    """Of long lists the page has what matters."""
    topic("many", 210)
    kbroker("group", "reset-offsets", "g", "--topic", "many", "--to-earliest")
    with open(f"{DEV}/many/205", "wb", buffering=0) as device:
        device.write(b"x\n")
    say(comes_true(lambda: (named(web.get("/state")["groups"], "group", "g") or {}).get("lag_records") == 1), "a group has some lag")
    many, group = web.get("/topic?name=many"), web.get("/group?name=g")
    equal("not all partitions are sent", [many["partitions"], len(many["partitions_list"]), group["partitions"], len(group["offsets"])],
          [210, 200, 210, 200])
    say(named(group["offsets"], "partition", 205), "but the one with lag is")


def check_damaged(web):
    """A damaged partition does not hide the records of the others."""
    for i, path in enumerate(topic("hurt", 2)):
        with open(path, "wb", buffering=0) as device:
            device.write(f"record {i}\n".encode())

    def values():
        records = web.get("/records?topic=hurt")
        return records if isinstance(records, int) else sorted(record["value"] for record in records["records"])

    say(comes_true(lambda: values() == ["record 0", "record 1"]), "two partitions have a record each")
    with open(f"{DIR}/hurt-0/{0:020}.log", "r+b") as log:
        at = log.read().index(b"record 0")
        log.seek(at)
        log.write(b"R")
    equal("when one is damaged, the other's is still shown", values(), ["record 1"])
    for query in ("back=1", "from=earliest"):
        page = web.get(f"/browse?topic=hurt&{query}")
        equal(f"a page with {query} has it, too, and names the damaged partition",
              [[record["value"] for record in page["records"]],
               [error["partition"] for error in page["errors"]], page["remaining"]],
              [["record 1"], [0], 0])


def check_nobody(user):
    """One who is not root sees what he may."""
    web = Web("--metrics", "token", user=user)
    state = web.get("/state")
    say(state["processes_hidden"] and not state["processes"], "only root sees processes")
    equal("records of a topic with mode 0660 are not for others", web.status("/records?topic=t"), 403)
    equal("nor can others search or open them", [web.status(url) for url in
          ("/browse?topic=t&back=1", "/record?topic=t&partition=0&from=0")], [403] * 2)
    equal("--metrics token asks everybody", [web.status("/metrics", token=token) for token in (False, True)], [401, 200])
    web.end()


def check_token_file():
    path = f"{DIR}.token"
    first = Web("--token-file", path)
    with open(path, encoding="ascii") as file:
        first.token = file.read().strip()
    equal("the token file is for its owner alone", os.stat(path).st_mode & 0o777, 0o600)
    equal("its token is valid", first.status("/state"), 200)
    first.end()
    with open(path, "w", encoding="utf-8") as file:
        file.write(f"\ufeff {first.token} \r\n")
    second = Web("--token-file", path)
    second.token = first.token
    equal("and after a restart, whoever has edited it", second.status("/state"), 200)
    second.end()
    with open(path, "w", encoding="utf-16") as file:
        file.write(f"{first.token}\r\n")
    wide = subprocess.run(("kbroker", "web", "--token-file", path), capture_output=True, text=True,
                          check=False, timeout=60)
    say(wide.returncode == 1 and "as UTF-8" in wide.stderr, "UTF-16 is refused", wide.stderr)
    with open(path, "w", encoding="ascii") as file:
        file.write(first.token)
    say("every user of this machine can read the token" not in second.said(), "a private token file is nothing to warn of")
    os.chmod(path, 0o644)
    third = Web("--token-file", path)
    third.end()
    say("every user of this machine can read the token" in third.said(), "one that all users can read is")
    with open(path, "w", encoding="ascii") as file:
        file.write("short\n")
    done = subprocess.run(("kbroker", "web", "--token-file", path), capture_output=True, text=True, check=False)
    say(done.returncode == 1 and "has no token" in done.stderr, "a short token is refused", done.stderr)
    os.unlink(path)


def check_stopped(web):
    kbroker("broker", "stop")
    # a look may serve several requests
    wait_for(lambda: web.get("/state")["broker"] is None)
    state = web.get("/state")
    say(state["broker"] is None and state["attention"][0]["text"] == "No broker is running."
        and state["attention"][0]["command"] == f"kbroker broker start --dir {DIR}",
        "a stopped broker needs attention, and the command starts it", str(state["attention"]))
    equal("the metrics say so", sample(web.ask("/metrics")[1], "kbroker_up"), 0)
    equal("its topics are gone", web.status("/topic?name=t"), 404)
    subprocess.run(state["attention"][0]["command"], shell=True, check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    say(comes_true(lambda: (web.get("/state")["broker"] or {}).get("state") == "running"), "the page sees it return")


def main():
    topic("t")
    kbroker("topic", "create", "old", "--config", "message.timestamp.before.max.ms=9223372036854775807")
    subprocess.run(("kbroker", "produce", "old", "--timestamp", "-10min"), input=b"1\n2\n", check=True)
    kbroker("group", "reset-offsets", GROUP, "--topic", "old", "--to-earliest")
    stop = threading.Event()
    writer = threading.Thread(target=produce, args=(f"{DEV}/t/0", stop))
    writer.start()
    with subprocess.Popen(("cat", f"{DEV}/t/0"), stdout=subprocess.DEVNULL) as reader:
        try:
            web = Web()
            check_state(web)
            check_terminal()
            check_access(web)
            check_metrics(web)
            check_nobody(pwd.getpwnam("nobody"))
            check_token_file()
            check_many(web)
        finally:
            stop.set()
            writer.join()
            reader.kill()
    check_crowd(web)
    check_damaged(web)
    check_stopped(web)
    equal("the server ends when it is told to", web.end(), 0)


if __name__ == "__main__":
    run(main)
