#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
#
# Hibernation and a broker exclude each other, and suspend to RAM works. With pm_test the kernel
# goes only as far as freezing the processes.
. "$(dirname "$0")/../lib.sh"

[ -e /dev/snapshot ] && [ -e /sys/power/pm_test ] || skip_all "this kernel cannot test hibernation"
echo freezer >/sys/power/pm_test
at_end "echo none >/sys/power/pm_test"
for delay in /sys/module/{suspend,hibernate}/parameters/pm_test_delay; do
	[ ! -e "$delay" ] || echo 0 >"$delay"
done
enter() { echo "$1" >/sys/power/state; }
to_save() { : </dev/snapshot; }
to_restore() { : >/dev/snapshot; }

broker_start
topic_create t --partitions 1
check_fails "hibernation is refused while a broker runs" "busy" enter disk
check "the kernel says what to do" bash -c "dmesg | grep 'kbroker: kbroker: cannot hibernate.*kbroker broker stop'"
mode=$(sed 's/.*\[\(.*\)\].*/\1/' /sys/power/disk)
echo suspend >/sys/power/disk
check_fails "so is hybrid sleep" "busy" enter disk
echo "$mode" >/sys/power/disk
check_fails "and saving an image through /dev/snapshot" "busy" to_save
check_fails "and restoring one" "busy" to_restore
check "suspend to RAM works" enter mem
echo awake >/dev/kbroker/t/0
check_equal "and the broker afterwards" "$(timeout 60 head -n 1 /dev/kbroker/t/0)" awake

for what in saved restored; do
	broker_stop
	if [ $what = saved ]; then exec 3</dev/snapshot; else exec 3>/dev/snapshot; fi
	check_fails "no broker starts while an image is $what" "hibernating" kbroker broker start --dir "$T_DIR"
	exec 3>&-
	check "but afterwards" kbroker broker start --dir "$T_DIR"
done
broker_stop
check "without a broker the machine can hibernate" to_save

# These are SNAPSHOT_FREEZE, SNAPSHOT_CREATE_IMAGE and SNAPSHOT_UNFREEZE.
make_image()
{
	python3 -c 'from fcntl import ioctl
ioctl(3, 0x3301)
try:
    ioctl(3, 0x40043311, bytes(4))
finally:
    ioctl(3, 0x3302)'
}

echo devices >/sys/power/pm_test
comes_true 60 rmmod kbroker || bail "the module stays"
exec 3</dev/snapshot
modprobe kbroker 3<&-
kbroker broker start --dir "$T_DIR" >/dev/null 3<&-
check_fails "a program that was there before the module gets no image" "busy" make_image
exec 3<&-
check "and the broker goes on" bash -c "echo on >/dev/kbroker/t/0"
done_testing
