# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by the tests of the packages: fresh Debians, and machines that boot them.
. "$KB_TOP/tools/build/debian.sh"

# deb_kver RELEASE: the release of its kernel
deb_kver()
{
	(cd "$KB_CACHE/debian/$1/lib/modules" && printf '%s\n' [0-9]* | sort -V | tail -n 1)
}

# deb_mount ROOT RELEASE KVER: a fresh Debian in ROOT/debian, which runs the kernel KVER as far as
# uname(1) tells.
deb_mount()
{
	local debian=$1/debian

	deb_layer "$1" "$KB_CACHE/debian/$2" || return
	printf '#!/bin/sh\n[ "$*" = -r ] && echo %s || exec /usr/bin/uname "$@"\n' "$3" >"$debian/test/uname"
	chmod +x "$debian/test/uname"
	echo 'DPkg::Path "/test:/usr/lib/ccache:/usr/sbin:/usr/bin:/sbin:/bin";' >"$debian/etc/apt/apt.conf.d/test"
}

# deb_clone DIR: a clone of this repository, with changes that are not committed.
# It has the history, because tests/static/style compares with the last release.
deb_clone()
{
	git -c advice.detachedHead=false clone -q "file://$KB_TOP" "$1" && deb_checkout "$1"
}

# deb_boot DIR LOG KVER...: boot the Debian in DIR in a virtual machine, from a copy on a disk of its own,
# once with each of these kernels, which that Debian may install before, and run tests/compat/platforms/deb/first-boot
# there after its services. Prints what it says; LOG gets the consoles.
deb_boot()
{
	local dir=${1:?} log=$2 kver tmp image part

	shift 2
	tmp=$(mktemp -d "${TMPDIR:-/tmp}/kbroker-deb.XXXXXX") || return
	image=$tmp/disk
	cp "$KB_TOP/tests/compat/platforms/deb/first-boot" "$dir/usr/local/sbin/first-boot"
	cat >"$dir/etc/systemd/system/first-boot.service" <<-END
		[Unit]
		After=multi-user.target
		[Service]
		ExecStart=/usr/local/sbin/first-boot
	END
	mkdir -p "$dir/etc/systemd/system/multi-user.target.wants"
	ln -sf ../first-boot.service "$dir/etc/systemd/system/multi-user.target.wants/"
	truncate -s 8G "$image"
	mkfs.ext4 -q -F -E lazy_itable_init=1,nodiscard -d "$dir" "$image" || return
	: >"$log"
	for kver; do
		# as a boot loader would
		for part in vmlinuz initrd.img; do
			debugfs -R "dump /boot/$part-$kver $tmp/$part" "$image" 2>/dev/null
		done
		[ -s "$tmp/vmlinuz" ] && [ -s "$tmp/initrd.img" ] || break
		# An emulated machine on a busy host takes its time.
		timeout 3000 qemu-system-x86_64 -m 1536 -nodefaults -display none -no-reboot \
			-accel "${KBROKER_ACCEL:-tcg}" -cpu "$(kb_emulated_x86 max)" \
			-kernel "$tmp/vmlinuz" -initrd "$tmp/initrd.img" \
			-append "root=/dev/vda rw console=ttyS0 loglevel=4 panic=-1 rcupdate.rcu_cpu_stall_timeout=60 watchdog_thresh=60 systemd.mask=serial-getty@ttyS0.service" \
			-drive "file=$image,if=virtio,format=raw,cache=unsafe" -device virtio-rng-pci -serial "file:$log.new" </dev/null >&2
		tr -d '\r' <"$log.new" | tee -a "$log" | sed -n 's/.*first-boot: //p'
		rm -f "$tmp/vmlinuz" "$tmp/initrd.img"
	done
	rm -rf "$tmp" "$log.new"
}
