# SPDX-License-Identifier: GPL-2.0-only
"""Records move to a loaded module and back, by backup and restore."""
from serve_clients import kcat
from serve_lib import BUILD, TOP, UID, Broker, call, directory, ends, run, sh
from tap import equal

IN_THE_MODULE = """PATH=$1:$PATH
insmod "$KBROKER_MODULES/kbroker.ko"
kbroker broker start --dir /var/lib/kbroker
kbroker restore "$2/there"
kbroker topic create copy
sort /dev/kbroker/t/all.now >/dev/kbroker/copy/0
kbroker backup "$2/back"
kbroker broker stop
"""


def records():
    return sorted(kcat("-Ceqt", "t", "-f", r"%p %o %T %k %h %s\n").splitlines())


def there_and_back():
    place, values = directory("backups"), [f"{number:03}" for number in range(300)]
    with Broker("--topic", "t:3") as broker:
        kcat("-Pt", "t", "-K:", "-H", "from=host", "-z", "zstd",
             given="".join(f"key{value}:{value}\n" for value in values))
        wanted = records()
        broker.sh("echo kept >/var/lib/kbroker-backup/mark")
        for path in "/tmp/new", "/tmp", "relative", "/run/new/", "/dev/new":
            ends(f"a backup to {path}, which is in memory, is refused",
                 broker.exec("kbroker", "backup", path), 1, "(?s)in the memory.*--share")
    ends("the notes of backups outlast a restart",
         call("--", "kbroker-serve", "exec", "grep", "kept", "/var/lib/kbroker-backup/mark"), 0, "")
    ends("the manual's command makes a backup",
         call("--share", place, "--", "kbroker-serve", "exec", "kbroker", "backup", "there",
              cwd=place), 0, "")
    sh(TOP / "tools/vm/uml/run", "--disk", 256, "--share", place, "--",
       "bash", "-ec", IN_THE_MODULE, "-", BUILD / "tools", place)
    sh("chown", "-R", UID, place)
    with Broker("--data", "new", "--share", place) as broker:
        broker.sh(f"kbroker restore {place}/back")
        equal("a loaded module has read all values", kcat("-Ceqt", "copy").split(), values)
        equal("the records are back, with offsets, times, keys and headers", records(), wanted)
        (place / "link").symlink_to("/tmp")
        ends("a link from a shared directory into memory is refused",
             broker.exec("kbroker", "backup", f"{place}/link/new"), 1, "in the memory")


run(there_and_back)
