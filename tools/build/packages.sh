# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# The packages that each purpose of tools/build/setup.sh needs, and their installation.
# Source it after common.sh. Packages have Debian's names; "A|B" is the first one that the release has.
# With apt they are installed. Without it, packages.table says how to find them and what they are called.

packages_for()
{
	case $1 in
	build-native) packages_for build-
		    # With apt, headers are unpacked into the cache.
		    kb_has_apt || kb_installed_kernel >/dev/null || running_headers ;;
	build-*)    echo make gcc libc6-dev 'libelf1t64|libelf1' kmod pahole perl xz-utils ;;	# and headers
	tools)      echo make gcc libc6-dev 'pkgconf|pkg-config' libnl-3-dev libnl-genl-3-dev libzstd-dev liblz4-dev zlib1g-dev
		    # Any flavour has the headers, but the librdkafka-dev of Debian 13 insists on the first.
		    echo 'libcurl4-openssl-dev|libcurl4-gnutls-dev' libexpat1-dev libjose-dev
		    echo g++ libprotobuf-dev libprotoc-dev
		    echo libjansson-dev libmicrohttpd-dev libpcre2-dev librdkafka-dev "$(packages_for daemon)" ;;
	vm-*)       echo busybox-static e2fsprogs kmod cpio xz-utils zstd iproute2
		    if [ "$(kb_host_arch)" = arm64 ]; then echo qemu-system-arm; else echo qemu-system-x86; fi ;;
	uml)        echo make gcc libc6-dev flex bison bc libelf-dev libssl-dev xz-utils
		    echo debian-archive-keyring ccache e2fsprogs kmod procps
		    echo busybox-static iproute2 patch ;;
	source-7.3) echo lz4 debian-archive-keyring "$(packages_for uml)" ;;
	launcher)   echo libslirp-dev patchelf binutils python3-docutils
		    echo 'libsodium23|libsodium26' ;;
	launcher-arm64) echo qemu-system-arm
		    [ "$(kb_host_arch)" = arm64 ] || echo gcc-aarch64-linux-gnu ;;	# for the kernel
	serve-packages) echo dpkg-dev ca-certificates jq netcat-openbsd ;;
	offline)    packages_for source-7.3; packages_for tools; packages_for libraft-build
		    [ "$(kb_host_arch)" != arm64 ] || packages_for launcher-arm64
		    packages_for launcher; packages_for serve-packages ;;
	conversations) echo iproute2 busybox-static ;;
	unit)       echo make gcc libc6-dev 'pkgconf|pkg-config' libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev libpcre2-dev ;;
	foreign)    echo qemu-user xz-utils ;;
	instructions) echo gcc libc6-dev valgrind ;;
	daemon)     echo gcc libc6-dev libuv1-dev liblz4-dev libgnutls28-dev libseccomp-dev nettle-dev libgmp-dev debian-archive-keyring ;;
	libraft-build) echo make autoconf automake libtool 'pkgconf|pkg-config' xz-utils
		    packages_for daemon ;;
	install)    echo kmod python3-docutils "$(packages_for tools)"
		    # Without apt they are named when the module is built: it may be meant for another kernel.
		    ! kb_has_apt || running_headers ;;
	debootstrap) echo debootstrap debian-archive-keyring util-linux ;;
	deb)        echo build-essential debhelper dh-dkms dpkg-dev lintian python3-docutils
		    echo python3-sphinx python3-yaml ;;
	fuzz)       echo clang-22 libclang-rt-22-dev llvm-22 make libc6-dev 'pkgconf|pkg-config'
		    echo libzstd-dev liblz4-dev zlib1g-dev libpcre2-dev
		    echo libuv1-dev libgnutls28-dev libsnappy-dev libjansson-dev nettle-dev
		    echo libexpat1-dev libjose-dev g++ libprotobuf-dev libprotoc-dev ;;
	checks)     echo sparse perl shellcheck xz-utils patch ;;
	selftests)  echo dmsetup jq libsodium23 logrotate procps util-linux strace
		    echo xfsprogs btrfs-progs ;;
	disks)      echo dmsetup util-linux util-linux-extra xfsprogs btrfs-progs f2fs-tools
		    # With apt, mdadm is unpacked into the cache.
		    kb_has_apt || echo mdadm ;;
	docs)       echo python3-docutils man-db ;;
	editor)     echo jq ;;
	nats)       echo util-linux ;;
	bench-counts) echo redis-server redis-tools gcc libc6-dev ;;
	containers) echo busybox-static ;;
	kubernetes) echo busybox-static e2fsprogs iproute2 mount openssl procps util-linux
		    echo xfsprogs ;;
	coverage)   echo lcov ;;
	model)      echo spin gcc libc6-dev ;;
	litmus)     echo debian-archive-keyring xz-utils ;;
	s3)         echo openssl ;;	# and rclone
	s3-servers) echo curl iproute2 util-linux ;;
	python)     echo gcc libc6-dev ;;	# for lz4
	kcat|interop) echo kcat ;;
	web)        command -v chromium >/dev/null || echo chromium
		    echo curl fonts-nanum poppler-utils ;;
	kafka-peer) echo openssl ;;
	schemas|schema-clients) echo libprotobuf-dev protobuf-compiler ;;
	keycloak)   echo curl openssl ;;
	apps)       [ -n "$(ls /usr/lib/postgresql/*/bin/initdb 2>/dev/null)" ] ||
			echo postgresql ;;
	librdkafka) echo make g++ libssl-dev zlib1g-dev libzstd-dev liblz4-dev rapidjson-dev ;;
	node)       ;;	# Debian's is too old.
	# These need only what Maven, npm or micromamba fetches.
	new-librdkafka) ;;
	avro|helm|kafkajs|kafka|mirrormaker|kafka-upstream|testcontainers|fault-clients) ;;
	*)          return 1 ;;
	esac
}

