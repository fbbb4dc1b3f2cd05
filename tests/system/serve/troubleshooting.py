# SPDX-License-Identifier: GPL-2.0-only
"""The commands of the troubleshooting page, and logs, report and completion in detail."""
import json
import os
import re
import select
import signal
import stat
from pathlib import Path

from serve_lib import (AS_USER, ENVIRONMENT, HOME, PATIENCE, TOP, WORK, Broker, call, directory,
                       ends, run, signal_all, spawn, write)
from tap import equal, say
from waits import wait_for

PAGE = (TOP / "Documentation/operate/troubleshooting.rst").read_text()
COLUMN = re.findall(r"^(\S.*?) +``[^`]+`` +``kbroker-serve ([^`]+)``$", PAGE, re.M)
STARTED = r"kbroker: kbroker: .*/var/lib/kbroker/node1"
FOREIGN = r"journalctl|systemctl|trace-cmd|dmesg|dkms"


class Follower:
    def __init__(self, *words):
        self.process, self.text = spawn(*words, text=False), ""

    def shows(self, name, pattern):
        while not re.search(pattern, self.text):
            ready = select.select([self.process.stdout], [], [], PATIENCE)[0]
            if not ready or not (more := os.read(self.process.stdout.fileno(), 1 << 20)):
                break
            self.text += more.decode()
        say(re.search(pattern, self.text), name, self.text[-2000:])


def log(broker, text):
    broker.sh(f"echo '<4>{text}' >/dev/kmsg")


def type_column(broker, kind, expected):
    equal("the test knows each row of the page", [row[0] for row in COLUMN], list(expected))
    for task, command in COLUMN:
        name = f"{kind}: {command}"
        if "--follow" in command:
            follower = Follower(*command.split())
            follower.shows(name, STARTED)
            log(broker, "something new")
            follower.shows("it prints a new message", "something new")
            follower.process.send_signal(signal.SIGINT)
            follower.process.wait(PATIENCE)
            continue
        status, output, errors = call(*command.split())
        if command == "report":
            path = Path(output.strip())
            output = path.read_text()
            path.unlink()
        ends(name, (status, output, errors), *expected[task])
        say(not re.search(FOREIGN, output + errors), "it names nothing that cannot work here",
            *re.findall(f".*(?:{FOREIGN}).*", output + errors))


def page():
    expected = {"check this broker": (0, "disk"), "check a cluster": (1, "--nodes"),
                "read the log": (0, STARTED), "follow the log": None,
                "read a daemon's log": (1, "standalone broker has no daemon"),
                "write a report": (0, r"\norders\t1\t")}
    with Broker("--topic", "orders") as broker:
        type_column(broker, "one broker", expected)
    repair = re.search(r"^  kbroker-serve (--no-broker .*)", PAGE, re.M)[1]
    ends("the page's repair runs", call(*repair.split()), 0, "")
    with Broker("--nodes", 3, "--topic", "orders") as broker:
        type_column(broker, "three nodes", expected | {
            "check a cluster": (0, "controller"), "read the log": (0, "kbroker3: "),
            "read a daemon's log": (0, r"(?s)daemon1/log.*daemon3/log <==\n."),
            "write a report": (0, r"daemon3/log <==\n.")})
    ends("logs finds the broker that ran last", call("logs"), 0, r"(?s)kbroker3: .*using .*serve-3")


