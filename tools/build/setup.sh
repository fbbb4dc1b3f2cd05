#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
#
# tools/build/setup.sh PURPOSE...: install what a purpose needs and the machine
# lacks, with apt and without questions, and say what is done. Purposes:
#
#	build-KERNEL	compile the module for a kernel of tools/build/kernels, or for "native"
#	vm-KERNEL	boot that kernel in a virtual machine
#	tools		compile the command and the library
#	python		run the scripts and tests: see tools/build/python.sh
#	cross-ARCH	compile and run them for arm64, ppc64el or s390x
#	foreign		run such programs under QEMU's emulator of programs
#	uml		build and run the user-mode kernel
#	source-6.12, source-7.3	the source of that kernel
#	launcher	build "kbroker serve" with its kernel
#	launcher-arm64, launcher-qemu	build and run it for arm64; with a stock kernel
#	serve-packages	pack it
#	offline		build and pack it later from a source pack, without a network
#	races, fuzz-kernel	what "make check-races" and "make fuzz-kernel" need
#	daemon		compile kbrokerd, and libraft for it
#	libraft-build	compile libraft from its source
#	install		build the module for this machine's own kernels, and manual pages
#	deb, debootstrap	build Debian packages; install them in a fresh Debian
#	unit, fuzz	compile the codec in user space; with clang and libFuzzer
#	instructions	count those of the main paths
#	checks		static checks
#	editor		write compile_commands.json
#	kafka		run classes of Apache Kafka
#	kafka-upstream	run its own tests
#	mirrormaker	run MirrorMaker 2
#	kafka-peer, nats	run the benchmarks' peers
#	fault-clients	run the clients of tests/faults/clients
#	apps		run programs beside Kafka, such as Kafka Connect
#	keycloak	run Keycloak, and clients that get tokens from it
#	avro		compare Avro with Apache's library for Java
#	s3		run a server of S3
#	s3-servers	run two further ones
#	new-librdkafka	run the mirror with the newest librdkafka of conda-forge
#	testcontainers	run the image with Testcontainers for Java
#	schemas, schema-clients	run Confluent's serializers for Python; for JavaScript
#	node		run the scripts of the web page: checks for Node.js 26, which Debian lacks
#	web		click through the page of "kbroker web" in a browser
#	containers	run Podman and Docker in a virtual machine
#	helm, kubernetes	render the chart; install it on a Kubernetes of one node
#	disks		make the file systems and arrays of tests/faults/powercut/disks
#	docs, coverage, model, litmus, conversations, selftests, interop, kafkajs, librdkafka
#	demo, serve, selftest, bench, bench-module, bench-counts	what these targets need
#	check, check-all, release	what "make check", "make check-all" and "make check-release" need
#	all		everything
#
# Kernels and their headers are unpacked into the cache rather than installed: a test must
# not add a boot entry. The machine's apt sources are never touched. The exit status is 4
# if this machine cannot have a kernel; check, check-all, release and all go on without it.
# Debian's compilers are too old for the programs, the examples and the clients, so none is
# installed for them: see Documentation/start/install.rst.
# A source that is gone is an error. Documentation/internals/sources.rst describes the pinned versions, and
# the variables KBROKER_SOURCES and KBROKER_MIRRORS.
set -euo pipefail
. "$(dirname "$0")/common.sh"
. "$KB_TOP/tools/build/packages.sh"
. "$KB_TOP/tools/build/archive.sh"

