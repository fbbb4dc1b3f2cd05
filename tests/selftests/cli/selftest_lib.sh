# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by the tests of "kbroker selftest".

# traces DIR: all that a test in DIR could leave behind
traces()
{
	kbroker broker list --all | cut -f 1
	grep -slE '^[0-9]+ \(kbrokerd?(-opener)?\) [^Z]' /proc/[0-9]*/stat
	cut -d ' ' -f 2 /proc/self/mounts
	cut -d : -f 1 /proc/net/dev
	find /dev /run/kbroker /run/netns /var/lib/kbrokerd "$1" -maxdepth 1 \( -name '*selftest*' -o -name 'devices?' \) 2>/dev/null
}

# The user-mode kernel complains once when a ring of Linux AIO is freed, which each daemon has. That is
# to happen before the command watches.
[ -z "${KBROKER_SELFTEST_UML:-}" ] ||
	python3 -c 'import ctypes; ctypes.CDLL(None).syscall(206, 1, ctypes.byref(ctypes.c_ulong()))'