def rotation():
    with Broker("--data", "data") as broker:
        log(broker, "first run")
        follower = Follower("logs", "-f", "--data", "data")
        follower.shows("logs follows a broker by its directory", "first run")
    with Broker("--data", "data") as broker:
        log(broker, "second run")
        follower.shows("and across a restart", "second run")
    ends("a stopped broker has the logs of two runs", call("-d", "data", "logs"), 0,
         "(?s)first run.*stopping for signal 15.*second run")
    ends("its port no longer finds it", call("logs", "-p", 9092), 1, "use --data")
    ends("nor can its daemons' logs be read", call("logs", "-d", "data", "--daemon"), 1,
         "--no-broker")
    # Two rotations happen while the reader is stopped.
    follower.process.send_signal(signal.SIGSTOP)
    with open("data/kernel.log", "a") as file:
        file.write("end of the old file\n")
    for text in "middle file\n", "new \x1b[2Jfile\r\nhalf a":
        os.rename("data/kernel.log", "data/kernel.log.1")
        write("data/kernel.log", text)
    follower.process.send_signal(signal.SIGCONT)
    follower.shows("a follower misses no file, and prints no control character",
                   r"end of the old file\nmiddle file\nnew \?\[2Jfile\n")
    with open("data/kernel.log", "a") as file:
        file.write(" line\n")
    follower.shows("it waits for the end of a line", r"\nhalf a line\n")
    equal("it prints no line twice", follower.text.count("first run"), 1)
    follower.process.stdout.close()
    equal("it ends with its reader", follower.process.wait(PATIENCE), 0)
    equal("--json prints an object for each line",
          [json.loads(line) for line in call("logs", "-d", "data", "--json")[1].splitlines()],
          [{"message": text} for text in ("middle file", "new ?[2Jfile", "half a line")])
    equal("--lines prints the end, across files",
          [call("logs", "-d", "data", "-n", count)[1] for count in (0, 1, 9)],
          ["", "half a line\n", "middle file\nnew ?[2Jfile\nhalf a line\n"])
    follower = Follower("logs", "-d", "data", "--lines=1", "-f")
    follower.shows("--follow begins there", r"\Ahalf a line\n")
    with open("data/kernel.log", "a") as file:
        file.write("more\n")
    follower.shows("and continues", r"\Ahalf a line\nmore\n")
    os.unlink("data/kernel.log")
    os.symlink("/etc/passwd", "data/kernel.log")
    ends("a link in place of the log is refused", call("logs", "-d", "data"), 1, "regular file")
    ends("a directory without a log is named", call("logs", "-d", "absent"), 1, "no log in absent")


def temporary():
    nowhere = {"XDG_DATA_HOME": str(HOME / "nowhere")}
    with Broker("--temporary") as broker:
        ends("logs finds a temporary broker", call("logs", "--temporary"), 0, STARTED)
        ends("also without the option", call("logs"), 0, f"using {broker.data}")
        ends("and so does report", call("report", "-"), 0, "# kbroker topic list")
        follower = Follower("logs", "--temporary", "--follow")
        follower.shows("it can be followed", STARTED)
    equal("until it stops", follower.process.wait(PATIENCE), 0)
    for words in ("--temporary",), ("--data", broker.data), ():
        ends(f"logs {' '.join(map(str, words[:1]))} then says that the log is deleted",
             call("logs", *words, env=nowhere), 1, "deletes its log when it stops")
    ends("a test's command can print the log", call("--temporary", "--", "kbroker-serve", "logs"),
         0, STARTED)


def report():
    jaas = ("listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security."
            'plain.PlainLoginModule required\n user_alice="hunter2";')
    with Broker("-d", "asked", "-t", "orders", "--sasl", "-c", jaas, "--memory=300M",
                env={"KAFKA_OTHER": "hunter2"}) as broker:
        broker.sh("echo one-pizza >/dev/kbroker/orders/0")
        equal("report writes a named file, without --share",
              call("report", "named.txt", "--json")[:2], (0, '{\n  "file": "named.txt"\n}\n'))
        text = Path("named.txt").read_text()
        equal("only its owner can read it", stat.S_IMODE(os.stat("named.txt").st_mode), 0o600)
        for what, pattern in (("the log", STARTED), ("the topics", r"\norders\t"),
                              ("the options", "\n--memory=300M\n"), ("the machine", '"machine"'),
                              ("the host's files", r" disk\n")):
            say(re.search(pattern, text), f"it has {what}")
        token = broker.announced["web"].partition("#")[2]
        equal("but no record, password or token",
              [secret for secret in ("one-pizza", "hunter2", token) if secret in text], [])
        ends("it overwrites nothing", call("report", "named.txt"), 1, "another name")
        ends("- is standard output", call("report", "-"), 0, r"\norders\t")
        say(not os.path.exists("-"), "and no file")
        os.chmod(directory("closed"), 0o500)
        ends("a read-only directory gets a hint", call("report", cwd="closed"), 1, "'-'")
    ends("a stopped broker's report has its log", call("-d", "asked", "report", "-"), 0,
         f"(?s){STARTED}.*the broker is not running")
    Path("private").write_text("hunter3\n")
    Path("asked/nodes").unlink(missing_ok=True)
    Path("asked/nodes").symlink_to("../private")
    Path("asked/\x1b[2J").touch()
    with open("asked/kernel.log", "a", encoding="utf-8") as log:
        log.write("two secrets: token=hunter4 password=hunter5\n")
    text = call("-d", "asked", "report", "-")[1]
    say("two secrets: token=***" in text, "a line is masked from its first secret on")
    equal("no link is followed, and no name controls the terminal",
          re.findall("hunter.|\x1b", text), [])