expand()
{
	local kernel

	kernel=$(kb_default_kernel)
	case $1 in
	deb)   echo tools daemon deb ;;
	demo)  echo "build-$kernel tools daemon vm-$kernel" ;;
	serve) echo "$(expand launcher-qemu) kcat" ;;
	launcher) echo source-7.3 tools daemon launcher ;;
	launcher-qemu) echo "$(expand demo) launcher" ;;
	launcher-arm64)
		echo "$(expand launcher) launcher-arm64"
		[ "$(kb_host_arch)" = arm64 ] || echo cross-arm64
		;;
	selftest) echo "build-$kernel tools vm-$kernel python selftests" ;;
	bench) echo tools python kafka-peer kcat ;;
	bench-module) echo "$(expand demo) python source-7.3 kafka-peer mirrormaker interop nats" ;;
	bench-counts) echo "build-$kernel tools vm-$kernel uml python bench-counts" ;;
	web)   echo web node ;;
	kubernetes) echo python helm s3 kubernetes ;;
	races) echo source-7.3 tools daemon vm-6.12 python selftests interop ;;
	fuzz-kernel) echo source-7.3 tools fuzz python conversations ;;
	apps|checks|conversations|disks|docs|fault-clients|foreign|helm|instructions|interop|\
	keycloak|librdkafka|s3|s3-servers|schemas|selftests) echo python "$1" ;;
	check)
		[ "$(kb_sample_kernel)" = uml ] || echo build-native vm-native
		echo tools python uml unit daemon selftests kcat
		;;
	check-all)
		for kernel in $(kb_check_kernels); do
			echo "build-$kernel vm-$kernel"
		done
		echo tools python uml unit instructions daemon checks litmus selftests docs
		echo interop s3 helm schemas new-librdkafka node
		[ "$(kb_sample_kernel)" != uml ] ||
			echo source-7.3 launcher serve-packages fault-clients
		;;
	release) echo "$(expand check-all) build-7.3 vm-7.3 source-7.3 debootstrap fuzz kafkajs" \
		      "kafka kafka-peer model disks web schema-clients $(expand kubernetes)" ;;
	all)   echo "$(expand release) apps foreign librdkafka bench-counts kafka-peer" \
		    "mirrormaker nats containers keycloak kafka-upstream" ;;
	*)     echo "$1" ;;
	esac
}

# Libraries that the tools are built with, and programs that the tests run in a machine
cross_libraries=(libc6-dev libnl-genl-3-dev libzstd-dev liblz4-dev libsnappy-dev zlib1g-dev libmicrohttpd-dev libgnutls28-dev libpcre2-dev
		 libexpat1-dev libjose-dev libgcc-12-dev libstdc++-12-dev
		 libprotobuf-dev libprotoc-dev
		 libcurl4-gnutls-dev libjansson-dev libseccomp-dev nettle-dev libuv1-dev)
cross_programs=(bash busybox-static coreutils dash debianutils diffutils findutils grep gzip hostname libc-bin mawk mount procps sed tar
		util-linux util-linux-extra xz-utils kmod iproute2 e2fsprogs xfsprogs btrfs-progs dmsetup
		openssl strace kcat systemd logrotate)
# kbroker-serve and its packages need these as well.
cross_serve=(libslirp-dev librdkafka-dev libsodium23 ncurses-base jq netcat-openbsd qemu-system-arm)

fetch_cross()
{
	[ "$1" != arm64 ] || cross_programs+=("${cross_serve[@]}")
	fetch_root "$1" "${cross_libraries[@]}" "${cross_programs[@]}"
	install_missing clang-22 "binutils-$(kb_triplet "$1")"
}

# fetch_build KERNEL: its headers, and the compiler that it was built with
fetch_build()
{
	local arch compiler

	fetch_headers "$1"
	arch=$(kb_kernel_arch "$1") compiler=$(kb_kernel_compiler "$(kb_headers "$1")")
	if [ "$arch" != "$(kb_host_arch)" ]; then
		install_missing "gcc-$(kb_triplet "$arch")"
	elif [ -z "$(kb_kernel_release "$1")" ] && kb_has_apt && [[ $compiler =~ gcc-[0-9]+$ ]] && ! command -v "$compiler" >/dev/null; then
		install_missing "${BASH_REMATCH[0]}"
	fi
}

# fetch_vm KERNEL: its image, and for another architecture the emulator and the programs
fetch_vm()
{
	local arch

	fetch_image "$1"
	arch=$(kb_kernel_arch "$1")
	[ "$arch" != "$(kb_host_arch)" ] || return 0
	fetch_cross "$arch"
	case $arch in
	arm64) install_missing qemu-system-arm; fetch_python_arm64 ;;
	s390x) install_missing qemu-system-misc ;;
	*) kb_skip "no virtual machine boots $arch" ;;
	esac
}

