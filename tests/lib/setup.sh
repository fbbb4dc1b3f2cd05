#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
#
# tests/lib/setup.sh PURPOSE...: install what a purpose needs and the machine
# lacks, with apt and without questions, and say what is done. Purposes:
#
#	build-6.1, build-6.12	compile the module for that stock kernel
#	tools		compile the command and the library
#	vm-6.1, vm-6.12		boot that stock kernel in a virtual machine
#	build-7.3, vm-7.3	the same for the kernel of Debian 13's backports, which an older
#			release builds modules for in a Debian 13 in the cache
#	uml		build and run the user-mode kernel
#	source-7.3	build kernels from the source in Debian 13's backports
#	races, fuzz-kernel	what "make check-races" and "make fuzz-kernel" need
#	daemon		compile kbrokerd, and libraft for it
#	install		build the module for this machine's own kernels, and manual pages
#	deb, debootstrap	build Debian packages; install them in a fresh Debian
#	unit, fuzz	compile the codec in user space; with clang and libFuzzer
#	instructions	count those of the main paths
#	checks		static checks
#	kafka		run classes of Apache Kafka
#	apps		run programs beside Kafka, such as Kafka Connect
#	web		click through the page of "kbroker web" in a browser
#	docs, coverage, model, litmus, conversations, selftests, interop, kafkajs, librdkafka
#	demo, selftest, bench, bench-counts	what these targets of make need, for one kernel
#	check, release	what "make check" and "make check-release" need
#	all		everything
#
# Kernel images, and headers that depend on one, are unpacked into the cache rather
# than installed: a test must not add a boot entry. The machine's apt sources are
# never touched.
set -euo pipefail
. "$(dirname "$0")/common.sh"
. "$KB_TOP/tests/lib/packages.sh"

expand()
{
	local kernel=${KBROKER_KERNEL:-6.1}

	case $1 in
	deb)   echo tools daemon deb ;;
	demo)  echo "build-$kernel tools vm-$kernel" ;;
	selftest) echo "build-$kernel tools vm-$kernel selftests" ;;
	bench) echo "build-$kernel tools daemon vm-$kernel source-7.3 kafka nats" ;;
	bench-counts) echo "build-$kernel tools vm-$kernel uml bench-counts" ;;
	races) echo source-7.3 tools daemon vm-6.12 selftests interop ;;
	fuzz-kernel) echo source-7.3 tools fuzz conversations ;;
	check) echo build-6.1 build-6.12 tools vm-6.1 vm-6.12 uml unit instructions daemon checks litmus selftests docs interop ;;
	release) echo "$(expand check) build-7.3 vm-7.3 source-7.3 debootstrap fuzz kafkajs kafka model" ;;
	all)   echo "$(expand release) apps librdkafka bench-counts nats web" ;;
	*)     echo "$1" ;;
	esac
}

# The package with headers of a stock kernel, unless there are some.
headers_of()
{
	local series=$1 package=linux-headers-amd64

	! kb_kver "$series" >/dev/null || return 0
	# A security update comes in two steps: until the new kernel is signed this package
	# asks for headers that have been replaced.
	if [ "$series" != 6.1 ] || ! apt-get -s install "$package" >/dev/null 2>&1; then
		package=$(apt-cache search --names-only "^linux-headers-${series/./\\.}\\.[^-]*(-[0-9]+)?-amd64\$" |
			  cut -d ' ' -f 1 | sort -V | tail -n 1)
	fi
	[ -n "$package" ] || kb_die "there is no package with headers of Linux $series"
	echo "$package"
}

# backports RELEASE [SUITE]: from now on the functions below read that release's backports, or SUITE, with
# an apt that has sources, lists and archives of its own.
apt_options=()
backports()
{
	local own=$KB_CACHE/apt/$1 mirror

	# shellcheck disable=SC2016 # apt's own variable
	mirror=$(apt-get indextargets --format '$(REPO_URI)' "Codename: bookworm" "Origin: Debian" 2>/dev/null | head -n 1)
	mkdir -p "$own/lists/partial" "$own/archives/partial"
	echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]" \
		"${mirror:-http://deb.debian.org/debian/} ${2:-$1-backports} main" >"$own/sources.list"
	apt_options=(-o Dir::Etc::SourceList="$own/sources.list" -o Dir::Etc::SourceParts=/dev/null
		     -o Dir::State::Lists="$own/lists" -o Dir::Cache="$own" -o Dir::Cache::Archives="$own/archives")
	quietly apt-get "${apt_options[@]}" -q -o Acquire::Retries=3 -o APT::Sandbox::User=root update
}

