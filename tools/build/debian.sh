# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced after common.sh: fresh Debians in the cache, and commands inside them.

# deb_base RELEASE: a Debian with a kernel, its headers and dkms, in $KB_CACHE/debian/RELEASE. Prints
# a plan without tests if it can't be fetched.
deb_base()
(
	local release=$1 base=$KB_CACHE/debian/$1 log=$KB_CACHE/debootstrap-$1.log

	# Two suites may want it at once.
	exec 6>"$KB_CACHE/.debootstrap-$release.lock"
	flock 6
	[ ! -d "$base" ] || return 0
	kb_say "fetching Debian $release into the cache"
	# a debootstrap that was killed may have left mounts there
	rm -rf --one-file-system "$base.new"
	mkdir -p "$base.new"
	if debootstrap --variant=minbase --include=ca-certificates "$release" "$base.new" >"$log" 2>&1 &&
	   echo force-unsafe-io >"$base.new/etc/dpkg/dpkg.cfg.d/test" &&
	   chroot "$base.new" env DEBIAN_FRONTEND=noninteractive apt-get -q -y install --no-install-recommends \
		linux-image-amd64 linux-headers-amd64 dkms openssl ccache systemd-sysv udev dbus >>"$log" 2>&1 &&
	   chroot "$base.new" apt-get clean; then
		mv "$base.new" "$base"
	else
		echo "1..0 # SKIP Debian $release cannot be fetched: see $log"
		return 4
	fi
)

# deb_builder RELEASE: the same with Clang and all that "make deb" installs, in
# $KB_CACHE/debian/RELEASE-build. To be called in a mount namespace of its own, as all that mounts something.
deb_builder()
(
	local base=$KB_CACHE/debian/$1 dir=$KB_CACHE/debian/$1-build log=$KB_CACHE/debootstrap-$1-build.log

	exec 6>"$KB_CACHE/.debootstrap-$1.lock"
	flock 6
	[ ! -L "$dir/usr/bin/clang-22" ] || return 0
	kb_say "installing what builds packages in Debian $1, into the cache"
	rm -rf --one-file-system "$dir" "$dir.new"
	cp -a "$base" "$dir.new" && deb_checkout "$dir.new/checkout" &&
		cp --remove-destination /etc/resolv.conf "$dir.new/etc/resolv.conf" && mount -t proc proc "$dir.new/proc" &&
		deb_run "$dir.new" 'apt-get -q update && apt-get -q -y install --no-install-recommends \
			clang-22 && make -C /checkout setup-deb CC=clang-22 && apt-get clean' \
			>"$log" 2>&1 || kb_die "that failed: see $log"
	umount "$dir.new/proc"
	rm -rf "$dir.new/checkout"
	mv "$dir.new" "$dir"
)

# deb_run DIR COMMAND: in the Debian in DIR, without the right to load modules
deb_run()
{
	setpriv --bounding-set=-sys_module chroot "$1" env -i PATH=/test:/usr/lib/ccache:/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin \
		HOME=/root CCACHE_DIR=/ccache LC_ALL=C DEBIAN_FRONTEND=noninteractive bash -c "$2"
}

# deb_layer ROOT LOWER: the Debian in LOWER under a layer in memory, in ROOT/debian
deb_layer()
{
	local root=$1 debian=$1/debian

	mount -t tmpfs -o size=6g tmpfs "$root" &&
		mkdir "$root"/{upper,work,debian} &&
		mount -t overlay -o "lowerdir=$2,upperdir=$root/upper,workdir=$root/work" overlay "$debian" &&
		mount -t proc proc "$debian/proc" &&
		mkdir -p "$debian"/{ccache,test} &&
		mount --bind "$KB_CACHE/ccache" "$debian/ccache" || return
	# a link there would lead out of that Debian
	cp --remove-destination /etc/resolv.conf "$debian/etc/resolv.conf"
}

# deb_checkout DIR: these sources as git would have them, without what was built
deb_checkout()
{
	mkdir -p "$1"
	(cd "$KB_TOP" && git ls-files -z --cached --others --exclude-standard |
		tar -c --null --ignore-failed-read --files-from=- 2>/dev/null) | tar -x --no-same-owner -C "$1"
}