# An installation can do without libraft, unless it was given as a file. The tests cannot.
fetch_libraft()
{
	local status

	! "$KB_TOP/tools/build/libraft" >/dev/null || return 0
	attempt unpack_libraft
	[ "$status" != 0 ] || return 0
	[ "$status" = 4 ] || [ -z "$suites${KBROKER_SOURCES:-}" ] || exit "$status"
	kb_say "setup: going on without kbrokerd, which clusters need." \
		"It is built with libraft.a of libraft 0.22.1: see Documentation/start/install.rst"
}

# Debian has herd7 from release 14 on, so it comes with that release's libraries. The litmus tests are
# skipped where it can't be had.
fetch_herd()
{
	local dir=$KB_CACHE/herdtools7

	[ ! -x "$dir/usr/bin/herd7" ] && kb_has_apt || return 0
	kb_say "setup: unpacking herd7 into the cache"
	(
		archive "$(kb_host_arch)" forky
		unpack "$dir" herdtools7 libc6 libgmp10
	) || {
		kb_say "setup: herd7 can't be fetched: see $apt_log"
		return 0
	}
	find "$dir.new/usr/bin" ! -type d ! -name herd7 -delete
	publish "$dir"
}

# No release of Debian has a NATS with batches, so Go builds one. The benchmark goes on without it.
fetch_nats()
{
	local dir=$KB_CACHE/nats-server package=github.com/nats-io/nats-server/v2@v2.15.4

	[ "$(cat "$dir/version" 2>/dev/null)" != $package ] || return 0
	kb_say "setup: building $package into the cache"
	rm -rf "$dir.new"
	GOBIN=$dir.new timeout 900 go install $package >>"$apt_log" 2>&1 </dev/null || {
		kb_say "setup: going on without NATS, which Go builds: see $apt_log"
		return 0
	}
	echo $package >"$dir.new/version"
	publish "$dir"
}

# The tests of S3 need "rclone serve s3", which Debian's rclone lacks in each release. They are skipped
# unless another rclone is installed, or micromamba is there to fetch conda-forge's.
fetch_rclone()
{
	[[ $(rclone serve s3 --help 2>/dev/null) = *--auth-key* ]] || fetch_conda rclone 'rclone>=1.73'
}

# fetch_conda NAME PACKAGE...: packages of conda-forge, into that directory of the cache; nothing without micromamba
fetch_conda()
{
	local dir=$KB_CACHE/$1

	[ ! -d "$dir/bin" ] && command -v micromamba >/dev/null || return 0
	kb_say "setup: fetching $1 into the cache"
	rm -rf "$dir.new"
	timeout 300 micromamba create -q -y -p "$dir.new" --override-channels -c conda-forge "${@:2}" \
		>>"$apt_log" 2>&1 </dev/null || {
		kb_say "setup: micromamba can't fetch $1: see $apt_log"
		return 0
	}
	publish "$dir"
}

# The folder "alone" has only what Debian lacks, so the tests keep its other libraries.
fetch_new_librdkafka()
{
	local dir=$KB_CACHE/new-librdkafka

	fetch_conda new-librdkafka 'librdkafka>=2.14'
	[ -d "$dir/lib" ] && [ ! -e "$dir/alone/librdkafka.so.1" ] || return 0
	mkdir -p "$dir/alone"
	ln -sf ../lib/libsasl2.so.3 ../lib/librdkafka.so.1 "$dir/alone"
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
	publish "$dir"
}

