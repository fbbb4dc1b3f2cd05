# SPDX-License-Identifier: GPL-2.0-only
"""Runs the commands that the page of kbroker-serve offers, as a user pastes them into a shell.

Node.js runs the page's own scripts on the server's answers, so no browser is needed.
"""
import json
import re
import shutil
import subprocess

from advice_lib import of_controller, of_node, of_serve
from browse_lib import GROUP, Page
from serve_lib import PATIENCE, TOP, Broker, call, ends, run
from tap import equal, say
from waits import comes_true, wait_for

ASSETS = TOP / "tools/kbroker/web/assets"
# A command that lacks --data, or quotes it wrongly, does not find this broker.
DATA = "it's $HOME \"a\" `b`!"
PICKY = "awk '/bad/ {exit 3} {print}'"
# Some commands of findings need other words, or have nothing to do on a healthy single broker.
OTHERWISE = {
    "backup list %s --history": ("backup list /var/lib/kbroker/none --history", 1, "none"),
    "broker start": ("broker start", 2, "--dir is missing"),
    "broker start --dir %s": ("broker start --dir {dir}", 1, "is running"),
    "cluster start": ("cluster start", 1, "not a node of a cluster"),
    "cluster status": ("cluster status", 1, "not a node of a cluster"),
    "group reset-offsets --topic=%s:%d --to-offset %d %s":
        ("group reset-offsets --topic=in:0 --to-offset 1 near", 0, ""),
    "group top": ("group top --count 1", 0, "resize"),
    "log check %s": ("log check {dir}/jobs-0", 0, "jobs-0"),
    "tier list": ("tier list", 1, "no remote storage"),
    "tier verify": ("tier verify", 1, "no remote storage"),
    "topic alter %s --config dead.letter.source=%s":
        ("topic alter dead --config dead.letter.source=in", 0, ""),
    "topic describe %s%s": ("topic describe -- jobs", 0, "jobs"),
    "topic undelete %s --partition %d --as %.200s-%d-rescued":
        ("topic undelete in --partition 0 --as in-0-rescued", 1, "kept no"),
}
# These need a cluster, and run there with the controller's.
IN_CLUSTER = ("topic alter %s --config min.insync.replicas=%d",
              "topic alter %s --replication-factor %d")


def paste(command):
    return call(program=("bash", "-eo", "pipefail", "-c", command), given="")


def pasted(name, command):
    status, output, errors = paste(command)
    say(not status, name, command, output, errors)
    return output


def evaluate(page, expression, *arguments):
    """Returns the value of JavaScript in the page, in which a and b are the @arguments."""
    script = "".join((ASSETS / name).read_text() for name in ("commands.js", "record.js"))
    script += f"""aimCommands({json.dumps(page.get("/state"))});
        console.log(JSON.stringify(((a, b) => {expression})(...{json.dumps(arguments)})));"""
    return json.loads(subprocess.check_output(shutil.which("node"), input=script, text=True))


def answer(page, path, **query):
    """The server's lists can be a second old."""
    wait_for(lambda: page.ask(path, **query)[0] == 200, PATIENCE)
    return page.get(path, **query)


def record_commands(page, topic, offset=0):
    record = answer(page, "/record", topic=topic, partition=0, **{"from": offset})
    return dict(evaluate(page, 'recordCommands(a, b, jobOf(b), field(b, "key"))', topic, record))


def values(page, topic):
    return page.broker.sh(f"kbroker consume {topic} --exit").split()


def stop_of(page, group):
    def found():
        return [each for each in page.get("/state")["attention"] if each.get("group") == group]
    wait_for(found, PATIENCE)
    return found()[0]


def transforms(page):
    for topic in "in", "out", "dead":
        page.create(topic)
    page.produce("in", ({"value": value} for value in ("1", "bad", "3")))
    launcher = evaluate(page, "target.program")
    for group, way in (("far", "--bootstrap-server 127.0.0.1:9092"), ("near", "")):
        words = f"transform in out -G {group} --idle 1s {way} {PICKY}"
        done = paste(f"{'kbroker-serve' if way else launcher} {words}")
        say(done[0] == 65 and "warning" not in done[2], f"the transform {group} stops", *done)
        found = stop_of(page, group)
        ends("the status has its finding", paste(f"{launcher} broker status --check"), 0,
             re.escape(found["text"]))
        at = found["record"]
        equal("the finding links to the record",
              answer(page, "/record", topic=at["topic"], partition=at["partition"],
                     **{"from": at["offset_text"]})["value"], "bad")
        pasted("its command skips the record", found["command"])
        pasted("the transform continues", f"{'kbroker-serve' if way else launcher} {words}")
    equal("with the next record", values(page, "out"), ["1", "3"] * 2)
    page.broker.sh(f"kbroker transform in out -G letters --dead-letters dead --idle 1ms {PICKY}")
    for title, command in record_commands(page, "dead").items():
        pasted(f"a transform's dead letter: {title}", command)
    equal("the letter is back in the input", values(page, "in"), ["1", "bad", "3", "bad"])


