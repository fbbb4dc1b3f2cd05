#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1
# allow: failed to start in
# Not even root can create an ordinary file in the place of a device while the broker is away.
[ "${1:-}" = apart ] || exec unshare --mount "$0" apart
. "$(dirname "$0")/../lib.sh"

at=/dev/guarded
# The tmpfs of the user-mode kernel has no file attributes, so its /dev is replaced by ext4.
if [ -n "${KBROKER_SELFTEST_UML:-}" ]; then
	own=$(mktemp -d /var/lib/kbroker/dev.XXXXXX)
	cp -a /dev/{null,fd,urandom} "$own" && mount --bind "$own" /dev || bail "cannot replace /dev"
fi
forget() { chattr -R -i $at && rm -r $at; }
at_end forget
guarded() {
	check_fails "$1" "not permitted" sh -c "mkdir -p $at/t && echo lost >>$at/t/0"
}

mkdir "$T_TMP/damaged"
echo nonsense >"$T_TMP/damaged/meta.properties"
check_fails "a first start fails" "cannot start" \
	kbroker broker start --name guarded --dir "$T_TMP/damaged"
guarded "no file can be created after it"
broker_start --name guarded
check "the devices are mounted over the guard" mountpoint -q $at
broker_stop
guarded "no file can be created after a stop"
check_fails "nothing is mounted then" "not a mountpoint" mountpoint $at

forget
mkdir -p $at/t && echo stray >$at/t/0
broker_start --name guarded
broker_stop
guarded "a file that a program has left takes no more lines"

forget
if command -v systemd-tmpfiles >/dev/null; then
	sed "s,/dev/kbroker,$at," "$(dirname "$0")/../../../tools/tmpfiles.conf" |
		systemd-tmpfiles --prefix=/dev --create --boot -
	guarded "no file can be created at boot"
fi

broker_start --mount /dev/chosen
broker_stop
check "a mount point of the user's choice can be removed" rmdir /dev/chosen
done_testing
