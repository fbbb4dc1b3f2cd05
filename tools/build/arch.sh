# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by common.sh: what this machine is, and what builds programs for other architectures.
# Architectures have Debian's names.

kb_host_arch()
{
	case $HOSTTYPE in
	x86_64) echo amd64 ;;
	aarch64) echo arm64 ;;
	powerpc64le) echo ppc64el ;;
	*) printf '%s\n' "$HOSTTYPE" ;;
	esac
}

# kb_debian_release: "bookworm" for Debian 12; nothing for another distribution
kb_debian_release()
(
	ID='' VERSION_CODENAME=''
	[ ! -r /etc/os-release ] || . /etc/os-release
	[ "$ID" != debian ] || printf '%s\n' "$VERSION_CODENAME"
)

kb_has_apt() { command -v apt-get >/dev/null && command -v dpkg-deb >/dev/null; }

# kb_triplet ARCH: the prefix of its compiler
kb_triplet()
{
	case $1 in
	amd64) echo x86_64-linux-gnu ;;
	arm64) echo aarch64-linux-gnu ;;
	ppc64el) echo powerpc64le-linux-gnu ;;
	s390x) echo s390x-linux-gnu ;;
	*) kb_die "no such architecture: $1 (amd64, arm64, ppc64el, s390x)" ;;
	esac
}

# kb_arch_suffix ARCH: what the directories in build/ with its programs end in
kb_arch_suffix() { [ "$1" = "$(kb_host_arch)" ] || printf -- '-%s\n' "$1"; }

# kb_cross ARCH: from now on make, pkg-config and QEMU's emulator of programs work for that architecture,
# with the Debian that "setup.sh cross-ARCH" has unpacked.
kb_cross()
{
	local root=$KB_CACHE/root/$1 triplet

	triplet=$(kb_triplet "$1")
	# Debian has no GCC 16 for other architectures.
	export CC="clang-22 --target=$triplet --sysroot=$root"
	export AR=$triplet-ar RAFT=$root/usr QEMU_LD_PREFIX=$root
	export PKG_CONFIG_SYSROOT_DIR=$root PKG_CONFIG_LIBDIR=$root/usr/lib/$triplet/pkgconfig:$root/usr/share/pkgconfig
}

# kb_static_busybox [ROOT]: a BusyBox that needs no libraries. Fails if there is none.
kb_static_busybox()
{
	local file

	for file in "${1:-}"/{usr/,}{bin,sbin}/busybox{-static,.static,}; do
		[ ! -x "$file" ] || ldd "$file" &>/dev/null || { printf '%s\n' "$file"; return 0; }
	done
	return 1
}

# kb_emulated_x86 MODEL: QEMU's -cpu for that model. In QEMU 7, CMPXCHG16B can copy an operand of
# an earlier instruction into EFLAGS, and the kernel then dies of a double fault in its allocator.
kb_emulated_x86()
{
	case $(qemu-system-x86_64 --version) in
	*"version "[1-7].*) echo "$1,cx16=off" ;;
	*) echo "$1" ;;
	esac
}
