# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by archive.sh: finds the files that tools/build/pins lists, and checks them.

# pin_of ITEM: its paragraph, or nothing. A source pack has pins of its own, which come first.
pin_of()
{
	local tables=("$KB_TOP/tools/build/pins") own=${KBROKER_SOURCES:+$KBROKER_SOURCES/pins}

	[ ! -e "$own" ] || tables=("$(realpath "$own")" "${tables[@]}")
	awk -v RS= -v item="$1" '$1 == item { print; exit }' "${tables[@]}"
}

pinned_version() { pin_of "$1" | awk 'NR == 1 { print $2 }'; }
prefers_pin() { [ -n "${KBROKER_SOURCES:-}" ] && [ -n "$(pin_of "$1")" ]; }
checksum() { sha256sum <"$1" | cut -d ' ' -f 1; }

# verify FILE CHECKSUM
verify()
{
	[ -e "$1" ] || kb_die "$1 is missing"
	[ "$(checksum "$1")" = "$2" ] || kb_die "$1 has the wrong checksum: its SHA-256 must be $2"
}

# pin_file FILE SOURCE: prints the two lines of a file of that source package
pin_file() { printf '\t%s\n\t\t%s %s\n' "${1##*/}" "$2" "$(checksum "$1")"; }

# pinned_items: every item that comes from backports
pinned_items()
{
	printf '%s\n' source-7.3 libraft-{native,arm64,ppc64el,s390x}
	awk '/^[^#]/ && $3 ~ /-backports$/ { print "headers-" $1; print "image-" $1 }' \
		"$KB_TOP/tools/build/kernels"
}

# pin_mirrors TIME: the copies of Debian's archive that may have a file of that time
pin_mirrors()
{
	[ -z "${KBROKER_MIRRORS+set}" ] || { echo "$KBROKER_MIRRORS"; return 0; }
	debian_mirror Debian http://deb.debian.org/debian
	echo http://archive.debian.org/debian "http://snapshot.debian.org/archive/debian/$1"
}

# download_pinned FILE SOURCE CHECKSUM TIME: apt downloads it, so that its proxy settings apply
# shellcheck disable=SC2154 # packages.sh sets apt_log
download_pinned()
{
	local name=${1##*/} part=$1.$$.part mirror url

	# The files of a source pack have no time, because no mirror has them.
	for mirror in $([ -z "$4" ] || pin_mirrors "$4"); do
		url=${mirror%/}/pool/main/${2:0:1}/$2/${name//+/%2b}
		if ! /usr/lib/apt/apt-helper -o Acquire::Retries=3 -o APT::Sandbox::User=root \
			download-file "$url" "$part" >>"$apt_log" 2>&1 </dev/null; then
			kb_say "setup: cannot download $url: see $apt_log"
		elif [ "$(checksum "$part")" != "$3" ]; then
			kb_say "setup: $url has the wrong checksum"
		else
			mv "$part" "$1"
			return
		fi
		rm -f "$part"
	done
	kb_die "$name is missing. Put it into a directory, and set KBROKER_SOURCES to that" \
		"directory: see Documentation/internals/sources.rst"
}

# pinned_files ITEM DIR: puts the item's pinned files into DIR, and writes DIR/version
pinned_files()
{
	local store=${KBROKER_SOURCES:-$2} version time name source sum

	mkdir -p "$2"
	[ -d "$store" ] || kb_die "KBROKER_SOURCES must name a directory, but is $store"
	{
		read -r _ version time
		while read -r name; do
			read -r source sum || kb_die "the pin of $name has no checksum"
			if [ ! -e "$store/$name" ]; then
				download_pinned "$store/$name" "$source" "$sum" "$time"
			else
				verify "$store/$name" "$sum"
			fi
			[ "$store" = "$2" ] || cp "$store/$name" "$2"
		done
	} < <(pin_of "$1")
	echo "$version" >"$2/version"
}
