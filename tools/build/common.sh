# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by the scripts that build and test kbroker: directories, messages, architectures and kernels.
# setup.sh installs packages, not this file.

KB_TOP=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
# unset in services of systemd
HOME=${HOME-~}
KB_CACHE=${KBROKER_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/kbroker}
# Guests keep their own build output apart from the host's when asked to.
KB_BUILD=${KBROKER_BUILD:-$KB_TOP/build}
KB_JOBS=${KBROKER_JOBS:-$(nproc)}
# The compiler lists the headers that it reads: ccache needs no preprocessor to find them,
# which is a fifth of the work when a file is compiled for the first time.
export CCACHE_DEPEND=1
# The tests' Python modules; the machines get this, too.
export PYTHONPATH=$KB_TOP/tests/lib/python

# What a kernel's log says when something is wrong with it.
KB_COMPLAINTS='BUG:|WARNING:|Oops|general protection|[Kk]ernel panic|blocked for more than|stall(ed)? on CPU|detected (expedited )?stalls|turning off the locking|refcount_t:|list_(add|del) corruption|INFO: possible|INFO: task|possible (circular|recursive|irq lock)|UBSAN|KASAN|unreferenced object|still has objects|EXT4-fs error|scheduling while atomic|sleeping function called|kbroker-vm: lost'
export KB_COMPLAINTS

kb_say() { printf '%s\n' "$*" >&2; }
kb_die() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 1; }
# kb_skip REASON: this machine cannot do it. tests/run skips what ends so, and prints the reason.
kb_skip() { printf '%s: %s\n' "${0##*/}" "$*" >&2; exit 4; }

# kb_needs COMMAND...
kb_needs()
{
	local name

	for name; do
		command -v "$name" >/dev/null || kb_skip "it needs $name, which this machine does not have"
	done
}

# kb_progress WHAT: a filter for the output of make. It drops the line that each step prints, and
# reports on standard error every 20 seconds how many files have been compiled.
kb_progress()
{
	local line files=0 start=$SECONDS shown=$SECONDS step='^  (LD|AR|MODPOST|BTF|CHECK|MAN) '

	while IFS= read -r line || [ -n "$line" ]; do
		if [[ $line = '  CC '* ]]; then
			files=$((files + 1))
		elif [[ ! $line =~ $step ]]; then
			printf '%s\n' "$line"
		fi
		if ((SECONDS - shown >= ${KB_PROGRESS_SECONDS:-20})); then
			shown=$SECONDS
			kb_say "building $1: $files files in $((SECONDS - start)) s"
		fi
	done
}

# kb_make_tools DIR [MAKE ARGUMENT]...: runs tools/Makefile on all processors, one make at a time
# for each DIR. All clones share one compiler cache.
kb_make_tools()
(
	set -o pipefail
	export CCACHE_DIR=${CCACHE_DIR:-$KB_CACHE/ccache} CCACHE_BASEDIR=$KB_TOP CCACHE_NOHASHDIR=1
	mkdir -p "$1"
	flock "$1" make -s -j"$KB_JOBS" -C "$KB_TOP/tools" BUILD="$1" "${@:2}" |
		kb_progress "the tools"
)

. "$KB_TOP/tools/build/arch.sh"
. "$KB_TOP/tools/build/python.sh"
. "$KB_TOP/tools/build/stock.sh"

# kb_source: the kernel source that the user-mode kernel, checkpatch and the netlink
# generator come from; unpacked on first use, and when the package or the patch changes.
# Three quarters of it, drivers and processors that none of them has, are left out.
kb_source()
{
	local package=$KB_CACHE/linux-source-6.12 dir=$KB_CACHE/src/linux-source-6.12 tar version
	local patch=$KB_TOP/tools/vm/uml/patches/tlb.patch

	[ -e "$package/version" ] || "$KB_TOP/tools/build/setup.sh" source-6.12 >&2 || exit
	tar=$package/usr/src/linux-source-6.12.tar.xz version=$(<"$package/version")
	version+=" $(sha256sum <"$patch" | cut -c1-16)"
	mkdir -p "$KB_CACHE/src"
	(
		flock 9
		[ "$(cat "$dir/.kbroker-version" 2>/dev/null)" = "$version" ] && exit 0
		kb_say "unpacking linux-source-6.12 ${version% *}"
		rm -rf "$dir"
		tar -C "$KB_CACHE/src" -I 'xz -T0' --exclude='*/drivers/[!bcnt]*/*.[ch]' --exclude='*/drivers/net/*/*.[ch]' \
			--exclude='*/sound/*.[ch]' --exclude='*/arch/[!ux]*/*.[chS]' --exclude='*/Documentation/*.rst' \
			--exclude='*/devicetree/*' --exclude='*.dts*' --exclude='*/tools/testing/*' --exclude='*/tools/perf/*' \
			-xf "$tar" && patch -s -d "$dir" -p1 <"$patch" >&2 &&
			echo "$version" >"$dir/.kbroker-version"
	) 9>"$KB_CACHE/src/.lock" || kb_die "cannot unpack and patch $tar"
	printf '%s\n' "$dir"
}
