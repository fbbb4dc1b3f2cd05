# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by common.sh: where the stock kernels are. A kernel is named by a row of tools/build/kernels, or is
# "native": one that is installed on this machine, or else the newest one of its distribution.
# archive.sh fetches them.
. "$KB_TOP/tools/dkms/kernels.sh"

# kb_kernel_names: all of them
kb_kernel_names()
{
	sed -n 's/^\([^#][^[:space:]]*\).*/\1/p' "$KB_TOP/tools/build/kernels"
	echo native
}

# kb_kernel_row KERNEL: its series, suite, architecture and flavour. Fails if the table has no such row.
kb_kernel_row()
{
	local name rest

	while read -r name rest; do
		[ "$name" != "$1" ] || { printf '%s\n' "$rest"; return 0; }
	done <"$KB_TOP/tools/build/kernels"
	return 1
}

# kb_kernel_arch KERNEL: its architecture, by Debian's name
kb_kernel_arch()
{
	local arch

	read -r _ _ arch _ < <(kb_kernel_row "$1") || arch=$(kb_host_arch)
	printf '%s\n' "$arch"
}

# kb_kernel_release KERNEL: the release of Debian that builds modules for it; nothing if this machine does
kb_kernel_release()
{
	local suite

	read -r _ suite _ < <(kb_kernel_row "$1") || return 0
	[ "${suite%-backports}" = "$(kb_debian_release)" ] || printf '%s\n' "${suite%-backports}"
}

# kb_check_kernels: the two kernels of "make check-all", which are the same one except on Debian 12
kb_check_kernels()
{
	if [ "$(kb_debian_release) $(kb_host_arch)" = "bookworm amd64" ]; then echo 6.1 6.12; else echo native native; fi
}

# kb_sample_kernel: the kernel of the selftests in "make check"; only Debian 12 is sure to have the user-mode one
kb_sample_kernel()
{
	if [ "$(kb_check_kernels)" = "native native" ]; then echo native; else echo uml; fi
}

# kb_default_kernel: the kernel for a command that names none
kb_default_kernel()
{
	local kernels

	kernels=$(kb_check_kernels)
	printf '%s\n' "${KBROKER_KERNEL:-${kernels% *}}"
}

# kb_require_kernel KERNEL: ends the script with the reason if this machine cannot use that row of the table
kb_require_kernel()
{
	local series suite arch

	read -r series suite arch _ < <(kb_kernel_row "$1") || return 0
	kb_has_apt || kb_skip "the kernel $1 comes from Debian's archive, and this machine has no apt"
	[ "$(kb_host_arch)" = amd64 ] || kb_skip "the kernel $1 is tested only from x86-64 machines"
	[ -n "$(kb_kernel_release "$1")" ] || return 0
	[ "$arch" = amd64 ] || kb_skip "modules for the kernel $1 are cross-built only on Debian ${suite%-backports}"
	[ "$(id -u)" = 0 ] || kb_skip "modules for Linux $series are built in a Debian ${suite%-backports}, which only root can enter"
}

# kb_image ROOT KVER: the image of that kernel, wherever its distribution puts it below ROOT
kb_image()
{
	local file

	for file in "${1%/}"/{boot/vmlinu[zx]-"$2",boot/Image-"$2",lib/modules/"$2"/vmlinuz{,.unsigned}}; do
		[ ! -r "$file" ] || { printf '%s\n' "$file"; return 0; }
	done
	return 1
}

# kb_unfit KVER: why a machine cannot boot that installed kernel. Fails if one can.
kb_unfit()
{
	local modules=/lib/modules/$1

	if ! kb_recent "$1"; then
		echo "it is older than Linux 6.1"
	elif [ ! -e "$modules/build/Makefile" ]; then
		echo "its headers are not installed"
	elif ! kb_image / "$1" >/dev/null; then
		echo "its image is not in /boot, or only root can read it"
	elif ! grep -qs '/9pnet_virtio\.ko' "$modules"/modules.{dep,builtin}; then
		echo "it has no 9p file system, through which a virtual machine reads this one's files"
	else
		return 1
	fi
}

# kb_installed_kernels: the running kernel, and then the others from the newest on
kb_installed_kernels()
{
	local dir running

	running=$(uname -r)
	[ ! -d "/lib/modules/$running" ] || printf '%s\n' "$running"
	for dir in /lib/modules/[0-9]*; do
		[ ! -d "$dir" ] || [ "${dir##*/}" = "$running" ] || printf '%s\n' "${dir##*/}"
	done | sort -rV
}

# kb_installed_kernel: the first of them that a machine can boot
kb_installed_kernel()
{
	local kver

	for kver in $(kb_installed_kernels); do
		kb_unfit "$kver" >/dev/null || { printf '%s\n' "$kver"; return 0; }
	done
	return 1
}

# kb_kver KERNEL: its release. Fails, as the next two do, if setup.sh has not fetched it.
kb_kver()
{
	[ "$1" = native ] && kb_installed_kernel && return 0
	cat "$KB_CACHE/stock/$1/headers/release" 2>/dev/null
}

# kb_headers KERNEL: the directory that its modules are built in
kb_headers()
{
	local kver

	if [ "$1" = native ] && kver=$(kb_installed_kernel); then
		printf '%s\n' "/lib/modules/$kver/build"
	else
		kver=$(kb_kver "$1") && printf '%s\n' "$KB_CACHE/stock/$1/headers/usr/src/linux-headers-$kver"
	fi
}

# kb_kernel_root KERNEL: the directory that has its image and lib/modules/KVER
kb_kernel_root()
{
	local kver root=$KB_CACHE/stock/$1/image

	[ "$1" != native ] || ! kb_installed_kernel >/dev/null || root=/
	kver=$(kb_kver "$1") && kb_image "$root" "$kver" >/dev/null && printf '%s\n' "$root"
}

# kb_kernel_compiler DIR: the name of the compiler that built the kernel whose headers are in DIR
kb_kernel_compiler()
{
	local text

	text=$(sed -n 's/^#define CONFIG_CC_VERSION_TEXT "//p' "$1/include/generated/autoconf.h" 2>/dev/null) || return 0
	case $text in
	*clang*) echo clang ;;
	*) printf '%s\n' "${text%% *}" ;;
	esac
}