# fetch_modules NAME FILE: what a package.json names, with all that it depends on
fetch_modules()
{
	local dir=$KB_CACHE/npm/$1

	! cmp -s "$2" "$dir/package.json" || return 0
	kb_say "setup: fetching the packages of ${2#"$KB_TOP/"} into the cache"
	rm -rf "$dir.new"
	mkdir -p "$dir.new"
	cp "$2" "$dir.new"
	(cd "$dir.new" && timeout 600 npm install --silent --ignore-scripts --no-audit) \
		>>"$apt_log" 2>&1 </dev/null || {
		kb_say "setup: npm can't fetch them: see $apt_log"
		return 0
	}
	publish "$dir"
}

# promtool, which checks metrics and alert rules, comes with a server that nobody needs to have running.
fetch_promtool()
{
	local dir=$KB_CACHE/prometheus

	[ ! -x "$dir/usr/bin/promtool" ] || return 0
	apt_update
	kb_say "setup: unpacking prometheus into the cache"
	unpack "$dir" prometheus
	publish "$dir"
}

# Installing mdadm would start services, and change how this machine boots.
fetch_mdadm()
{
	local dir=$KB_CACHE/mdadm

	[ ! -x "$dir/usr/sbin/mdadm" ] && kb_has_apt || return 0
	apt_update
	kb_say "setup: unpacking mdadm into the cache"
	unpack "$dir" mdadm
	publish "$dir"
}

# not_installed PACKAGE...: those of them and of their dependencies that this machine lacks
not_installed()
{
	apt-get -s install --no-install-recommends "$@" |
		awk '$1 == "Inst" && $3 !~ /^\[/ { print $2 }'
}

# Podman and Docker, with what they need and this machine lacks. Installing them would start services.
fetch_containers()
{
	local dir=$KB_CACHE/containers wanted=(podman crun docker.io) missing

	[ ! -d "$dir" ] || return 0
	apt_update
	kb_say "setup: unpacking Podman and Docker into the cache"
	! available docker-cli || wanted+=(docker-cli)
	mapfile -t missing < <(not_installed "${wanted[@]}")
	unpack "$dir" "${wanted[@]}" "${missing[@]}"
	publish "$dir"
}

# Kubernetes, and Debian's runtime for its containers. Installing that would start a service.
fetch_kubernetes()
{
	local dir=$KB_CACHE/containerd missing
	local wanted=(containerd runc containernetworking-plugins iptables)

	fetch_conda kubernetes kubernetes-{server,node,client}=1.34 etcd coredns prometheus
	[ ! -d "$dir" ] && [ -d "$KB_CACHE/kubernetes" ] && kb_has_apt || return 0
	apt_update
	kb_say "setup: unpacking containerd into the cache"
	mapfile -t missing < <(not_installed "${wanted[@]}")
	unpack "$dir" "${wanted[@]}" "${missing[@]}"
	publish "$dir"
}

# fetch_jars DIR POM: what a POM names with all that it needs; the tests are skipped where Maven
# can't fetch it.
fetch_jars()
{
	local dir=$1 pom=$2

	! cmp -s "$pom" "$dir/pom.xml" || return 0
	kb_say "setup: fetching the classes of ${pom#"$KB_TOP/"} into the cache"
	rm -rf "$dir" "$dir.new"
	timeout 600 mvn -q -B -f "$pom" validate dependency:copy-dependencies \
		-DoutputDirectory="$dir.new" >>"$apt_log" 2>&1 </dev/null || {
		kb_say "setup: Maven can't fetch them: see $apt_log"
		return 0
	}
	cp "$pom" "$dir.new/pom.xml"
	mv "$dir.new" "$dir"
}

requirements=$KB_TOP/tools/build/requirements.txt

