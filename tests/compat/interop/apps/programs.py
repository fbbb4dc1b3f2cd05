# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests here: starts programs with configuration files of their own, and asks them by HTTP."""
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import urllib.error
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))
from lib import BOOTSTRAP, UNIQUE, eventually, run  # noqa: E402,F401
from machine import free_port, send_order  # noqa: E402,F401
from tap import equal, results, say, skip_all  # noqa: E402
from waits import comes_true, wait_for  # noqa: E402

# tools/build/setup.sh apps puts them there
CACHE = os.path.join(os.environ.get("KBROKER_CACHE") or os.path.join(
    os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "kbroker"), "apps")
KAFKA = os.path.join(CACHE, "kafka")
TOOLS = "org.apache.kafka.tools."
JAVA = ("java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-Dlog4j2.level=INFO")


def skip_unless(path, why):
    """End the test here if what it needs could not be fetched."""
    if not os.path.exists(path):
        skip_all(why)


class Programs:
    """Programs that end with the test; the logs of all are shown if it fails."""

    def __init__(self):
        self.dir = tempfile.mkdtemp(prefix="kbroker-apps.")
        self.running = {}

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        for name in list(self.running):
            self.stop(name, signal.SIGKILL)
        if kind or not all(results):
            for name in sorted(os.listdir(self.dir)):
                if name.endswith(".log"):
                    print(f"# --- {name}")
                    for line in self.log(name[:-4]).splitlines()[-60:]:
                        print("# " + line[:300])
        if os.environ.get("KBROKER_APPS_KEEP"):
            print(f"# kept: {self.dir}")
        else:
            shutil.rmtree(self.dir, ignore_errors=True)

    def path(self, *name):
        return os.path.join(self.dir, *name)

    def settings(self, name, **values):
        """The configuration file of that name here, with a value for each @WORD@ in it; returns its path."""
        with open(os.path.join(HERE, name), encoding="utf-8") as template:
            text = template.read()
        for word, value in {"BROKER": BOOTSTRAP, "DIR": self.dir, "UNIQUE": UNIQUE, **values}.items():
            text = text.replace(f"@{word}@", str(value))
        path = tempfile.mktemp(prefix=os.path.basename(name) + ".", dir=self.dir)
        with open(path, "w", encoding="utf-8") as out:
            out.write(text)
        return path

    def start(self, name, *argv, **env):
        with open(self.path(name + ".log"), "ab") as log:
            self.running[name] = subprocess.Popen(argv, stdout=log, stderr=log, stdin=subprocess.DEVNULL, cwd=self.dir,
                                                  env={**os.environ, **env})

    def java(self, name, *argv):
        """A class of Apache Kafka, or one that this test has compiled"""
        self.start(name, *JAVA, "-cp", f"{self.dir}:{KAFKA}/*", *argv)

    def stop(self, name, how=signal.SIGTERM, seconds=60):
        """Returns the exit status, or None if it had to be killed."""
        process = self.running.pop(name)
        process.send_signal(how)
        try:
            return process.wait(seconds)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            return None

    def ended(self, name):
        return self.running[name].poll() is not None

    def log(self, name):
        """What the program has printed, in all of its runs"""
        try:
            with open(self.path(name + ".log"), encoding="utf-8", errors="replace") as log:
                return log.read()
        except FileNotFoundError:
            return ""