def hints():
    def advice():
        return [each["command"] for each in json.loads(call("top", "-J", "-i", 1)[1])["attention"]]

    broker = Broker("-d", "hinted", "-t", "t")
    broker.sh("echo one >/dev/kbroker/t/0 && kbroker broker stop && "
              "rm /var/lib/kbroker/node1/t-0/*.log")
    equal("a finding names the log's command", advice(), ["kbroker-serve logs"])
    ends("and so does a warning", call("broker", "start", "--dir", "/var/lib/kbroker/node1"), 0,
         "'kbroker-serve logs'")


def hung():
    with Broker("-d", "hung"):
        slow = spawn("exec", "-d", "hung", "sh", "-c", "echo started; cat")
        slow.stdout.readline()
        signal_all(signal.SIGSTOP)
        slow.send_signal(signal.SIGCONT)
        waiting = {"for it": spawn("-d", "hung", "topic", "list"),
                   "for its status": spawn("report", "-d", "hung", "hung.txt")}
        for what, process in waiting.items():
            ready = select.select([process.stderr], [], [], PATIENCE)[0]
            line = process.stderr.readline() if ready else ""
            say(re.search(f"not answered.*waiting {what}", line), f"a command waits {what}", line)
        signal_all(signal.SIGCONT)
        equal("both succeed when the broker continues",
              [process.wait(PATIENCE) for process in waiting.values()], [0, 0])
        equal("a slow command gets no remark", slow.communicate("", PATIENCE), ("", ""))


def node_down():
    def served(*words):
        return call("-d", "three", *words)

    def advice():
        status = json.loads(served("--broker", "kbroker2", "cluster", "status", "-J")[1])
        return {each["command"] for each in status["attention"]}

    start = "kbroker-serve --data three node start 1"
    with Broker("-d", "three", "-n", 3, "-t", "orders"):
        ends("--lines limits each daemon's log", served("logs", "--daemon", "-n", 1), 0,
             r"\A(==> .* <==\n.+\n\n?){3}\Z")
        follower = Follower("logs", "-d", "three", "--daemon", "-f")
        follower.shows("the daemons' logs can be followed", "daemon3/log")
        served("node", "crash", 1)
        ends("a node that is down names its start", served("cluster", "status"), 1, f"'{start}'")
        say(start in (found := advice()) and "cluster start" not in str(found),
            "and so do the other nodes", found)
        ends("the report describes a node that is up", call("report", "--data", "three", "-"), 0,
             r"(?s)# kbroker topic list\n[^#]*\norders\t.*describes node 2")
        served("cluster", "start")
        say(wait_for(lambda: any(each.endswith(f"&& {start}") for each in advice()), 60),
            "a node without its listener is to be restarted", advice())
    errors = follower.process.communicate(timeout=PATIENCE)[1].decode()
    say(re.search("broker (is stopping|has stopped)", errors), "the follower says why it ends",
        errors)
    os.truncate("three/disk", 1 << 20)
    ends("a short disk may be half a copy", call("-d", "three"), 1, "end is missing\n.*repeat the")
    os.unlink("three/nodes")
    ends("and so may a disk alone", call("-d", "three"), 1, "'nodes' is missing.*\n.*repeat the")


def offered(line):
    script = ('source <(kbroker-serve completion bash) && complete -p kbroker-serve >/dev/null && '
              'COMP_WORDS=(kbroker-serve "$@") COMP_CWORD=$# && _kbroker 2>/dev/null; '
              'echo "${COMPREPLY[@]}"')
    return call("-c", script, "bash", *line.split(" "), program=(*AS_USER, "bash"))[1].split()


def completion():
    directory("some-directory")
    # Another installation has the same command.
    os.symlink(WORK / "bin/kbroker-serve", directory("installed") / "kbroker-serve")
    ENVIRONMENT["PATH"] += f":{HOME}/installed"
    for line, words in (("lo", "logs log"), ("--temp", "--temporary"), ("logs --f", "--follow"),
                        ("--data some", "some-directory"), ("--metrics t", "token"),
                        ("--port 9093 topic des", "describe"), ("topic list --del", "--deleted"),
                        ("node ", "stop crash cut start leader"), ("cluster ini", ""),
                        ("cluster j", ""), ("cluster stat", "status"), ("report --da", "--data"),
                        ("--temporary -- kbroker-se", "kbroker-serve"), ("consume ord", "")):
        equal(f"completion of '{line}'", offered(line), words.split())
    with Broker("-d", "completed", "-p", 9000, "-t", "orders:2"):
        equal("it offers the chosen broker's topics", offered("-p 9000 consume ord"), ["orders"])


run(page, rotation, temporary, report, hints, hung, node_down, completion)
