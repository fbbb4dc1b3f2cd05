#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""kbroker-tokend.service starts with the broker, and returns after signals and restarts."""
import os
import subprocess

from listener_client import Connection
from network import Host, add_bridge
from sasl_lib import bearer_verdict, send_bearer
from systemd_lib import LOG, Machine, need_own_machine, read, write
from tap import aborted, diag, done_testing, say
from token_lib import Key, message, options, write_keys

PID = "$(systemctl show -P MainPID kbroker-tokend)"


def logs_in(name, *commands):
    done = machine.run(" && ".join(("set -x", *commands)))
    verdict = bearer_verdict(send_bearer(Connection((host.address, 9092)), message(token)))
    say(not done.returncode and verdict == "accepted" and
        machine.works(f"[ {PID} = $(cat /run/kbroker/tokend-*.pid) ]"),
        name, verdict, done.stdout, read(LOG))


def main():
    configs = (each.removeprefix("--config=") for each in options(write_keys("/etc/keys", key)))
    write("/etc/kbroker/kbroker.conf", "\n".join((
        "log.dirs=/var/lib/kbroker", f"listeners=SASL_PLAINTEXT://{host.address}:9092",
        "sasl.enabled.mechanisms=OAUTHBEARER", "authorizer.class.name=StandardAuthorizer",
        *configs)))
    machine.boot()
    logs_in("the broker's unit starts the daemon's", "systemctl start kbroker")
    logs_in("a reload keeps it", f"old={PID}", "systemctl reload kbroker-tokend", "kill -0 $old")
    for signal in "TERM", "KILL":
        logs_in(f"it returns after SIG{signal}", f"old={PID}", f"kill -{signal} $old",
                "tail -f --pid $old /dev/null")
    for command in "systemctl restart kbroker", "kbroker broker restart":
        logs_in(f"and after '{command}'", command)
    # This kernel has no installed modules, and cannot load one twice.
    write("/srv/bin/modinfo", "#!/bin/sh\ncat /sys/module/kbroker/srcversion\n")
    os.chmod("/srv/bin/modinfo", 0o755)
    logs_in("an upgrade restarts a daemon that was replaced", "cd /usr/sbin",
            "cp kbroker-tokend new", "mv new kbroker-tokend", "PATH=/srv/bin:$PATH kbroker upgrade",
            f"readlink /proc/{PID}/exe | grep 'tokend$'")
    machine.run("systemctl stop kbroker")
    machine.soon("it ends with the broker", "systemctl is-active kbroker-tokend | grep inactive")


need_own_machine()
add_bridge()
host, key = Host(1), Key("one")
machine, token = Machine(host), key.token()
try:
    main()
except Exception:
    aborted()
    diag(read(LOG))
finally:
    machine.end()
    subprocess.run(("kbroker", "broker", "stop", "--all", "--now"), check=False)
done_testing()
