# SPDX-License-Identifier: GPL-2.0-only
"""The rows of tests/faults/powercut/disks: file systems, and the devices below them.

$A and $B are disks with FUA, and $C is one without.
The steps are shell commands, in which $CUT counts the images that were opened.
ext4 and XFS get $MIB megabytes of their devices, since small ones keep the tests quick.
"""
from typing import NamedTuple


class Mount(NamedTuple):
    type: str
    device: str
    options: str = ""


class Layout(NamedTuple):
    make: str               # formats empty disks, and leaves them ready to be mounted
    mount: Mount
    assemble: str = ""      # does what a boot does before it mounts
    release: str = ""       # frees the disks after the file system is unmounted
    disks: int = 1
    verdict: str = "flushed its disks"     # what "kbroker selftest" says of it


def ext4(device: str, options: str = "") -> str:
    return f"mkfs.ext4 -q -F -b 4096 -N 1024 -m 0 -E lazy_itable_init=0,lazy_journal_init=1,nodiscard {options} {device} ${{MIB}}M"


def xfs(options: str = "", device: str = "$A") -> str:
    return f"mkfs.xfs --unsupported -q -f -K -d size=${{MIB}}m {options} {device}"


# Without a journal a boot checks the file system. Status 1 means that errors were corrected.
FSCK = "e2fsck -f -y $A || [ $? = 1 ]"
NO_JOURNAL = "has no journal"
BTRFS = "mkfs.btrfs -q -f -K"
BTRFS_FORGET = "btrfs device scan --forget"
# Each mirror must have all that was acknowledged, so they take turns at being the only one.
RAID_ASSEMBLE = "$MDADM --assemble --run /dev/md0 $([ $((CUT % 2)) = 0 ] && echo $A || echo $B)"
CRYPT = f"dmsetup create crypt --table \"0 1048576 crypt aes-xts-plain64 {bytes(range(64)).hex()} 0 $A 0\""
POOL = ("dmsetup create metadata --table \"0 16384 linear $B 0\"; "
        "dmsetup create pool --table \"0 1048576 thin-pool /dev/mapper/metadata $A 128 0\"")
THIN = "dmsetup create thin --table '0 1048576 thin /dev/mapper/pool 0'"

LAYOUTS = {
    "ext4": Layout(ext4("$A"), Mount("ext4", "$A")),
    "ext4-no-fua": Layout(ext4("$C"), Mount("ext4", "$C")),
    "ext4-discard": Layout(ext4("$A"), Mount("ext4", "$A", "discard")),
    "ext4-data-journal": Layout(ext4("$A"), Mount("ext4", "$A", "data=journal")),
    "ext4-external-journal": Layout("mke2fs -q -F -b 4096 -O journal_dev $B 1100; " + ext4("$A", "-J device=$B"),
                                    Mount("ext4", "$A", "journal_path=$B"), disks=2),
    "ext4-no-journal": Layout(ext4("$A", "-O ^has_journal"), Mount("ext4", "$A"), FSCK, verdict=NO_JOURNAL),
    "ext4-noload": Layout(ext4("$A"), Mount("ext4", "$A", "noload"), FSCK, verdict=NO_JOURNAL),
    "xfs": Layout(xfs(), Mount("xfs", "$A")),
    "xfs-no-fua": Layout(xfs(device="$C"), Mount("xfs", "$C")),
    "xfs-separate-log": Layout(xfs("-l logdev=$B,size=8m"), Mount("xfs", "$A", "logdev=$B"), disks=2),
    "xfs-realtime": Layout(xfs("-d rtinherit=1 -m reflink=0,rmapbt=0 -r rtdev=$B,size=${MIB}m"),
                           Mount("xfs", "$A", "rtdev=$B"), disks=2),
    "btrfs": Layout(f"{BTRFS} $A", Mount("btrfs", "$A"), release=BTRFS_FORGET),
    "btrfs-two": Layout(f"{BTRFS} -d raid0 -m raid1 $A $B", Mount("btrfs", "$A", "device=$B"),
                        release=BTRFS_FORGET, disks=2),
    "f2fs": Layout("mkfs.f2fs -q -f -t 0 $A", Mount("f2fs", "$A"), verdict="is not one that kbroker is tested on"),
    "raid1": Layout("$MDADM --create --run /dev/md0 --level=1 --raid-devices=2 --metadata=1.2 --assume-clean $A $B; " +
                    ext4("/dev/md0"), Mount("ext4", "/dev/md0"), RAID_ASSEMBLE, "$MDADM --stop /dev/md0", disks=2),
    "crypt": Layout(f"{CRYPT}; " + ext4("/dev/mapper/crypt"), Mount("ext4", "/dev/mapper/crypt"), CRYPT,
                    "dmsetup remove --retry crypt"),
    "thin": Layout(f"{POOL}; dmsetup message pool 0 'create_thin 0'; {THIN}; " + ext4("/dev/mapper/thin"),
                   Mount("ext4", "/dev/mapper/thin"), f"{POOL}; {THIN}",
                   "dmsetup remove --retry thin pool metadata", disks=2),
}
