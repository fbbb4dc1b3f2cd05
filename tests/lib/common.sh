# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by the scripts that build and test kbroker: directories, messages and the list of kernels.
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

# kb_headers 6.1|6.12: the directory that modules for Debian's stock kernel of that
# series are built in: the newest of those installed and of those that setup.sh has
# unpacked. Fails if there is none. "trixie" is the kernel of the Debian 13 in the cache.
kb_headers()
{
	local dir

	dir=$(for dir in {,"$KB_CACHE"/headers/*}/usr/src/linux-headers-"$1".[0-9]*-amd64 \
		"$KB_CACHE/debian/$1"/usr/src/linux-headers-*-amd64; do
		[ ! -d "$dir" ] || printf '%s %s\n' "${dir##*/}" "$dir"
	done | sort -V | tail -n 1)
	[ -n "$dir" ] && printf '%s\n' "${dir#* }"
}

# kb_kver 6.1|6.12: the release of the kernel that those headers belong to
kb_kver()
{
	local dir

	dir=$(kb_headers "$1") && printf '%s\n' "${dir##*/linux-headers-}"
}

# kb_kernel_root KVER: a directory with boot/vmlinuz-KVER and
# usr/lib/modules/KVER in it: / when that kernel is installed, otherwise where
# setup.sh has unpacked its package.
kb_kernel_root()
{
	if [ -e "/boot/vmlinuz-$1" ] && [ -d "/usr/lib/modules/$1/kernel" ]; then
		printf '/\n'
	elif [ -e "$KB_CACHE/kernel/$1/boot/vmlinuz-$1" ]; then
		printf '%s\n' "$KB_CACHE/kernel/$1"
	elif [ -e "$KB_CACHE/debian/trixie/boot/vmlinuz-$1" ]; then
		printf '%s\n' "$KB_CACHE/debian/trixie"
	else
		return 1
	fi
}

# kb_source: the kernel source that the user-mode kernel, checkpatch and the netlink
# generator come from; unpacked on first use, and when the package changes. Three
# quarters of it, drivers and processors that none of them has, are left out.
kb_source()
{
	local tar=/usr/src/linux-source-6.12.tar.xz dir=$KB_CACHE/src/linux-source-6.12 version

	version=$(dpkg-query -W -f '${Version}' linux-source-6.12 2>/dev/null) ||
		kb_die "linux-source-6.12 is not installed: run tests/lib/setup.sh uml"
	mkdir -p "$KB_CACHE/src"
	(
		flock 9
		[ "$(cat "$dir/.kbroker-version" 2>/dev/null)" = "$version" ] && exit 0
		kb_say "unpacking linux-source-6.12 $version"
		rm -rf "$dir"
		tar -C "$KB_CACHE/src" -I 'xz -T0' --exclude='*/drivers/[!bcnt]*/*.[ch]' --exclude='*/drivers/net/*/*.[ch]' \
			--exclude='*/sound/*.[ch]' --exclude='*/arch/[!ux]*/*.[chS]' --exclude='*/Documentation/*.rst' \
			--exclude='*/devicetree/*' --exclude='*.dts*' --exclude='*/tools/testing/*' --exclude='*/tools/perf/*' \
			-xf "$tar" && echo "$version" >"$dir/.kbroker-version"
	) 9>"$KB_CACHE/src/.lock" || kb_die "cannot unpack $tar"
	printf '%s\n' "$dir"
}
