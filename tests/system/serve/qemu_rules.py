# SPDX-License-Identifier: GPL-2.0-only
"""How the launcher chooses and confines QEMU. qemu_mock.c takes its place, so nothing boots."""
import errno
import re
from pathlib import Path

from serve_filter import LANDLOCK_CREATE_RULESET, has_landlock, take_away
from serve_lib import WORK, call, directory, ends, run, sh, write
from tap import diag, equal, say


def start(*words, accel="tcg", guest="guest"):
    return call("--data", "data", *words,
                env={"KBROKER_SERVE_GUEST": guest, "KBROKER_ACCEL": accel})


def can(*words, **more):
    start(*words, **more)
    return re.findall(r"(?m)^can (\w+)", Path("data/kernel.log").read_text())


def prepare():
    sh("gcc", "-o", WORK / "bin/qemu-system-x86_64", Path(__file__).with_name("qemu_mock.c"))
    for name in ("guest", "private", "common", "dev"):
        directory(name)
    for name in ("guest/linux-x86_64", "guest/root.img", "private/file", "dev/null"):
        write(name, "")
    # This /dev has no kvm until the test puts a plain file there.
    sh("mount", "--bind", "/dev/null", "dev/null")
    sh("mount", "--rbind", "dev", "/dev")


def refusals():
    ends("a directory without a guest is named", start(guest="private"), 1, "missing in private")
    ends("an unknown accelerator is refused", start(accel="hvf"), 2, "kvm or tcg")
    ends("KVM can be required", start(accel=" KVM "), 1, "cannot use /dev/kvm: No such file")
    ends("the shares have a limit", start(*["--share", "common"] * 25), 2, "at most 24")


def accelerator():
    said = start(accel="")[2]
    say("can finish" in said and "KVM" not in said, "without /dev/kvm, it emulates at once", said)
    write("dev/kvm", "")
    for how, words in (("exited", ()), ("did not respond", ("--memory", "200M"))):
        ends(f"emulation takes over if QEMU with KVM {how}", start(*words, accel=""), 1,
             f"(?s)does not boot with KVM.*{how}.*can finish")
    equal("it does not if KVM is required", can(accel="kvm"), [])
    ends("a halted guest ends the broker", start("--memory", "300M"), 1, "KVM has failed")


def confinement():
    equal("after the boot, QEMU gets no file, socket or process", can(), ["finish"])
    equal("--host-files lets it read", can("--host-files"), ["read", "finish"])
    if has_landlock():
        equal("--share lets it write only there", can("--share", "common"), ["share", "finish"])
    else:
        ends("--share warns", start("--share", "common"), 1, "no Landlock")


def lose_landlock():
    diag("From here on the host has no Landlock.")
    take_away(LANDLOCK_CREATE_RULESET, errno.ENOSYS)


run(prepare, refusals, accelerator, confinement, lose_landlock, confinement)
