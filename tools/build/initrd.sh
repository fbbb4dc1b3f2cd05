# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced after common.sh by the scripts that boot a stock kernel.

# kb_initrd INIT BUSYBOX ROOT KVER MODULE...: prints the path of an initramfs in the cache.
# It has the script INIT, and those modules of the kernel below ROOT with all that they need.
# /modules/order lists them in the order to load them.
kb_initrd()
(
	set -eo pipefail
	installed=$(stat -Lc %Y "$(kb_image "$3" "$4")")
	key=$(cat "$1" "${BASH_SOURCE[0]}" - <<<"${*:2} $installed" | sha256sum | cut -c1-12)
	out=$KB_CACHE/vm/initrd-$4-$key.gz
	[ ! -e "$out" ] || { printf '%s\n' "$out"; exit; }
	mkdir -p "$KB_CACHE/vm"
	work=$(mktemp -d "$out.XXXXXX")
	trap 'rm -rf "$work" "$work.gz"' EXIT
	mkdir "$work"/{bin,dev,proc,sys,modules}
	install "$1" "$work/init"
	install "$2" "$work/bin/busybox"
	# Which modules exist, and under which names, differs between kernels.
	{ modprobe -q -S "$4" -d "$3" --show-depends -a "${@:5}" || true; } |
	while read -r verb file _; do
		name=${file##*/}
		name=${name%.ko*}.ko
		[[ $verb = insmod && ! -e $work/modules/$name ]] || continue
		case $file in
		*.xz) xz -dc "$file" ;;
		*.zst) zstd -dcq "$file" ;;
		*.gz) gzip -dc "$file" ;;
		*) cat "$file" ;;
		esac >"$work/modules/$name"
		echo "$name"
	done >"$work/modules/order"
	(cd "$work" && find . | cpio -o -H newc --quiet | gzip -1) >"$work.gz"
	mv "$work.gz" "$out"
	printf '%s\n' "$out"
)
