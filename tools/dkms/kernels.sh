# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=sh
#
# Sourced by "make install", the package and kernel-hook: which kernels get the module, and what the user is told
# about them. SOURCE is the directory that has kmod, and KVER the release of a kernel.

kb_recent() { printf '%s\n' 6.1 "$1" | sort -C -V; }
kb_has_headers() { [ -e "/lib/modules/$1/build/include" ]; }

# kb_kernels: those that the module can be built for, the newest last
kb_kernels()
(
	for dir in /lib/modules/*; do
		! { kb_recent "${dir##*/}" && kb_has_headers "${dir##*/}"; } || echo "${dir##*/}"
	done | sort -V
)

# kb_headers_package KVER
kb_headers_package()
{
	if command -v apt-get >/dev/null; then
		echo "linux-headers-$1"
	elif command -v dnf >/dev/null; then
		echo "kernel-devel-$1"
	elif command -v pacman >/dev/null; then
		echo "$(cat "/lib/modules/$1/pkgbase" 2>/dev/null || echo linux)-headers"
	elif command -v zypper >/dev/null; then
		echo "kernel-${1##*-}-devel"
	else
		echo "the headers of Linux $1"
	fi
}

# kb_no_module KVER REASON: says so, and fails
kb_no_module()
{
	echo "kbroker: there is no module for Linux $1, so brokers will not start with this kernel: $2" >&2
	return 1
}

# kb_can_build KVER: or else says why not
kb_can_build()
{
	if ! kb_recent "$1"; then
		kb_no_module "$1" "kbroker needs Linux 6.1 or later"
	elif kb_has_headers "$1"; then
		return 0
	elif command -v apt-get >/dev/null && [ -e /etc/kernel/header_postinst.d/kbroker ]; then
		kb_no_module "$1" "install $(kb_headers_package "$1")"
	else
		kb_no_module "$1" "install $(kb_headers_package "$1"), then run 'make install' again"
	fi
}

# kb_has_module SOURCE KVER: dkms has installed one. "installed-weak" is a link to that of another kernel.
kb_has_module() { dkms status "kbroker/${1##*/kbroker-}" -k "$2" | grep -qE ': installed( |$)'; }

# kb_build SOURCE KVER: with dkms, which keeps the reason for a failure in a log
kb_build()
(
	log=/var/lib/dkms/kbroker/${1##*/kbroker-}/build/make.log
	dkms install "kbroker/${1##*/kbroker-}" -k "$2" </dev/null && return 0
	if grep -qsF "for kernel $2 " "$log"; then
		# Kbuild's own sentence, or else the first errors
		grep -v warning: "$log" | grep -oE '(^kbroker:|kbroker needs) .*' || grep -m 3 -E '\*\*\* |error:|ERROR:' "$log" || true
	fi >&2
	kb_no_module "$2" "its build has failed"
)

# kb_warn_untested SOURCE "KVER...": one warning for all of them whose series the tests do not run on
kb_warn_untested()
(
	tested=$(sed -n 's/^#define KBR_TESTED_KERNELS[[:space:]]*"\(.*\)"/\1/p' "$1/kmod/base/version.h")
	untested=''
	for kver in $2; do
		case " $tested " in
		*" $(echo "$kver" | grep -oE '^[0-9]+\.[0-9]+') "*) ;;
		*) untested="${untested:+$untested, }$kver" ;;
		esac
	done
	[ -z "$untested" ] || echo "kbroker: warning: the module was not tested on Linux $untested (tested series: $tested)." \
		"Run 'kbroker selftest' on such a kernel before you rely on it." >&2
)