def records(page):
    page.create("odd")
    odd = [{"key": "-k", "value": "it's $(x)", "headers": ["h", "\u202e"]},
           {"key_base64": "/wA=", "value_base64": "AP8="}]
    page.produce("odd", odd)
    for offset in range(len(odd)):
        outputs = [pasted(f"record {offset}: {title}", command)
                   for title, command in record_commands(page, "odd", offset).items()]
        found = [json.loads(line) for line in "".join(outputs[1:]).splitlines()]
        equal("they print it, and with its key also its copy", [each["offset"] for each in found],
              [offset, offset, offset + len(odd)])
    for words in (("topic create", "orders"), ("topic alter", "odd", "--config", "retention.ms=7")):
        pasted(words[0], evaluate(page, "command(...a)", words))


def groups(page):
    page.create("jobs")
    page.broker.sh("""echo cat.png | kbroker produce jobs
        kbroker group reset-offsets --topic jobs --to-latest -- "$(cat)"
        kbroker group reset-offsets resize --queue --topic jobs --to-earliest""", given=GROUP)
    reject = "exec 3<>/dev/kbroker/jobs/+resize; read -r job <&3; echo reject >&3; echo $job"
    page.broker.sh(reject)
    for title, command in record_commands(page, "dlq.jobs.resize").items():
        pasted(f"a queue's dead letter: {title}", command)
    equal("the job is delivered again", page.broker.sh(reject), "cat.png\n")
    wait_for(lambda: len(values(page, "dlq.jobs.resize")) == 2, PATIENCE)
    for name, count in ("resize", 4), (GROUP, 3):
        commands = evaluate(page, "groupCommands(a)", answer(page, "/group", name=name))
        equal("the group has its commands", len(commands), count)
        for title, command in commands:
            pasted(title, command)


def findings(page):
    launcher = evaluate(page, "target.program")
    say(len(of_node()) > 30 and len(of_serve()) > 7, "the commands of the findings are found")
    directory = page.get("/state")["broker"]["dir"]
    for form in (each for each in of_node() if each not in IN_CLUSTER):
        plain = form.replace("%s", "resize" if form.startswith("group") else "jobs")
        words, *result = OTHERWISE.get(form, (plain.replace("%d", "0"), 0, ""))
        ends(form, paste(f"{launcher} {words.format(dir=directory)}"), *result)
    for start, form in of_serve():
        words, *result = OTHERWISE.get(form, (form, 0, ""))
        ends(f"instead of {start.strip()}: {form}", paste(f"{launcher} {words}"), *result)


def follow(page, name, is_wanted):
    """Pastes the command of the first such finding, which must end it."""
    def found():
        return [each for each in page.get("/state")["attention"] if is_wanted(each)]

    pasted(f"the page's command for {name} succeeds", wait_for(found, PATIENCE, 1)[0]["command"])
    say(comes_true(lambda: not found(), PATIENCE, 1), "and ends the finding", found())


def controller(page):
    launcher = evaluate(page, "target.program")
    page.create("thin", options="--replication-factor 1")
    follow(page, "few replicas", lambda each: each["kind"] == "few_replicas")
    page.create("wide", 3)
    say(len(of_controller()) > 5, "the controller's commands are found")
    for form in *IN_CLUSTER, *of_controller():
        words = form.replace("%s/%d", "wide/0").replace("%s", "wide").replace("%d", "2")
        pasted(form, f"{launcher} {words}")
    pasted("a node crashes", f"{launcher} node crash 2")
    follow(page, "that node", lambda each: each["kind"] == "broker_down")
    pasted("the first node crashes", f"{launcher} node crash 1")
    paste(f"{launcher} cluster start")
    follow(page, "a missing listener", lambda each: each["kind"] == "listener_missing")


def offered():
    with Broker("--data", DATA) as broker:
        for part in transforms, records, groups, findings:
            part(Page(broker))


def offered_by_nodes():
    with Broker("--data", f"three {DATA}", "--nodes", 3) as broker:
        controller(Page(broker))


run(offered, offered_by_nodes)
