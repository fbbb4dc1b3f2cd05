# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by setup.sh: unpacks packages of Debian's archive into the cache, without installing them.
# Kernels come this way, since a test must not add a boot entry.

. "$KB_TOP/tools/build/pins.sh"

apt_options=()
archive_get() { quietly apt-get "${apt_options[@]}" -q -y -o Acquire::Retries=3 -o APT::Sandbox::User=root "$@"; }
archive_cache() { apt-cache "${apt_options[@]}" "$@" 2>/dev/null; }

# debian_mirror LABEL DEFAULT: the mirror that this machine's apt uses for that part of Debian
debian_mirror()
{
	local mirror

	# shellcheck disable=SC2016 # apt's own variable
	mirror=$(apt-get indextargets --format '$(REPO_URI)' "Origin: Debian" "Label: $1" 2>/dev/null | sed -n 1p)
	printf '%s\n' "${mirror:-$2}"
}

# own_apt DIR ARCH: from now on the functions here use an apt that has its lists and archives in
# DIR, and for which nothing is installed. The input is its sources.list.
own_apt()
{
	mkdir -p "$1/lists/partial" "$1/archives/partial"
	cat >"$1/sources.list"
	apt_options=(-o Dir::Etc::SourceList="$1/sources.list" -o Dir::Etc::SourceParts=/dev/null
		     -o Dir::State::Lists="$1/lists" -o Dir::State::status=/dev/null
		     -o Dir::Cache="$1" -o Dir::Cache::Archives="$1/archives"
		     -o Dir::Cache::pkgcache=pkgcache.bin -o Acquire::Languages=none
		     -o APT::Architecture="$2" -o APT::Architectures="$2")
}

# archive ARCH SUITE...: from now on the functions here read these suites of Debian
archive()
{
	local arch=$1 keyring=/usr/share/keyrings/debian-archive-keyring.gpg own suite mirror list
	shift

	kb_has_apt || kb_skip "it needs a package of Debian's $1, and this machine has no apt"
	own=$KB_CACHE/apt/$arch$(printf -- '-%s' "$@")
	for suite; do
		case $suite in
		*-security) mirror=$(debian_mirror Debian-Security http://deb.debian.org/debian-security/) ;;
		*) mirror=$(debian_mirror Debian http://deb.debian.org/debian/) ;;
		esac
		list+="deb [signed-by=$keyring] $mirror $suite main"$'\n'
	done
	own_apt "$own" "$arch" <<<"$list"
	# Another distribution's copy of the keyring may be too old.
	(archive_get --error-on=any update) || if [ -n "$(kb_debian_release)" ]; then exit 1; else kb_skip "Debian's $1 cannot be read here"; fi
}

# archive_of ARCH SUITE: the same for one suite, with its security updates if it is a release
archive_of()
{
	case $2 in
	*-backports) archive "$1" "$2" ;;
	*) archive "$1" "$2" "$2-security" ;;
	esac
}

# extract DIR DEB...: their files. /bin, /lib and /sbin are links into /usr, whatever the packages think.
extract()
{
	local dir=$1 deb name
	shift

	for name in bin lib sbin; do
		mkdir -p "$dir/usr/$name"
		ln -sfn "usr/$name" "$dir/$name"
	done
	for deb; do
		dpkg-deb --fsys-tarfile "$deb" | tar -x --keep-directory-symlink --no-same-owner -C "$dir" || kb_die "cannot unpack $deb"
	done
}

# download DIR PACKAGE...
download() { (mkdir -p "$1" && cd "$1" && archive_get download "${@:2}") || exit; }