# The headers of the running kernel, if they are missing and can be had. In a container that kernel is not
# installed, and its headers would bring it.
running_headers()
{
	local kver

	kver=$(uname -r)
	[ -d "/lib/modules/$kver" ] && kb_recent "$kver" && ! kb_has_headers "$kver" || return 0
	! kb_has_apt || [ -n "$(apt-cache madison "linux-headers-$kver")" ] || apt_update
	kb_has_apt && [ -z "$(apt-cache madison "linux-headers-$kver")" ] || echo "linux-headers-$kver"
}

# required PACKAGE: more than a test needs it
required()
{
	local purpose

	for purpose in install deb build- vm-; do
		[[ " $(packages_for "$purpose" | xargs) " != *" $1 "* ]] || return 0
	done
	return 1
}

package_manager()
{
	local name

	for name in dnf pacman zypper; do
		! command -v "$name" >/dev/null || { echo "$name"; return 0; }
	done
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

installed()
{
	local name

	for name in ${1//|/ }; do
		[[ $'\n'$(dpkg-query -W -f '${db:Status-Status}\n' "$name" 2>/dev/null) != *$'\ninstalled'* ]] || return 0
	done
	return 1
}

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

# installable PACKAGE...: apt can install them, and would add no kernel to the machine for that
installable()
{
	local plan

	plan=$(LC_ALL=C apt-get -s --no-install-recommends install "$@" 2>>"$apt_log") || return 1
	# an upgrade has the old version in brackets instead
	! grep -E '^Inst linux-(image|binary)-[^ ]* \(' <<<"$plan" >>"$apt_log"
}

# choose A|B: the first one that is installable
choose()
{
	local name

	for name in ${1//|/ }; do
		! installable "$name" || { echo "$name"; return 0; }
	done
	return 1
}

apt_install()
{
	local p name missing=() names=()

	for p; do
		installed "$p" || missing+=("$p")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	apt_update
	for p in "${missing[@]}"; do
		[[ $p != *'|'* ]] || ! name=$(choose "$p") || p=$name
		names+=("${p%%|*}")
	done
	# apt refuses all of them because of one.
	if ! installable "${names[@]}"; then
		names=()
		for p in "${missing[@]}"; do
			if name=$(choose "$p"); then
				names+=("$name")
			elif required "$p"; then
				failed "apt cannot install ${p//|/ or }, or only together with a kernel"
			else
				kb_say "setup: apt cannot install ${p//|/ or }; tests that need it will be skipped or fail"
			fi
		done
	fi
	[ ${#names[@]} -gt 0 ] || return 0
	kb_say "setup: installing ${names[*]}"
	apt_get install --no-install-recommends "${names[@]}" || failed "installing ${names[*]}"
}

# present KIND:NAME: the second column of packages.table
present()
{
	local name=${1#*:} PATH=$PATH:/usr/sbin:/sbin file

	case ${1%%:*} in
	command) command -v "$name" ;;
	library) pkg-config --exists "$name" ;;
	header) gcc -E -include "$name" -x c /dev/null ;;
	static)
		for file in $(type -ap "$name"{-static,.static,}); do
			ldd "$file" || return 0
		done
		return 1
		;;
	esac >/dev/null 2>&1
}

# name_missing PACKAGE...: ends the script with the command that installs those which are missing
name_missing()
{
	local manager p row proof dnf pacman zypper name command names=() unknown=()

	manager=$(package_manager)
	for p; do
		[[ $p != linux-headers-* ]] || { names+=("$(kb_headers_package "${p#linux-headers-}")"); continue; }
		row=$(grep "^${p%%|*}[[:space:]]" "$KB_TOP/tools/build/packages.table") || { unknown+=("${p%%|*}"); continue; }
		read -r _ proof dnf pacman zypper <<<"$row"
		! present "$proof" || continue
		if [ -n "$manager" ]; then name=${!manager}; else name="${proof#*:} (${proof%%:*})"; fi
		[[ " ${names[*]} " = *" $name "* ]] || names+=("$name")
	done
	[ ${#unknown[@]} = 0 ] || kb_say "setup: tests may also need what Debian calls ${unknown[*]}"
	[ ${#names[@]} -gt 0 ] || return 0
	case $manager in
	pacman) command="pacman -S --needed" ;;
	?*) command="$manager install" ;;
	*) kb_die "install these, then run this again: ${names[*]}" ;;
	esac
	kb_die "packages are missing. Install them as root, then run this again:"$'\n'"  $command ${names[*]}"
}

install_missing()
{
	if kb_has_apt; then apt_install "$@"; else name_missing "$@"; fi
}
