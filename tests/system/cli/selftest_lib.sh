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

# Goes before a command that starts daemons. The user-mode kernel may complain when the ring of Linux AIO of one is
# freed while it exits, so the command must not see that kernel's log. tests/run reads it instead.
unwatched=()
[ -z "${KBROKER_SELFTEST_UML:-}" ] || unwatched=(unshare -m sh -c 'mount --bind /dev/null /dev/kmsg && exec "$@"' sh)