# unpack DIR PACKAGE...: download packages and unpack them into a new DIR.new
unpack()
{
	rm -rf "$1.new"
	download "$1.new/files" "${@:2}"
	extract "$1.new" "$1.new"/files/*.deb
}

# publish DIR: DIR.new is complete
publish()
{
	rm -rf "$1" "$1.new/files"
	mv "$1.new" "$1"
}

available() { [ -n "$(archive_cache madison "$1")" ]; }

# newest_kernel REGEX: the newest release of that form that has headers
newest_kernel() { archive_cache pkgnames linux-headers- | sed 's/^linux-headers-//' | { grep -xE "$1" || true; } | sort -V | tail -n 1; }

# find_kernel KERNEL: reads the archive that has it, and sets kver to its newest release there
find_kernel()
{
	local series suite arch flavour other

	if read -r series suite arch flavour < <(kb_kernel_row "$1"); then
		archive_of "$arch" "$suite"
		kver=$(newest_kernel "${series/./\\.}\\.[^-]*(-[0-9]+)?-$flavour")
		[ -n "$kver" ] || kb_die "Debian's $suite no longer has Linux $series for $flavour"
		return 0
	fi
	kver='' apt_options=()
	if kb_has_apt; then
		apt_update
		kver=$(newest_kernel "[0-9][^-]*(-[0-9]+)?-($(kb_host_arch)|generic)")
	fi
	[ -z "$kver" ] || ! kb_recent "$kver" || return 0
	for other in $(kb_installed_kernels); do
		kb_say "setup: Linux $other cannot be booted in a virtual machine: $(kb_unfit "$other")"
	done
	kb_skip "a virtual machine needs a kernel from 6.1 on with its headers: install both, then run this again"
}

version_of() { archive_cache show --no-all-versions "$1" | sed -n 's/^Version: //p'; }

# newest_headers KERNEL DIR
newest_headers()
{
	local kver depends suite

	find_kernel "$1"
	depends=$(archive_cache depends "linux-headers-$kver" |
		sed -nE 's/.*Depends: (linux-([^ ]*-)?(headers|kbuild)-.*)/\1/p')
	# shellcheck disable=SC2046 # package names have no blanks
	download "$2" "linux-headers-$kver" $(grep headers <<<"$depends")
	if grep -q kbuild <<<"$depends"; then
		# The programs of kbuild run on this machine.
		[ "$(kb_kernel_arch "$1")" = "$(kb_host_arch)" ] || {
			read -r _ suite _ < <(kb_kernel_row "$1")
			archive_of "$(kb_host_arch)" "$suite"
		}
		download "$2" "$(grep kbuild <<<"$depends")"
	fi
	echo "$kver" >"$2/version"
}

# newest_image KERNEL DIR: one package has the image and the modules, or each has its own
newest_image()
{
	local kver package packages=()

	find_kernel "$1"
	for package in "linux-binary-unsigned-$kver" "linux-image-$kver"{,-unsigned}; do
		! available "$package" || break
	done
	packages=("$package")
	for package in "linux-base-$kver" "linux-modules-$kver"; do
		! available "$package" || packages+=("$package")
	done
	download "$2" "${packages[@]}"
	echo "$kver" >"$2/version"
}

# takes_patches DEB: succeeds if the patches of the user-mode kernel apply to the source in DEB
takes_patches()
(
	shopt -s nullglob
	patches=("$KB_TOP"/tools/vm/uml/patches/*.patch) trial=$1.trial

	[ ${#patches[@]} -gt 0 ] || exit 0
	trap 'rm -rf "$trial"' EXIT
	mkdir -p "$trial"
	# tar misses the files that a patch adds, and patch reports all others.
	dpkg-deb --fsys-tarfile "$1" | tar -xO --wildcards '*/linux-source-*.tar.xz' |
		tar -x -I 'xz -T0' -C "$trial" --strip-components=1 --wildcards \
			-T <(sed -n 's|^+++ b/|*/|p' "${patches[@]}" | sort -u) 2>/dev/null || true
	cat "${patches[@]}" | patch -s -f -d "$trial" -p1 >&2
)

