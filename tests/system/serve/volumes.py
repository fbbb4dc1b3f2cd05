# SPDX-License-Identifier: GPL-2.0-only
"""The image's volume with the modes that Docker and Kubernetes give it, and with any user."""
import os

from serve_clients import Ledger
from serve_lib import HOME, UID, Broker, call, ends, run, sh
from tap import equal, say, skip

PRIVATE = "kbroker-private"
FS_GROUP = 3000


def volume(name, mode, group=0):
    os.mkdir(name)
    os.chown(name, 0, group)
    os.chmod(name, mode)
    return HOME / name


def container(path, user=1000, group=None):
    """Returns the arguments that run the launcher as in the image."""
    groups = f"--groups={group}" if group else "--clear-groups"
    return {"env": {"KBROKER_SERVE_VOLUME": str(path), "HOME": "/absent", "TMPDIR": "/absent"},
            "program": ("setpriv", f"--reuid={user}", f"--regid={user}", groups, "kbroker-serve")}


def apply_fs_group(path):
    """The kubelet does this at each mount."""
    sh("chgrp", "-R", FS_GROUP, path)
    sh("chmod", "-R", "ug+rwX", path)
    sh("find", path, "-type", "d", "-exec", "chmod", "g+s", "{}", "+")


def open_to_all():
    path, ledger = volume("sticky", 0o1777), Ledger()
    with Broker("-t", "t", **container(path)) as broker:
        ledger.write()
        equal("the data is in a private directory",
              (broker.data, broker.data.stat().st_mode & 0o777, os.listdir(path)),
              (path / PRIVATE, 0o700, [PRIVATE]))
        for user in (1000, 0):
            equal(f"user {user} finds the broker",
                  [call(*words.split(), **container(path, user))[0]
                   for words in ("status -q", "ready", "exec true", f"status -d {path}")], [0] * 4)
        ends("another user does not", call("status", **container(path, 1001)), 1, "as root")
    ends("nor does that one start, and is told what to do",
         call("--", "true", **container(path, 1001)), 1,
         f"(?s){PRIVATE}.*owner, user 1000.*chown -R 1001")
    equal("no second disk has appeared", os.listdir(path), [PRIVATE])
    sh("chown", "-R", 1001, path / PRIVATE)
    path.chmod(0o755)
    with Broker(**container(path, 1001)):
        ledger.check("the advice works, and the volume's mode no longer matters")
    with Broker("--data", path, **container(path, 1001)):
        ledger.check("--data with the volume finds the disk below")
    (path / "disk").touch()
    ends("two disks are refused", call("--", "true", **container(path, 1001)), 1, "both")
    (path / "disk").unlink()
    (path / PRIVATE / "disk").unlink()
    ends("so is a lost one", call("--", "true", **container(path, 1001)), 1, "disk is missing")


def older_volume():
    path, ledger = volume("older", 0o777), Ledger()
    with Broker("--data", path, "-t", "t", **container(path)):
        ledger.write()
    with Broker(**container(path)) as broker:
        equal("a disk that lies directly in the volume stays", broker.data, path)
        ledger.check("with its records")
    ends("another user gets the same advice", call("--", "true", **container(path, 1001)), 1,
         "owner, user 1000")
    (path / "disk").unlink()
    ends("its loss is reported", call("--", "true", **container(path)), 1, "disk is missing")
    say(not (path / PRIVATE).exists(), "no private directory has appeared")


def fs_group():
    for name, mode, below in (("claim", 0o2770, ""), ("empty-dir", 0o2777, PRIVATE)):
        path, ledger = volume(name, mode, FS_GROUP), Ledger()
        broker = Broker("-t", "t", **container(path, group=FS_GROUP))
        ledger.write()
        equal(f"the mode {mode:o} works with fsGroup", broker.data, path / below)
        broker.crash()
        apply_fs_group(path)
        with Broker(**container(path, 1001, FS_GROUP)):
            ledger.check("and again after a kill, as another user of the group")


def not_a_directory():
    path = volume("linked", 0o777)
    (path / PRIVATE).symlink_to(volume("target", 0o777))
    ends("a link in the place of the private directory is refused",
         call("--", "true", **container(path)), 1, "is not a directory")


def without_root():
    skip("volumes of other users", "only root can become them")


run(*((open_to_all, older_volume, fs_group, not_a_directory) if UID else (without_root,)))