# find_python: the interpreter itself, because other users cannot run a link or a shim in a home
find_python()
{
	local PATH=${PATH//"$KB_PYTHON/bin:"/}

	"python$KB_PYTHON_VERSION" -c 'import os, sys; print(os.path.realpath(sys.executable))' \
		2>/dev/null ||
		kb_die "the scripts and tests need Python $KB_PYTHON_VERSION," \
			"but there is no python$KB_PYTHON_VERSION in PATH"
}

# finish_python DIR: its programs run wherever it is mounted, and it counts as complete
finish_python()
{
	# The man pages are always made by the distribution's docutils, as in the packages.
	rm -f "$1/bin/rst2man"
	find "$1/bin" -type f -size -8 \
		-exec sed -i '1s|^#!.*/python[0-9.]*$|#!/usr/bin/env python3|' {} +
	chmod -R a+rX "$1"
	touch "$1/complete"
}

fetch_python()
{
	local python

	! kb_has_python || return 0
	python=$(find_python)
	kb_say "setup: making a Python environment in the cache"
	quietly "$python" -m venv --clear "$KB_PYTHON"
	quietly "$KB_PYTHON/bin/python3" -m pip install -r "$requirements"
	finish_python "$KB_PYTHON"
}

# The same for the emulated arm64 machines, with the interpreter of conda-forge
fetch_python_arm64()
{
	local dir=$KB_PYTHON-arm64

	! kb_has_python "$dir" || return 0
	if ! command -v micromamba >/dev/null; then
		kb_say "setup: going on without Python for arm64, which micromamba would fetch"
		return 0
	fi
	fetch_python
	kb_say "setup: making a Python environment for arm64 in the cache"
	rm -rf "$dir"
	quietly micromamba create -q -y -p "$dir" --platform linux-aarch64 --always-copy --no-pyc \
		--override-channels -c conda-forge "python=$KB_PYTHON_VERSION"
	# pip compiles lz4, which it cannot do for another architecture.
	grep -v '^lz4=' "$requirements" >"$dir/wheels.txt"
	quietly "$KB_PYTHON/bin/python3" -m pip install -r "$dir/wheels.txt" --only-binary :all: \
		--platform=manylinux_2_{17,28,34}_aarch64 --upgrade \
		--target "$dir/lib/python$KB_PYTHON_VERSION/site-packages"
	# An emulated machine would take minutes for it.
	quietly "$KB_PYTHON/bin/python3" -m compileall -q "$dir/lib/python$KB_PYTHON_VERSION"
	finish_python "$dir"
}

# Programs beside Kafka; the test of each is skipped where it can't be fetched.
fetch_apps()
{
	local dir=$KB_CACHE/apps

	mkdir -p "$dir"
	fetch_jars "$dir/kafka" "$KB_TOP/tests/compat/interop/apps/pom.xml"
	fetch_jars "$dir/debezium" "$KB_TOP/tests/compat/interop/apps/debezium/pom.xml"
	fetch_jars "$dir/flink" "$KB_TOP/tests/compat/interop/apps/flink/pom.xml"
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

check_node()
{
	local found

	found=$(node --version 2>/dev/null) || found=none
	[[ $found =~ ^v([0-9]+) && ${BASH_REMATCH[1]} -ge 26 ]] ||
		kb_skip "the web page's tests need Node.js 26 as the command node (found: $found)"
}

fetch()
{
	case $1 in
	build-*) fetch_build "${1#build-}" ;;
	vm-*) fetch_vm "${1#vm-}" ;;
	cross-*) fetch_cross "${1#cross-}" ;;
	uml|source-6.12) fetch_source 6.12 ;;
	source-7.3) fetch_source 7.3 ;;
	kafkajs) fetch_npm kafkajs kafkajs 2.2.4 ;;
	schema-clients) fetch_modules "$1" "$KB_TOP/tests/compat/schemas/js/package.json" ;;
	web)
		fetch_npm playwright playwright-core 1.66.1
		fetch_promtool
		;;
	kafka) fetch_jars "$KB_CACHE/kafka" "$KB_TOP/tests/compat/kafka/pom.xml" ;;
	kafka-upstream) fetch_jars "$KB_CACHE/$1" "$KB_TOP/tests/compat/kafka/upstream/pom.xml" ;;
	testcontainers) fetch_jars "$KB_CACHE/$1" "$KB_TOP/tests/compat/platforms/serve/java/pom.xml" ;;
	apps) fetch_apps ;;
	keycloak) fetch_jars "$KB_CACHE/keycloak" "$KB_TOP/tests/compat/keycloak/pom.xml" ;;
	avro) fetch_jars "$KB_CACHE/$1" "$KB_TOP/tests/unit/schemas/java/pom.xml" ;;
	python) fetch_python ;;
	node) check_node ;;
	daemon) fetch_libraft ;;
	litmus) fetch_herd ;;
	nats) fetch_nats ;;
	s3) fetch_rclone ;;
	s3-servers) fetch_conda s3-servers minio-server seaweedfs libcurl=8.14 ;;
	disks) fetch_mdadm ;;
	containers) fetch_containers ;;
	helm) fetch_conda helm kubernetes-helm ;;
	kubernetes) fetch_kubernetes ;;
	mirrormaker) fetch_jars "$KB_CACHE/mirrormaker" "$KB_TOP/tests/bench/seconds/pom.xml" ;;
	kafka-peer) fetch_jars "$KB_CACHE/kafka-peer" "$KB_TOP/tests/bench/timed/java/pom.xml" ;;
	fault-clients) fetch_jars "$KB_CACHE/$1" "$KB_TOP/tests/faults/clients/pom.xml" ;;
	librdkafka) build_librdkafka ;;
	new-librdkafka) fetch_new_librdkafka ;;
	esac
}

