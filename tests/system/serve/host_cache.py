# SPDX-License-Identifier: GPL-2.0-only
"""Records go from the host's cache to the socket, and a late reader gets them as they were.

With --kasan, the kernel has two processors, KASAN and lockdep.
"""
import contextlib
import os
import random
import struct
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from device_lib import batch
from serve_clients import connect
from serve_kasan import KERNEL_OPTIONS, check_kernel, choose_kernel
from serve_lib import HOME, MIB, PATIENCE, Broker, run, sh
from serve_network import has_news, reset
from tap import say, skip
from waits import comes_true, wait_for

DISK = "/var/lib/kbroker"
SIZES = {900: 400, 16000: 40, 600000: 2}
BATCHES = {size: batch([random.Random(size).randbytes(size)]) for size in SIZES}
FORGET = "sync; echo 1 >/proc/sys/vm/drop_caches"


def set_buffers(size):
    for name in ("tcp_rmem", "tcp_wmem"):
        Path("/proc/sys/net/ipv4", name).write_text(f"4096 {size} {size}")


def segment(topic):
    return f"{DISK}/node1/{topic}-0/{0:020}.log"


def fill(broker, topic):
    """Writes batches of all sizes, and returns the bytes of the segment."""
    broker.sh(f"kbroker topic create {topic}")
    batches = [BATCHES[size] for size, count in SIZES.items() for _ in range(count)]
    with contextlib.closing(connect()) as client:
        for each in batches:
            client.send_produce({topic: {0: each}})
        for _ in batches:
            if error := client.receive_produce()[topic, 0][0]:
                raise RuntimeError(f"Produce has failed with error {error}")
    broker.sh(FORGET)
    return b"".join(struct.pack(">q", offset) + each[8:12] + bytes(4) + each[16:]
                    for offset, each in enumerate(batches))


def fetching(topic):
    client = connect()
    client.send_fetch({topic: {0: 0}})
    return client


def records(client, topic):
    with contextlib.closing(client):
        return client.receive_fetch()[2][topic, 0][2]


def sends(broker):
    def bypasses_cache():
        """The host can evict pages at any time. They are back after a read from inside."""
        broker.sh(FORGET)
        return (records(fetching("t"), "t") == wanted and
                int(broker.sh(f"fincore -nbo RES {segment('t')}")) < len(wanted) / 8)

    wanted = fill(broker, "t")
    say(records(fetching("t"), "t") == wanted, "batches of all sizes arrive")
    if sh("findmnt", "-no", "FSTYPE", "-T", HOME).split()[-1] in ("ext4", "xfs"):
        say(comes_true(bypasses_cache), "they do not pass the broker's cache")
    else:
        skip("the broker's cache", "this file system may not read without waiting")
    broker.sh(FORGET)
    with open(broker.data / "disk", "rb") as disk:
        os.fsync(disk.fileno())
        os.posix_fadvise(disk.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    say(records(fetching("t"), "t") == wanted, "records that the host has evicted arrive, too")
    for size, number in (900, 300), (16000, 20):
        topic = f"damaged-{size}"
        wanted = fill(broker, topic)
        at = wanted.index(BATCHES[size][16:]) - 16 + number * len(BATCHES[size])
        broker.sh(f"printf X | dd of={segment(topic)} bs=1 seek={at} conv=notrunc; {FORGET}")
        say(records(fetching(topic), topic) == wanted[:at],
            f"an answer ends before a damaged header among batches of {size} bytes")


def reuse(broker, topic):
    """Deletes a topic, and writes to each free block of the disk."""
    broker.sh(f"mount -o remount,nodiscard {DISK}; kbroker topic delete --now {topic}")
    wait_for(lambda: not broker.sh(f"find {DISK} -path '*/{topic}-0*'"), PATIENCE)
    broker.sh(f"kbroker broker stop; sync; yes | cat >{DISK}/filler || sync; rm {DISK}/filler")


def misbehaving(broker):
    def leave(number):
        client = fetching("t")
        client.exactly(number * 40000)
        if number % 2:
            reset(client.socket)
        client.close()

    set_buffers(65536)
    wanted = records(fetching("t"), "t")
    broker.sh(FORGET)
    stalled = [fetching("t") for _ in range(4)]
    wait_for(lambda: all(map(has_news, stalled)), PATIENCE)
    say(records(fetching("t"), "t") == wanted, "stalled clients do not block another one")
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(leave, range(40)))
    say(records(stalled.pop(), "t") == wanted, "one that reads again gets its whole answer")
    reset(stalled.pop().socket)
    stalled.pop().close()
    say(comes_true(lambda: broker.sh("cat /proc/hostsock").count("\n") == 2, PATIENCE),
        "clients that leave at any point leave nothing behind")
    broker.sh("kbroker broker restart")
    say(comes_true(lambda: broker.sh("cat /proc/hostsock").count("\n") == 1, PATIENCE),
        "a restart drops one that never reads")


def late_reader(broker):
    """The client's socket has the whole answer before the topic is deleted."""
    set_buffers(16 * MIB)
    wanted, client = fill(broker, "old"), fetching("old")
    port = client.socket.getsockname()[1]
    wait_for(lambda: int(sh("ss", "-Htn", "sport", port).split()[1]) > len(wanted), PATIENCE)
    reuse(broker, "old")
    say(records(client, "old") == wanted,
        "a late reader gets a deleted topic, although its blocks were reused")


def one_broker():
    with Broker("--disk-size", "256M", "--no-web", *KERNEL_OPTIONS) as broker:
        check_kernel(broker)
        sends(broker)
        misbehaving(broker)
        late_reader(broker)


run(choose_kernel, one_broker)
