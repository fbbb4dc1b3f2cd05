# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# The packages that each purpose of tests/lib/setup.sh needs, and their installation.
# Source it after common.sh.

packages_for()
{
	case $1 in
	build-*)    echo make gcc libc6-dev libelf1 kmod pahole perl xz-utils ;;	# and headers
	tools)      echo make gcc libc6-dev pkg-config libnl-3-dev libnl-genl-3-dev libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev libmicrohttpd-dev libgnutls28-dev libpcre2-dev libseccomp-dev nettle-dev ;;
	vm-*)       echo qemu-system-x86 busybox-static e2fsprogs kmod cpio xz-utils iproute2 ;;
	uml)        echo make gcc libc6-dev flex bison bc libelf-dev libssl-dev xz-utils debian-archive-keyring ccache e2fsprogs python3 kmod ;;
	source-7.3) echo patch lz4 debian-archive-keyring "$(packages_for uml)" ;;
	conversations) echo python3-yaml iproute2 busybox-static ;;
	unit)       echo make gcc libc6-dev pkg-config libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev libpcre2-dev ;;
	instructions) echo gcc libc6-dev valgrind python3 ;;
	daemon)     echo gcc libc6-dev libuv1-dev liblz4-dev libgnutls28-dev libseccomp-dev nettle-dev debian-archive-keyring ;;
	install)    echo make gcc libc6-dev kmod python3-docutils
		    # whoever runs a kernel of another origin has its headers from there
		    [ -e "/lib/modules/$(uname -r)/build" ] || [ -z "$(apt-cache search --names-only "^linux-headers-$(uname -r)\$")" ] ||
			    echo "linux-headers-$(uname -r)" ;;
	debootstrap) echo debootstrap debian-archive-keyring util-linux ;;
	deb)        echo build-essential debhelper dh-dkms dpkg-dev lintian python3-docutils ;;
	fuzz)       echo clang libclang-rt-14-dev llvm make libc6-dev pkg-config libzstd-dev liblz4-dev zlib1g-dev libpcre2-dev
		    echo libuv1-dev libgnutls28-dev ;;
	checks)     echo sparse perl shellcheck flake8 mypy python3-typeshed python3 python3-yaml python3-jsonschema xz-utils ;;
	selftests)  echo dmsetup python3 python3-prometheus-client logrotate util-linux strace xfsprogs btrfs-progs ;;
	docs)       echo python3-sphinx python3-docutils man-db ;;
	nats)       echo debian-archive-keyring util-linux ;;
	bench-counts) echo redis-server redis-tools nats-server gcc libc6-dev python3 python3-confluent-kafka ;;
	coverage)   echo lcov ;;
	model)      echo spin gcc libc6-dev ;;
	litmus)     echo debian-archive-keyring xz-utils ;;
	kcat)       echo kcat ;;
	interop)    echo kcat python3-kafka python3-lz4 python3-snappy python3-zstandard python3-confluent-kafka ;;
	kafkajs)    # keep a Node.js that was installed another way
		    command -v node >/dev/null || echo nodejs
		    command -v npm >/dev/null || echo npm ;;
	web)        command -v chromium >/dev/null || echo chromium
		    echo curl poppler-utils
		    command -v node >/dev/null || echo nodejs
		    command -v npm >/dev/null || echo npm ;;
	kafka)      # whoever has Java and Maven from elsewhere keeps them
		    command -v javac >/dev/null || echo default-jdk-headless
		    command -v mvn >/dev/null || echo maven ;;
	apps)       packages_for kafka
		    [ -n "$(ls /usr/lib/postgresql/*/bin/initdb 2>/dev/null)" ] || echo postgresql
		    echo python3-confluent-kafka python3-pip ;;
	librdkafka) echo make g++ python3 libssl-dev zlib1g-dev libzstd-dev liblz4-dev rapidjson-dev
		    command -v npm >/dev/null || echo npm ;;
	*)          return 1 ;;
	esac
}

as_root()
{
	if [ "$(id -u)" = 0 ]; then
		"$@"
	elif command -v sudo >/dev/null; then
		sudo "$@"
	else
		kb_die "packages are missing and only root can install them: $*"
	fi
}

installed() { [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>/dev/null)" = installed ]; }

apt_log=$KB_CACHE/setup.log
failed() { tail -15 "$apt_log" >&2; kb_die "failed: $* (all of it: $apt_log)"; }
quietly() { "$@" >>"$apt_log" 2>&1 </dev/null || failed "$@"; }

# apt_get ARGUMENT...: as root, without questions. DPkg::Lock::Timeout waits for
# dpkg's lock only; for those of the lists and the archives apt itself gives up at
# once, and somebody's timer may hold them for a minute.
apt_get()
{
	local tries

	for ((tries = 0; tries < 60; tries++)); do
		if as_root env DEBIAN_FRONTEND=noninteractive LC_ALL=C apt-get -q -y -o DPkg::Lock::Timeout=600 \
			-o Acquire::Retries=3 -o Dpkg::Use-Pty=0 "$@" >"$apt_log.last" 2>&1 </dev/null; then
			cat "$apt_log.last" >>"$apt_log"
			return 0
		fi
		cat "$apt_log.last" >>"$apt_log"
		grep -qE 'Could not get lock|Unable to (lock|acquire)' "$apt_log.last" || return 1
		[ "$tries" != 0 ] || kb_say "setup: waiting for another apt to end"
		sleep 10
	done
	return 1
}

apt_updated=
apt_update()
{
	[ -z "$apt_updated" ] || return 0
	kb_say "setup: reading the package lists"
	# One broken third-party source must not stop what Debian's own provide.
	apt_get update || kb_say "setup: not all package lists could be read"
	apt_updated=1
}

install_missing()
{
	local p missing=()

	for p; do
		installed "$p" || missing+=("$p")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	apt_update
	kb_say "setup: installing ${missing[*]}"
	apt_get install --no-install-recommends "${missing[@]}" || failed "installing ${missing[*]}"
}