def tool(name, wanted, *argv, given=""):
    """What it prints must match. GIVEN is its standard input."""
    if "--bootstrap-server" not in argv:
        argv += ("--bootstrap-server", BOOTSTRAP)
    # their only messages about errors are what they print themselves
    done = subprocess.run([*JAVA, "-Dlog4j2.level=ERROR", "-cp", f"{KAFKA}/*", *argv], input=given,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
    say(re.search(wanted, done.stdout, re.M), name, done.stdout)


def franz_tests(pattern, cases, records):
    """Run those of franz-go's own tests that match, with three brokers. Each of the cases must pass."""
    with Programs() as programs:
        try:
            subprocess.run(["go", "test", "-c", "-vet=off", "-o", programs.path("kgo"),
                            "github.com/twmb/franz-go/pkg/kgo"],
                           cwd=f"{HERE}/go", check=True, timeout=280)
        except (OSError, subprocess.SubprocessError) as error:
            say(True, f"franz-go # SKIP its tests cannot be built here: {error}")
            return
        programs.start("kgo", programs.path("kgo"), "-test.v", f"-test.run={pattern}", "-test.timeout=600s",
                       KGO_SEEDS=BOOTSTRAP, KGO_TEST_RF="3", KGO_TEST_MAX_TOPIC_PARTS="7",
                       KGO_TEST_RECORDS=os.environ.get("KGO_TEST_RECORDS", str(records)))
        status = programs.running["kgo"].wait()
        log = programs.log("kgo")
        found = {case: verdict for verdict, case in re.findall(r"--- (\w+): (\S+)", log)}
        for case in cases:
            equal(case, found.get(case), "PASS")
        complaints = re.findall(r"^ +\w+_test\.go:\d+: (?!deleting|FAILED TESTING).*", log, re.MULTILINE)
        say(status == 0, "no other test fails", "\n".join(complaints))


def ask(method, url, document=None, kind="application/json"):
    """What the server answers, as a document; a refusal is an OSError with its text."""
    data = None if document is None else json.dumps(document).encode()
    request = urllib.request.Request(url, data, {"Content-Type": kind}, method=method)
    try:
        with urllib.request.urlopen(request, timeout=60) as answer:
            text = answer.read()
    except urllib.error.HTTPError as refused:
        raise OSError(f"{method} {url}: {refused.code} {refused.read().decode(errors='replace')}") from refused
    return json.loads(text) if text else None


def answers(method, url, condition=lambda document: True):
    """For wait_for(): does the server answer so?"""
    def asked():
        try:
            return condition(ask(method, url))
        except (OSError, ValueError):
            return False
    return asked


def restart_broker():
    """Restart the broker under test, if it runs in a machine of tests/compat/interop/apps/run."""
    share = os.environ.get("KBROKER_INTEROP_MACHINE")
    if not share:
        return False
    path = os.path.join(share, "restart")
    with open(path, "w", encoding="ascii"):
        pass
    if not comes_true(lambda: not os.path.exists(path)):
        raise RuntimeError("the broker does not restart")
    return True


def order(verb, *words):
    """Have the cluster's machine do something to brokers; see tests/compat/interop/cluster-guest."""
    send_order(os.environ["KBROKER_INTEROP_MACHINE"], verb, *words)


class Worker:
    """A worker of Kafka Connect, in distributed mode."""

    def __init__(self, programs, name, plugins):
        self.programs, self.name = programs, name
        port = free_port()
        self.url = f"http://127.0.0.1:{port}"
        self.conf = programs.settings("connect-distributed.properties", PORT=port, PLUGINS=plugins)

    def start(self):
        """Starts it, and returns whether it has joined its group."""
        self.programs.java(self.name, "org.apache.kafka.connect.cli.ConnectDistributed", self.conf)
        return wait_for(lambda: self.programs.ended(self.name) or self.up(), 120) and self.up()

    def up(self):
        # it answers this only when it has read the topic with the connectors
        return answers("GET", self.url + "/connectors")()

    def stop(self, how=signal.SIGTERM):
        return self.programs.stop(self.name, how)

    def ask(self, method, path, document=None):
        return ask(method, self.url + path, document)

    def create(self, name, **config):
        self.ask("POST", "/connectors", {"name": name, "config": {k.replace("_", "."): v for k, v in config.items()}})

    def runs(self, name):
        """For wait_for(): do the connector and its task run?"""
        def running(status):
            states = [status["connector"]["state"]] + [task["state"] for task in status["tasks"]]
            return len(states) > 1 and set(states) == {"RUNNING"}
        return answers("GET", f"{self.url}/connectors/{name}/status", running)

    def is_stopped(self, name):
        return answers("GET", f"{self.url}/connectors/{name}/status",
                       lambda status: status["connector"]["state"] == "STOPPED" and not status["tasks"])
