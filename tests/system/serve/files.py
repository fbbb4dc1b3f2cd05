# SPDX-License-Identifier: GPL-2.0-only
"""Which files of the host can be used inside, with Landlock and without it."""
import errno
import re
import uuid
from pathlib import Path

from serve_clients import kcat
from serve_filter import LANDLOCK_CREATE_RULESET, has_landlock, take_away
from serve_lib import HOME, Broker, directory, ends, run, write
from tap import diag, equal, say

PROGRAM = """import kbroker
with kbroker.Producer("t") as producer:
    producer.send("from Python")
open("result", "w").write("done")
"""


def through_hostfs(broker, folder):
    """Returns whether a mount inside can read the folder's file, and whether it changes any."""
    write(f"{folder}/file", "contents")
    output = broker.sh(f"""set +e; cd $(mktemp -d /run/m.XXXXXX) || exit
        busybox mount -t hostfs -o {HOME}/{folder} none $PWD && cd $PWD &&
            {{ cat file; echo more >>file; echo >new; rm file; }}; sync""")
    left = {path.name: path.read_text() for path in Path(folder).iterdir()}
    Path(folder, "new").unlink(missing_ok=True)
    return "contents" in output, left != {"file": "contents"}


def reads_utf16(broker, name):
    """The guest's C library needs its own gconv module for this."""
    topic = uuid.uuid4().hex
    wide = '{"payload": "gr\u00fcn \U0001f511"}\r\n'.encode("utf-16")
    escaped = "".join(f"\\x{byte:02x}" for byte in wide)
    equal(name, broker.sh(f"kbroker -q topic create {topic} && printf '{escaped}' | "
                          f"kbroker -q produce {topic} --input json && "
                          f"kbroker -q consume {topic} --from-beginning --exit"),
          "gr\u00fcn \U0001f511\n")


def without_options():
    # These processes would have capabilities if the launcher did not drop them.
    with Broker("--temporary", program=["kbroker-serve"]) as broker:
        for name in ("kernel", "network"):
            status = Path(f"/proc/{broker.child(name)}/status").read_text()
            equal(f"root's {name} has no capabilities, and a filter",
                  re.findall(r"(?:CapPrm|NoNewPrivs|Seccomp):\s*(\w+)", status),
                  ["0" * 16, "1", "2"])
    with Broker() as broker:
        say("warning" not in broker.said(), "the start has no warning", broker.said())
        equal("the host's files are not there", broker.exec("test", "-e", HOME)[0], 1)
        ends("so a file that is meant for the current directory fails",
             broker.exec("sh", "-c", "echo >result"), 1, "Read-only")
        equal("the host's programs are not there", broker.exec("python3", "-V")[0], 127)
        equal("a mount of hostfs gives nothing", through_hostfs(broker, "private"), (False, False))
        reads_utf16(broker, "the command reads UTF-16 without them")


def share():
    write("a b,c/in", "hello")
    with Broker("--share", "shared", "--share", "a b,c") as broker:
        broker.sh("mkdir d; tr a-z A-Z <in >d/out; mv d/out out; rm -r in d", cwd="a b,c")
        equal("--share is read and written, and is the current directory",
              {path.name: path.read_text() for path in Path("a b,c").iterdir()}, {"out": "HELLO"})
        equal("nothing beside it is there", broker.sh(f"ls -A {HOME}"), "a b,c\nshared\n")
        equal("a mount of hostfs reaches it", through_hostfs(broker, "shared"), (True, True))
        equal("the start warns only without Landlock", "no Landlock" in broker.said(),
              not has_landlock())
        if has_landlock():
            equal("a mount reaches no other", through_hostfs(broker, "private"), (False, False))


def host_files():
    file = write("private/file", "contents")
    with Broker("--host-files") as broker:
        equal("--host-files can be read", broker.sh(f"cat {file}"), "contents")
        ends("but not changed", broker.exec("tee", "-a", file, given="!"), 1, "Read-only")
        equal("a mount of hostfs can only read", through_hostfs(broker, "private"), (True, False))
        equal("the user's rights apply", broker.exec("cat", "unreadable")[:2], (1, ""))
        equal("HOME is the host's", broker.sh("echo $HOME"), f"{HOME}\n")
        broker.sh("for d in /usr/lib*/gconv /usr/lib/*/gconv; do "
                  "[ ! -d $d ] || mount -t tmpfs empty $d; done")
        reads_utf16(broker, "the command reads UTF-16 without the host's modules")


def both():
    write(directory("app") / "main.py", PROGRAM)
    with Broker("--host-files", "--share", "app", "--topic", "t") as broker:
        broker.sh("python3 main.py", cwd="app")
        equal("the host's Python has the package", kcat("-Ceqt", "t"), "from Python\n")
        say(Path("app/result").exists(), "and writes to the shared directory")
        if has_landlock():
            equal("other files can only be read", through_hostfs(broker, "private"), (True, False))


def prepare():
    for name in ("private", "shared", "a b,c"):
        directory(name)
    write("unreadable", "contents").chmod(0)


def lose_landlock():
    diag("From here on the host has no Landlock.")
    take_away(LANDLOCK_CREATE_RULESET, errno.ENOSYS)


OPTIONS = (without_options, share, host_files)
run(prepare, *OPTIONS, both, *((lose_landlock, *OPTIONS) if has_landlock() else ()))