# newest_source SERIES DIR
newest_source()
{
	local suite=trixie-backports

	[ "$1" != 6.12 ] || suite=bookworm
	archive_of "$(kb_host_arch)" $suite
	available "linux-source-$1" || kb_die "Debian's $suite no longer has the source of Linux $1"
	download "$2" "linux-source-$1"
	version_of "linux-source-$1" >"$2/version"
	[[ $1 = 6.12 || $(<"$2/version") = "$(pinned_version "source-$1")" ]] ||
		takes_patches "$2"/*.deb ||
		kb_die "kbroker's patches do not apply to Linux $(<"$2/version")"
}

# newest_libraft ARCH|native DIR: Debian 12 and Ubuntu 24.04 have an older libraft, and that of
# Debian 12's backports serves both.
newest_libraft()
{
	[[ $1 = native && $(version_of libraft-dev) = 0.22.1-* ]] ||
		archive "${1/native/$(kb_host_arch)}" bookworm-backports
	[[ $(version_of libraft-dev) = 0.22.1-* ]] ||
		kb_die "Debian's bookworm-backports no longer has libraft 0.22.1"
	download "$2" libraft0 libraft-dev
	version_of libraft-dev >"$2/version"
}

# newest_files ITEM DIR: downloads what the archive has today into DIR, and writes DIR/version.
# The item "headers-7.3" is that of "newest_headers 7.3".
newest_files() { "newest_${1%%-*}" "${1#*-}" "$2"; }

# attempt COMMAND...: runs it in a subshell, and sets "status". A condition would turn off "set -e".
attempt()
{
	set +e
	(set -e; "$@")
	status=$?
	set -e
}

# obtain ITEM DIR [VERSION]: puts the item's files into a new DIR.new/files. They are the pinned
# ones if KBROKER_SOURCES is set, or if the archive lacks the item or that version of it.
obtain()
{
	local files=$2.new/files status

	rm -rf "$2.new"
	if ! prefers_pin "$1"; then
		attempt newest_files "$1" "$files"
		[[ $status != 0 || -n ${3:-} && $(<"$files/version") != "$3" ]] || return 0
		[ -n "$(pin_of "$1")" ] || exit $((status ? status : 1))
		kb_say "setup: falling back to the pinned $1, version $(pinned_version "$1")"
		rm -rf "$files"
	fi
	pinned_files "$1" "$files"
}

# unpack_headers KERNEL [KVER]
unpack_headers()
{
	local dir=$KB_CACHE/stock/$1/headers package makefile

	kb_say "setup: unpacking the headers of the kernel $1 into the cache"
	obtain "headers-$1" "$dir" "${2:-}"
	extract "$dir.new" "$dir.new"/files/*.deb
	mv "$dir.new/files/version" "$dir.new/release"
	package=linux-headers-$(<"$dir.new/release")
	makefile=$dir.new/usr/src/$package/Makefile
	[ -e "$makefile" ] ||
		kb_die "$package is not complete without more of its packages: install it"
	# Debian's Makefile names the other package's by the path it would be installed at.
	[ -L "$makefile" ] || sed -i "s|/usr/src/|$dir/usr/src/|" "$makefile"
	publish "$dir"
}

# fetch_headers KERNEL
fetch_headers()
{
	kb_require_kernel "$1"
	! kb_kver "$1" >/dev/null || return 0
	unpack_headers "$1"
}

# fetch_image KERNEL: and its headers, if those in the cache belong to another release
fetch_image()
{
	local dir=$KB_CACHE/stock/$1/image kver

	kb_require_kernel "$1"
	! kb_kernel_root "$1" >/dev/null || return 0
	kb_say "setup: unpacking the kernel $1 into the cache"
	obtain "image-$1" "$dir"
	kver=$(<"$dir.new/files/version")
	[ "$(kb_kver "$1" || true)" = "$kver" ] || unpack_headers "$1" "$kver"
	[ "$(kb_kver "$1")" = "$kver" ] || kb_die "the headers of Linux $kver cannot be fetched"
	extract "$dir.new" "$dir.new"/files/*.deb
	quietly /sbin/depmod -b "$dir.new" "$kver"
	publish "$dir"
}

# fetch_source SERIES: from Debian's package, or from the two files of it that a source pack has
fetch_source()
{
	local name=linux-source-$1 dir=$KB_CACHE/linux-source-$1 file

	if [ -e "$dir/version" ]; then
		prefers_pin "source-$1" || return 0
		[ "$(<"$dir/version")" != "$(pinned_version "source-$1")" ] || return 0
	fi
	kb_say "setup: fetching the source of Linux $1 into the cache"
	obtain "source-$1" "$dir"
	for file in "$dir.new"/files/*; do
		case $file in
		*.deb) extract "$dir.new" "$file" ;;
		*.tar.xz) install -D -m 644 "$file" "$dir.new/usr/src/$name.tar.xz" ;;
		*.copyright) install -D -m 644 "$file" "$dir.new/usr/share/doc/$name/copyright" ;;
		esac
	done
	mv "$dir.new/files/version" "$dir.new"
	publish "$dir"
}

# compile_libraft DIR: builds the source package in DIR/files, and installs it as libraft-dev would
compile_libraft()
(
	doc=$1/usr/share/doc/libraft-dev

	# shellcheck disable=SC2046 # package names have no blanks
	install_missing $(packages_for libraft-build)
	kb_say "setup: building libraft from its source"
	cd "$1/files" || exit
	tar --no-same-owner --strip-components=1 -xf raft_*.orig.tar.gz
	tar --no-same-owner -xf raft_*.debian.tar.xz
	# The variables of a calling make, such as DESTDIR, are meant for kbroker.
	unset MAKEFLAGS
	quietly autoreconf -i
	quietly ./configure --prefix=/usr --disable-shared --with-pic
	quietly make -j"$KB_JOBS" install DESTDIR="$1"
	install -D -m 644 -t "$doc" debian/copyright
	gzip -n <debian/changelog >"$doc/changelog.Debian.gz"
)

# unpack_libraft: the archive has binaries, but the pin is the source, which suits every machine
unpack_libraft()
{
	local dir=$KB_CACHE/libraft

	kb_has_apt || prefers_pin libraft-native || exit 4
	kb_say "setup: unpacking libraft into the cache"
	obtain libraft-native "$dir"
	set -- "$dir.new"/files/*.deb
	if [ -e "$1" ]; then extract "$dir.new" "$@"; else compile_libraft "$dir.new"; fi
	publish "$dir"
}

# extract_registered DIR DEB: extracts it into DIR.new, and enters it into the database
# DIR.new/dpkg, with the paths that its files will have in DIR.
extract_registered()
{
	local database=$1.new/dpkg real name part path

	real=$(realpath -m "$1")
	mkdir -p "$database/info"
	dpkg-deb --control "$2" "$database/new"
	name=$(sed -n 's/^Package: //p' "$database/new/control")
	TAR_OPTIONS=--verbose extract "$1.new" "$2" |
		sed -E '/\/$/d; s,^\./(usr/)?,,' | while read -r path; do
			echo "$real/usr/$path"
		done >"$database/info/$name.list"
	sed '/^Multi-Arch:/d; $s/$/\nStatus: install ok installed\n/' "$database/new/control" \
		>>"$database/status"
	for part in shlibs symbols; do
		[ ! -e "$database/new/$part" ] || mv "$database"/{new/,"info/$name."}$part
	done
	rm -r "$database/new"
}

# fetch_root ARCH PACKAGE...: a Debian of that architecture with these packages and libraft, which
# the tools are linked against and its machines run. No script of a package runs: /etc and /var are
# those of this machine. The packages' own /etc is kept as /usr/etc.
fetch_root()
{
	local arch=$1 dir=$KB_CACHE/root/$1 deb link
	local apt=$KB_CACHE/apt/$1-bookworm-bookworm-security
	shift

	[ "$(kb_debian_release) $(kb_host_arch)" = "bookworm amd64" ] || kb_skip "programs for $arch are cross-built only on Debian bookworm"
	[ "$(cat "$dir/packages" 2>/dev/null)" != "$*" ] || return 0
	kb_say "setup: unpacking Debian for $arch into the cache"
	obtain "libraft-$arch" "$dir"
	archive_of "$arch" bookworm
	archive_get clean
	archive_get install --download-only --no-install-recommends "$@"
	for deb in "$apt"/archives/*.deb "$dir.new"/files/*.deb; do
		extract_registered "$dir" "$deb"
	done
	archive_get clean
	cp "$apt/sources.list" "$dir.new/dpkg"
	mv "$dir.new/etc" "$dir.new/usr"
	rm -rf "${dir:?}.new"/{var,dev,proc,run,sys,tmp,home,root,usr/share/{locale,man}}
	# The linker would follow these to this machine's libraries.
	while read -r link; do
		ln -sfnr "$dir.new$(readlink "$link")" "$link"
	done < <(find "$dir.new"/{usr/lib,lib*} -type l \( -lname '/lib/*' -o -lname '/usr/*' \))
	printf '%s\n' "$*" >"$dir.new/packages"
	publish "$dir"
}