# try_fetch PURPOSE: in a shell of its own, so that the next one begins with this machine's apt again
try_fetch()
{
	local status

	attempt fetch "$1"
	[ $status = 0 ] || { [ $status = 4 ] && [ -n "$suites" ]; } || exit $status
}

# known PURPOSE
known()
{
	case $1 in
	build-*|vm-*) grep -qxF -- "${1#*-}" < <(kb_kernel_names) || kb_die "no such kernel: ${1#*-} ($(kb_kernel_names | xargs))" ;;
	cross-*) kb_triplet "${1#cross-}" >/dev/null ;;
	source-6.12) ;;
	*) packages_for "$1" >/dev/null || kb_die "no such purpose: $1" ;;
	esac
}

# check_languages PURPOSE...: ends the set-up before anything is fetched or built if a compiler or
# Python is too old. A missing gcc is installed first, and tools/Makefile checks it then.
check_languages()
{
	if [[ " $* " = *" unit "* ]] && command -v gcc >/dev/null; then
		"$KB_TOP/tools/build/compiler" --tests
	fi
	if [[ " $* " =~ \ (tools|install)\  ]] && command -v "${CC:-gcc}" >/dev/null; then
		"$KB_TOP/tools/build/compiler"
	fi
	[[ " $* " != *" python "* ]] || kb_has_python || find_python >/dev/null
}

main()
{
	local purpose part suites='' packages=() purposes=()

	[ $# -gt 0 ] || { sed -n '4,/^[^#]/s/^# \{0,1\}//p' "$0" >&2; exit 2; }
	mkdir -p "$KB_CACHE"
	# Two checkouts may set up at once.
	exec 8>"$KB_CACHE/.setup.lock"
	flock 8
	for purpose; do
		case $purpose in check|check-all|release|all) suites=1 ;; esac
		for part in $(expand "$purpose"); do
			known "$part"
			purposes+=("$part")
			# shellcheck disable=SC2207 # package names have no blanks
			packages+=($(packages_for "$part" || true))
		done
	done
	check_languages "${purposes[@]}"
	if [ -n "$suites" ] && kb_has_apt; then
		# Start the longest build while other packages are installed. A suite that needs
		# this kernel waits for it, and builds it again if this build fails.
		# shellcheck disable=SC2046 # package names have no blanks
		install_missing $(packages_for uml)
		try_fetch uml
		[ ! -e "$KB_CACHE/linux-source-6.12" ] || { "$KB_TOP/tools/vm/uml/build" >/dev/null 8>&- & }
	fi
	mapfile -t packages < <(printf '%s\n' "${packages[@]}" | sed '/^$/d' | sort -u)
	install_missing "${packages[@]}"
	for part in "${purposes[@]}"; do
		try_fetch "$part"
	done
}

main "$@"