# unpack DIR PACKAGE...: download packages and unpack them into DIR.new
unpack()
{
	local dir=$1.new deb
	shift

	rm -rf "$dir"
	mkdir -p "$dir/deb"
	(cd "$dir/deb" && quietly apt-get "${apt_options[@]}" -q -o Acquire::Retries=3 -o APT::Sandbox::User=root download "$@")
	for deb in "$dir"/deb/*.deb; do
		quietly dpkg-deb -x "$deb" "$dir"
	done
	rm -rf "$dir/deb"
}

# needs_image PACKAGE: since 6.12 the headers depend on the kernel's image
needs_image() { apt-cache depends "$1" | grep -q 'Depends: <*linux-image-'; }

fetch_headers()
{
	local package=$1 kver=${1#linux-headers-} dir packages

	dir=$KB_CACHE/headers/$kver
	kb_say "setup: unpacking $package into the cache"
	mapfile -t packages < <(apt-cache "${apt_options[@]}" depends "$package" | sed -nE 's/.*Depends: (linux-(headers|kbuild)-.*)/\1/p')
	unpack "$dir" "$package" "${packages[@]}"
	# its Makefile names the other package's by the path it would be installed at
	sed -i "s|/usr/src/|$dir/usr/src/|" "$dir.new/usr/src/$package/Makefile"
	rm -rf "$dir"
	mv "$dir.new" "$dir"
}

# The image of the kernel whose headers the module is built for.
fetch_kernel()
{
	local series=$1 kver dir package

	kver=$(kb_kver "$series") || kb_die "no headers of Linux $series"
	kb_kernel_root "$kver" >/dev/null && return 0
	apt_update
	package=linux-image-$kver
	[ -n "$(apt-cache madison "$package" 2>/dev/null)" ] || package+=-unsigned
	kb_say "setup: unpacking $package into the cache"
	dir=$KB_CACHE/kernel/$kver
	unpack "$dir" "$package"
	if [ ! -d "$dir.new/usr/lib/modules" ]; then
		mkdir -p "$dir.new/usr"
		mv "$dir.new/lib" "$dir.new/usr/lib"
	fi
	ln -sfn usr/lib "$dir.new/lib"
	quietly /sbin/depmod -b "$dir.new" "$kver"
	rm -rf "$dir"
	mv "$dir.new" "$dir"
}

# Linux 7.3 comes in other packages: its image is beside its modules.
fetch_newest()
{
	local package kver dir

	! { kver=$(kb_kver 7.3) && kb_kernel_root "$kver" >/dev/null; } || return 0
	backports trixie
	package=$(apt-cache "${apt_options[@]}" search --names-only '^linux-headers-7\.3\.[^-]*-amd64$' | cut -d ' ' -f 1 | sort -V | tail -n 1)
	[ -n "$package" ] || kb_die "there is no package with headers of Linux 7.3"
	kver=${package#linux-headers-}
	dir=$KB_CACHE/kernel/$kver
	kb_say "setup: unpacking Linux $kver into the cache"
	unpack "$dir" "linux-base-$kver" "linux-binary-unsigned-$kver" "linux-modules-$kver"
	mkdir "$dir.new/boot"
	ln -s "../usr/lib/modules/$kver/vmlinuz.unsigned" "$dir.new/boot/vmlinuz-$kver"
	ln -sfn usr/lib "$dir.new/lib"
	quietly /sbin/depmod -b "$dir.new" "$kver"
	rm -rf "$dir"
	mv "$dir.new" "$dir"
	fetch_headers "$package"
	apt_options=()
}

fetch_source()
{
	local dir=$KB_CACHE/linux-source-7.3

	[ ! -e "$dir/version" ] || return 0
	backports trixie
	kb_say "setup: fetching the source of Linux 7.3 into the cache"
	unpack "$dir" linux-source-7.3
	apt-cache "${apt_options[@]}" show --no-all-versions linux-source-7.3 | sed -n 's/^Version: //p' >"$dir.new/version"
	rm -rf "$dir"
	mv "$dir.new" "$dir"
	apt_options=()
}

# Bookworm's own libraft lacks two years of fixes; the tests that need it are skipped where that of its
# backports can't be had.
fetch_libraft()
{
	local dir=$KB_CACHE/libraft

	[ ! -e "$dir/usr/include/raft.h" ] || return 0
	kb_say "setup: unpacking libraft into the cache"
	(
		[[ $(apt-cache show --no-all-versions libraft-dev 2>/dev/null | sed -n 's/^Version: //p') = 0.22.1-* ]] ||
			backports bookworm
		unpack "$dir" libraft0 libraft-dev
	) || {
		kb_say "setup: libraft can't be fetched: see $apt_log"
		return 0
	}
	rm -rf "$dir"
	mv "$dir.new" "$dir"
}

# Debian has herd7 from release 14 on, so it comes with that release's libraries. The litmus tests are
# skipped where it can't be had.
fetch_herd()
{
	local dir=$KB_CACHE/herdtools7

	[ ! -x "$dir/usr/bin/herd7" ] || return 0
	kb_say "setup: unpacking herd7 into the cache"
	(
		backports forky forky
		unpack "$dir" herdtools7 libc6 libgmp10
	) || {
		kb_say "setup: herd7 can't be fetched: see $apt_log"
		return 0
	}
	find "$dir.new/usr/bin" ! -type d ! -name herd7 -delete
	rm -rf "$dir"
	mv "$dir.new" "$dir"
}

# The NATS of Debian 12 cannot sync before it acknowledges; that of Debian 13 can.
fetch_nats()
{
	local dir=$KB_CACHE/nats

	[ ! -x "$dir/usr/sbin/nats-server" ] || return 0
	kb_say "setup: unpacking nats-server into the cache"
	(
		backports trixie-main trixie
		unpack "$dir" nats-server
	) || {
		kb_say "setup: nats-server can't be fetched: see $apt_log"
		return 0
	}
	rm -rf "$dir"
	mv "$dir.new" "$dir"
}

# fetch_npm NAME PACKAGE VERSION: a package without what it depends on; the tests that need it are
# skipped where npm can't fetch it.
fetch_npm()
{
	local dir=$KB_CACHE/npm/$1 package=$2@$3

	[ "$(cat "$dir/version" 2>/dev/null)" != "$package" ] || return 0
	kb_say "setup: fetching $package into the cache"
	rm -rf "$dir.new"
	mkdir -p "$dir.new"
	(cd "$dir.new" && timeout 120 npm pack --silent "$package" && tar xzf ./*.tgz && rm ./*.tgz && echo "$package" >version) \
		>>"$apt_log" 2>&1 </dev/null || {
		kb_say "setup: npm can't fetch $package: see $apt_log"
		return 0
	}
	rm -rf "$dir"
	mv "$dir.new" "$dir"
}

# promtool, which checks metrics and alert rules, comes with a server that nobody needs to have running.
fetch_promtool()
{
	local dir=$KB_CACHE/prometheus

	[ ! -x "$dir/usr/bin/promtool" ] || return 0
	apt_update
	kb_say "setup: unpacking prometheus into the cache"
	unpack "$dir" prometheus
	rm -rf "$dir"
	mv "$dir.new" "$dir"
}

# fetch_jars DIR POM: what a POM names with all that it needs; the tests are skipped where Maven
# can't fetch it.
fetch_jars()
{
	local dir=$1 pom=$2

	! cmp -s "$pom" "$dir/pom.xml" || return 0
	kb_say "setup: fetching the classes of ${pom#"$KB_TOP/"} into the cache"
	rm -rf "$dir" "$dir.new"
	timeout 600 mvn -q -B -f "$pom" dependency:copy-dependencies -DoutputDirectory="$dir.new" >>"$apt_log" 2>&1 </dev/null || {
		kb_say "setup: Maven can't fetch them: see $apt_log"
		return 0
	}
	cp "$pom" "$dir.new/pom.xml"
	mv "$dir.new" "$dir"
}

# Programs beside Kafka; the test of each is skipped where it can't be fetched.
fetch_apps()
{
	local dir=$KB_CACHE/apps

	mkdir -p "$dir"
	fetch_jars "$dir/kafka" "$KB_TOP/tests/interop/apps/pom.xml"
	fetch_jars "$dir/debezium" "$KB_TOP/tests/interop/apps/debezium/pom.xml"
	fetch_jars "$dir/flink" "$KB_TOP/tests/interop/apps/flink/pom.xml"
	if [ ! -d "$dir/python" ]; then
		kb_say "setup: fetching aiokafka into the cache"
		rm -rf "$dir/python.new"
		if /usr/bin/python3 -m pip install -q --target "$dir/python.new" aiokafka==0.14.0 cramjam >>"$apt_log" 2>&1 </dev/null; then
			mv "$dir/python.new" "$dir/python"
		else
			kb_say "setup: pip can't fetch aiokafka: see $apt_log"
		fi
	fi
}

# librdkafka with its tests is inside a package for Node.js.
build_librdkafka()
{
	local dir=$KB_CACHE/npm/librdkafka name=confluentinc-kafka-javascript-1.10.1.tgz

	# Without RapidJSON some of the tests do nothing.
	if [ -x "$dir/package/deps/librdkafka/tests/test-runner" ] &&
	   grep -q '^WITH_RAPIDJSON=.y' "$dir/package/deps/librdkafka/Makefile.config"; then
		return 0
	fi
	kb_say "setup: fetching and building librdkafka's tests (some minutes)"
	rm -rf "$dir"
	mkdir -p "$dir"
	(
		cd "$dir" && timeout 300 npm pack --silent @confluentinc/kafka-javascript@1.10.1 && tar xzf $name && rm $name &&
		cd package/deps/librdkafka && ./configure --disable-gssapi --disable-curl &&
		make -j"$KB_JOBS" libs && make -j"$KB_JOBS" -C tests build
	) >>"$apt_log" 2>&1 </dev/null || {
		kb_say "setup: npm can't fetch librdkafka's tests, or they don't build: see $apt_log"
		return 0
	}
}

main()
{
	local purpose part series headers packages=() purposes=()

	[ $# -gt 0 ] || { sed -n '3,29s/^# \{0,1\}//p' "$0" >&2; exit 2; }
	mkdir -p "$KB_CACHE"
	# Two checkouts may set up at once.
	exec 8>"$KB_CACHE/.setup.lock"
	flock 8
	for purpose; do
		for part in $(expand "$purpose"); do
			packages_for "$part" >/dev/null || kb_die "no such purpose: $part"
			purposes+=("$part")
			# shellcheck disable=SC2207 # package names have no blanks
			packages+=($(packages_for "$part"))
		done
	done
	for series in 6.1 6.12; do
		case " ${purposes[*]} " in
		*" build-$series "* | *" vm-$series "*)
			kb_kver "$series" >/dev/null || apt_update
			headers=$(headers_of "$series")
			if [ -n "$headers" ] && needs_image "$headers"; then
				unpacked+=("$headers")
			else
				packages+=(${headers:+"$headers"})
			fi
			;;
		esac
	done
	case " $* " in
	*" check "*|*" release "*|*" all "*)
		# Start the longest build while other packages are installed. A suite that needs
		# this kernel waits for it, and builds it again if this build fails.
		# shellcheck disable=SC2046 # package names have no blanks
		install_missing $(packages_for uml)
		"$KB_TOP/tests/uml/build" >/dev/null 8>&- &
		;;
	esac
	mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sed '/^$/d' | sort -u)
	install_missing "${packages[@]}"
	for headers in "${unpacked[@]}"; do
		fetch_headers "$headers"
	done
	for part in "${purposes[@]}"; do
		case $part in
		build-7.3|vm-7.3) fetch_newest ;;
		source-7.3) fetch_source ;;
		vm-*) fetch_kernel "${part#vm-}" ;;
		kafkajs) fetch_npm kafkajs kafkajs 2.2.4 ;;
		web)
			fetch_npm playwright playwright-core 1.60.0
			fetch_promtool
			;;
		kafka) fetch_jars "$KB_CACHE/kafka" "$KB_TOP/tests/kafka/pom.xml" ;;
		apps) fetch_apps ;;
		daemon) fetch_libraft ;;
		litmus) fetch_herd ;;
		nats) fetch_nats ;;
		librdkafka) build_librdkafka ;;
		esac
	done
}

main "$@"
