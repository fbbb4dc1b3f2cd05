#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
# timeout: 900
"""The units of tools/systemd, and what programs.rst and containers.rst in Documentation say for services that are hardened,
with systemd as process 1 of a namespace.
"""
import os
import re
import shutil
import subprocess
import sys
import textwrap

from tap import equal, plan, say, skip_all
from waits import wait_for

TOP = os.path.abspath(f"{__file__}/../../../..")
SYSTEMD, UNITS, HOME = "/lib/systemd/systemd", "/run/systemd/system", "/run/units"
LOGS, NODE = "/var/lib/kbroker", "/var/lib/kbrokerd"
init = 0


def read(name):
    with open(name, encoding="utf-8", errors="replace") as file:
        return file.read()


def write(name, text):
    os.makedirs(os.path.dirname(name), exist_ok=True)
    with open(name, "w", encoding="utf-8") as file:
        file.write(text)


def inside(command):
    done = subprocess.run(("nsenter", "-t", str(init), "-m", "-p", "-C", "bash", "-c", command), stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return done.returncode == 0, done.stdout


def step(name, command):
    good, said = inside(command)
    say(good, name, ("" if good else read(f"{HOME}/log")) + said)


def block(word):
    """The literal block of the pages that has this word"""
    blocks = re.findall(r"::\n\n((?:  .*\n)+)", "".join(read(f"{TOP}/Documentation/{page}.rst") for page in ("programs", "containers")))
    return textwrap.dedent(next((each for each in blocks if word in each), ""))


def unit(name, text):
    """Nothing of a boot is started with it."""
    write(f"{UNITS}/{name}.service", text)
    write(f"{UNITS}/{name}.service.d/test.conf", f"[Unit]\nDefaultDependencies=no\n[Service]\nStandardError=append:{HOME}/log\n")


def install():
    write(f"{HOME}/log", "")
    write(f"{HOME}/kbroker.conf", f"log.dirs={LOGS}\nlisteners=SSL://127.0.0.1:9093\n")
    for name in "kbroker", "kbrokerd", "kbroker-tlsd":
        shutil.copy(shutil.which(name), HOME)
        unit(name, re.sub("@SBINDIR@|@CONFDIR@", HOME, read(f"{TOP}/tools/systemd/{name}.service")))
    for name in "network-online.target", "systemd-journald.socket", "systemd-tmpfiles-setup.service", "systemd-remount-fs.service":
        os.symlink("/dev/null", f"{UNITS}/{name}")
    # Under emulation, failed starts would follow each other without a pause. See units_boot.py.
    write(f"{UNITS}/kbroker.service.d/slow.conf", "[Service]\nRestartSec=1h\n")
    write(f"{UNITS}/nothing.target", "[Unit]\nDefaultDependencies=no\n")


def node():
    step("a cluster begins", "kbroker cluster init --address 127.0.0.1 --tls --plaintext-clients && "
         "kbroker broker stop && kbroker cluster stop")
    os.chown(LOGS, 65534, 0)
    os.chmod(LOGS, 0o750)
    step("the daemon is ready when its unit has started", f"systemctl start kbrokerd && grep -q 'is listening' {HOME}/log && "
         "[ $(systemctl show -P Type kbrokerd) = notify ]")
    step("it has priority, beside system.slice", "pid=$(systemctl show -P MainPID kbrokerd); [ $(ps -o nice= $pid) = -10 ] && "
         f"grep -x 0::/kbrokerd.service /proc/$pid/cgroup && ! grep priority {HOME}/log")
    step("it is ordered after the disks", "systemctl show -P After kbrokerd | grep -w var-lib-kbroker.mount && "
         f"systemctl show -P RequiresMountsFor kbrokerd | grep {NODE}")
    step("the broker starts", "systemctl start kbroker && kbroker topic create logs")
    equal("its directory keeps owner and mode", (os.stat(LOGS).st_uid, os.stat(LOGS).st_mode & 0o777), (65534, 0o750))
    step("kbroker-tlsd.service makes handshakes", "systemctl is-active kbroker-tlsd && openssl s_client -connect 127.0.0.1:9093 "
         f"-CAfile {NODE}/kbroker/tls-ca.pem -verify_return_error -brief")
    step("the daemons' units have /etc read-only, and no devices", "for unit in kbrokerd kbroker-tlsd; do "
         "root=/proc/$(systemctl show -P MainPID $unit)/root; [ -e $root/etc -a ! -w $root/etc -a ! -e $root/dev/kmsg ] || exit 1; done")
    in_unit = f"[ $(systemctl show -P MainPID kbrokerd) = $(cat {NODE}/kbroker/pid) ] && systemctl is-active kbroker"
    step("a node with a new address stays in its units", f"kbroker cluster address 127.0.0.2 && {in_unit}")
    step("units that have failed for a lost address start with a name", "systemctl stop kbroker kbrokerd && "
         f"sed -i s/127.0.0.2/192.0.2.1/ {NODE}/kbroker/daemon.conf && ! systemctl start kbroker && "
         f"kbroker cluster address localhost && {in_unit} && kbroker cluster status | grep localhost:9094")
    witness = f"--daemon-dir {HOME}/witness"
    lose = f"$(kbroker cluster token) --witness --address 127.0.0.1 --daemon-port 9095 {witness} && " \
        "timeout 60 sh -c 'until kbroker cluster status | " \
        "grep -e 9095.*voter -e 9095.*controller; do sleep 0.1; done' && " \
        f"kbroker cluster stop {witness} && rm -r {HOME}/witness"
    step("a rescued node stays in its units", f"{lose} && kbroker cluster rescue --yes && {in_unit} && "
         f"openssl s_client -connect 127.0.0.1:9093 -CAfile {NODE}/kbroker/tls-ca.pem -verify_return_error -brief")
    step("a stopped one starts in them", f"{lose} && systemctl stop kbroker kbrokerd && systemctl enable --runtime kbroker kbrokerd && "
         f"kbroker cluster rescue --yes && {in_unit}")
    say(not re.search("system call|cannot write", read(f"{HOME}/log")), "nothing was refused to them", read(f"{HOME}/log"))


def worker():
    unit("kbroker-work@", re.sub("@SBINDIR@|@CONFDIR@", HOME, read(f"{TOP}/tools/systemd/kbroker-work@.service")))
    write(f"{HOME}/workers/packers.conf", "TOPIC=jobs\nOPTIONS=-j 2 --timeout 10m\n"
          f"COMMAND=sh -c 'echo $KBROKER_GROUP $(cat) >{HOME}/begun; cat {HOME}/finish >{HOME}/finished'\n")
    step("kbroker-work@.service runs a job", f"mkfifo {HOME}/begun {HOME}/finish && kbroker topic create jobs && "
         f"echo one >/dev/kbroker/jobs/0 && systemctl start kbroker-work@packers && timeout 60 grep -x 'packers one' {HOME}/begun")
    step("its stop waits for the job", "systemctl stop --no-block kbroker-work@packers && "
         f"timeout 60 sh -c 'until grep \"waiting for 1 job\" {HOME}/log; do sleep 0.1; done; echo yes >{HOME}/finish' && "
         f"systemctl stop kbroker-work@packers && grep yes {HOME}/finished && ! systemctl is-failed kbroker-work@packers")
    write(f"{UNITS}/kbroker-work@packers.service.d/short.conf", "[Service]\nTimeoutStopSec=500ms\n")
    step("a job that outlasts the stop loses no attempt", "systemctl daemon-reload && echo two >/dev/kbroker/jobs/0 && "
         f"systemctl start kbroker-work@packers && timeout 60 grep -x 'packers two' {HOME}/begun && systemctl stop kbroker-work@packers && "
         "timeout 60 kbroker work jobs --group packers --count 1 printenv KBROKER_ATTEMPT | grep -x 1")


def mirror():
    if not shutil.which("kbroker-mirror"):
        return
    shutil.copy(shutil.which("kbroker-mirror"), HOME)
    unit("kbroker-mirror@", re.sub("@SBINDIR@|@CONFDIR@", HOME, read(f"{TOP}/tools/systemd/kbroker-mirror@.service")))
    far = "kbroker --netns far --broker far"
    step("kbroker-mirror@.service copies a topic and a group's offset",
         "ip netns add far && ip link add near type veth peer name eth0 netns far && ip addr add 10.98.0.2/24 dev near && "
         "ip link set near up && ip -n far addr add 10.98.0.1/24 dev eth0 && ip -n far link set eth0 up && "
         f"mkdir {HOME}/far && kbroker --netns far broker start --name far --dir {HOME}/far --listener 10.98.0.1:9092 && "
         f"{far} topic create copied && echo one >/dev/far/copied/0 && {far} group reset-offsets copiers --topic copied --to-latest && "
         "kbroker mirror --from 10.98.0.1 --name far --save && systemctl start kbroker-mirror@far && "
         "timeout 120 sh -c 'until kbroker group describe copiers | grep -P \"copied\\t0\\t1\"; do sleep 0.5; done'")
    step("it goes on after a restart of the broker", "systemctl restart kbroker && echo two >/dev/far/copied/0 && "
         "timeout 120 grep -m 1 two /dev/kbroker/copied/0 && [ $(systemctl show -P NRestarts kbroker-mirror@far) = 0 ]")
    step("it stops", "systemctl stop kbroker-mirror@far && ! systemctl is-failed kbroker-mirror@far && kbroker mirror delete far")
    inside(f"systemctl stop kbroker-mirror@far; {far} broker stop; ip link del near; ip netns del far")


def backup():
    unit("kbroker-backup", re.sub("@SBINDIR@|@CONFDIR@", HOME, read(f"{TOP}/tools/systemd/kbroker-backup.service")))
    write(f"{UNITS}/kbroker-backup.timer", read(f"{TOP}/tools/systemd/kbroker-backup.timer") + "[Unit]\nDefaultDependencies=no\n")
    settings, enable = re.search(r"::\n\n  (echo PLACE.*)\n  (.*)", read(f"{TOP}/Documentation/backup.rst")).groups()
    step("the page's lines start kbroker-backup.timer", re.sub("/etc/kbroker|/backup(?=/)", HOME, settings).replace("/kbroker ", "/place ") +
         f" && {enable} --runtime && systemctl list-timers | grep kbroker-backup.service")
    step("its service creates no place, but makes backups, and prunes them", f"! systemctl start kbroker-backup && mkdir {HOME}/place && "
         f"echo 'PRUNE=--keep 1' >>{HOME}/backup.conf && systemctl start kbroker-backup && "
         f"systemctl start kbroker-backup && kbroker log dump {HOME}/place --topic jobs --format '%s\\n' | grep -x one && "
         f"[ $(ls {HOME}/place/backups | wc -l) = 1 ] && systemctl stop kbroker-backup.timer")
    start, kept = "systemctl reset-failed kbroker-backup; systemctl start kbroker-backup", f"$(ls {HOME}/place/backups | cut -d - -f 1 | xargs)"
    step("a partial backup fails the service, which still prunes, and keeps the last whole one",
         f"kbroker topic create half --config mirror.source=restore:1 && ! ({start}) && ! ({start}) && echo {kept} | grep -x '2 4'")
    step("so does a verify that fails", f"kbroker topic delete half --now && echo VERIFY=--backup 99 >>{HOME}/backup.conf && "
         f"! ({start}) && echo {kept} | grep -x 5")
    step("the next good run succeeds", f"echo VERIFY= >>{HOME}/backup.conf && ({start}) && echo {kept} | grep -x 6")
    step("a prune that fails fails the service", f"echo PRUNE=--backup 99 >>{HOME}/backup.conf && ! ({start}) && echo {kept} | grep -x '6 7'")
    equal("the log names each step that has failed", re.findall(r"^the (\w+) has failed", read(f"{HOME}/log"), re.M),
          ["backup", "verify", "prune", "backup", "backup", "verify", "prune"])


def hardened():
    unit("app", "[Service]\nType=oneshot\nPrivateDevices=yes\nExecStart=/bin/echo from a service\n" +
         block("StandardError=inherit") + re.sub("BindPaths.*", "", block("DeviceAllow")))
    step("a service with PrivateDevices writes its output", "systemctl start app && kbroker consume logs --exit | grep 'from a service'")
    unit("reader", f"[Service]\nType=oneshot\nPrivateDevices=yes\nExecStart={HOME}/kbroker consume logs --exit\n" +
         re.sub("DeviceAllow.*", "", block("BindPaths")))
    step("without the device rule, the command names it",
         f"! systemctl start reader && grep 'device rules .* DeviceAllow=char-kbroker rw' {HOME}/log")
    unit("stays", "[Service]\nType=exec\nPrivateDevices=yes\n" + block("BindPaths") +
         f"ExecStart=/bin/sh -c 'read line <{HOME}/go; echo still there >/dev/kbroker/logs/0; exec sleep 600'\n")
    step("a service with the page's lines goes on after a restart of the broker",
         f"mkfifo {HOME}/go && systemctl start stays && systemctl restart kbroker && timeout 60 sh -c 'echo >{HOME}/go' && "
         "timeout 60 grep -m 1 'still there' /dev/kbroker/logs/0")
    step("an upgrade names it, and not the daemons", f"! kbroker upgrade --reload 2>{HOME}/said && cat {HOME}/said && "
         f"grep 'in service stays.service has the devices' {HOME}/said && [ $(grep -c 'has the devices' {HOME}/said) = 1 ] && "
         "systemctl stop stays")
    if not os.path.exists("/lib/systemd/system/logrotate.service"):
        return
    write(f"{HOME}/app.log", "from logrotate\n")
    write(f"{HOME}/rotate", block("postrotate").replace("/var/log", HOME).replace("kbroker produce", f"{HOME}/kbroker produce"))
    unit("logrotate", read("/lib/systemd/system/logrotate.service").replace("/etc/logrotate.conf", f"-f -s {HOME}/state {HOME}/rotate"))
    rotate = "systemctl daemon-reload; systemctl start logrotate; kbroker consume logs --exit | grep 'from logrotate'"
    say(not inside(rotate)[0] and os.path.exists(f"{HOME}/app.log.1"), "logrotate.service as it comes produces nothing")
    write(f"{HOME}/app.log", "from logrotate\n")
    write(f"{UNITS}/logrotate.service.d/override.conf", block("BindPaths"))
    step("with the page's lines it does", rotate)


def main():
    global init
    install()
    # The root is an overlay, which before Linux 6.10 lacks the O_TMPFILE that snapshots of the daemon need.
    with subprocess.Popen(("unshare", "--fork", "--pid", "--mount", "--cgroup", "--kill-child", "--mount-proc", "sh", "-c",
                           f"mount --mkdir -t tmpfs -o mode=755 node {NODE} && "
                           f"mount --make-rshared / && container=selftest exec {SYSTEMD} --system --unit=nothing.target --log-target=null"),
                          stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as outer:
        try:
            wait_for(lambda: os.path.exists("/run/systemd/private"), 600)
            init = int(subprocess.check_output(("pgrep", "-P", str(outer.pid))))
            # The socket exists before systemd answers, and systemctl waits only 25 seconds.
            wait_for(lambda: inside("systemctl is-active nothing.target")[0], 600)
            node()
            worker()
            backup()
            mirror()
            hardened()
            step("all stop", "systemctl stop kbroker kbrokerd kbroker-tlsd && ! systemctl is-failed kbroker kbrokerd kbroker-tlsd")
        finally:
            inside("kbroker broker stop --now")
            outer.kill()
            wait_for(lambda: not os.path.exists(f"/proc/{init}"), 600)
            # With /run/systemd/system the command would ask systemd for its daemons.
            subprocess.run(f"rm -rf /run/systemd {HOME} {NODE} {LOGS}/* {LOGS}/.[!.]*", shell=True, check=False)
            os.chown(LOGS, 0, 0)
            os.chmod(LOGS, 0o755)
    return plan()


if os.path.exists(SYSTEMD) and shutil.which("kbrokerd"):
    sys.exit(main())
skip_all("it needs systemd and kbrokerd")
