# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by setup.sh: unpacks packages of Debian's archive into the cache, without installing them.
# Kernels come this way, since a test must not add a boot entry.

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

# archive ARCH SUITE...: from now on the functions here read these suites of Debian, with an apt that has
# sources, lists and archives of its own, and for which nothing is installed.
archive()
{
	local arch=$1 keyring=/usr/share/keyrings/debian-archive-keyring.gpg own suite mirror
	shift

	kb_has_apt || kb_skip "it needs a package of Debian's $1, and this machine has no apt"
	own=$KB_CACHE/apt/$arch$(printf -- '-%s' "$@")
	mkdir -p "$own/lists/partial" "$own/archives/partial"
	for suite; do
		case $suite in
		*-security) mirror=$(debian_mirror Debian-Security http://deb.debian.org/debian-security/) ;;
		*) mirror=$(debian_mirror Debian http://deb.debian.org/debian/) ;;
		esac
		echo "deb [signed-by=$keyring] $mirror $suite main"
	done >"$own/sources.list"
	apt_options=(-o Dir::Etc::SourceList="$own/sources.list" -o Dir::Etc::SourceParts=/dev/null
		     -o Dir::State::Lists="$own/lists" -o Dir::State::status=/dev/null -o Dir::Cache="$own"
		     -o Dir::Cache::Archives="$own/archives" -o Dir::Cache::pkgcache=pkgcache.bin -o Acquire::Languages=none
		     -o APT::Architecture="$arch" -o APT::Architectures="$arch")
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

# unpack_more DIR PACKAGE...: download packages and unpack them into DIR.new
unpack_more()
{
	local dir=$1.new
	shift

	mkdir -p "$dir/deb"
	(cd "$dir/deb" && archive_get download "$@") || exit
	extract "$dir" "$dir"/deb/*.deb
	rm -rf "$dir/deb"
}

# unpack DIR PACKAGE...: the same into a new directory
unpack()
{
	rm -rf "$1.new"
	unpack_more "$@"
}

# publish DIR: DIR.new is complete
publish()
{
	rm -rf "$1"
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
		[ -n "$kver" ] || kb_skip "Debian's $suite no longer has Linux $series for $flavour"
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

# unpack_headers KERNEL KVER
unpack_headers()
{
	local dir=$KB_CACHE/stock/$1/headers package=linux-headers-$2 depends options=("${apt_options[@]}") series suite

	kb_say "setup: unpacking $package into the cache"
	depends=$(archive_cache depends "$package" | sed -nE 's/.*Depends: (linux-([^ ]*-)?(headers|kbuild)-.*)/\1/p')
	# shellcheck disable=SC2046 # package names have no blanks
	unpack "$dir" "$package" $(grep headers <<<"$depends")
	if grep -q kbuild <<<"$depends"; then
		# The programs of kbuild run on this machine.
		[ "$(kb_kernel_arch "$1")" = "$(kb_host_arch)" ] || {
			read -r series suite _ < <(kb_kernel_row "$1")
			archive_of "$(kb_host_arch)" "$suite"
		}
		unpack_more "$dir" "$(grep kbuild <<<"$depends")"
		apt_options=("${options[@]}")
	fi
	[ -e "$dir.new/usr/src/$package/Makefile" ] || kb_die "$package is not complete without more of its packages: install it"
	# Debian's Makefile names the other package's by the path it would be installed at.
	[ -L "$dir.new/usr/src/$package/Makefile" ] || sed -i "s|/usr/src/|$dir/usr/src/|" "$dir.new/usr/src/$package/Makefile"
	printf '%s\n' "$2" >"$dir.new/release"
	publish "$dir"
}

# unpack_image KERNEL KVER: one package has the image and the modules, or each has its own
unpack_image()
{
	local dir=$KB_CACHE/stock/$1/image kver=$2 package packages=()

	for package in "linux-binary-unsigned-$kver" "linux-image-$kver" "linux-image-$kver-unsigned"; do
		! available "$package" || break
	done
	packages=("$package")
	for package in "linux-base-$kver" "linux-modules-$kver"; do
		! available "$package" || packages+=("$package")
	done
	kb_say "setup: unpacking Linux $kver into the cache"
	unpack "$dir" "${packages[@]}"
	quietly /sbin/depmod -b "$dir.new" "$kver"
	publish "$dir"
}

# fetch_headers KERNEL
fetch_headers()
{
	local kver

	kb_require_kernel "$1"
	! kb_kver "$1" >/dev/null || return 0
	find_kernel "$1"
	unpack_headers "$1" "$kver"
}

# fetch_image KERNEL: and other headers, if the archive has a newer release by now
fetch_image()
{
	local kver

	kb_require_kernel "$1"
	! kb_kernel_root "$1" >/dev/null || return 0
	find_kernel "$1"
	[ "$(kb_kver "$1" || true)" = "$kver" ] || unpack_headers "$1" "$kver"
	unpack_image "$1" "$kver"
}

# fetch_source SERIES SUITE
fetch_source()
{
	local dir=$KB_CACHE/linux-source-$1

	[ ! -e "$dir/version" ] || return 0
	archive_of "$(kb_host_arch)" "$2"
	available "linux-source-$1" || kb_skip "Debian's $2 no longer has the source of Linux $1"
	kb_say "setup: fetching the source of Linux $1 into the cache"
	unpack "$dir" "linux-source-$1"
	archive_cache show --no-all-versions "linux-source-$1" | sed -n 's/^Version: //p' >"$dir.new/version"
	publish "$dir"
}

# fetch_root ARCH PACKAGE...: a Debian of that architecture with these packages, which the tools are linked
# against and its machines run. No script of a package runs: /etc and /var are those of this machine.
fetch_root()
{
	local arch=$1 dir=$KB_CACHE/root/$1 link
	shift

	[ "$(kb_debian_release) $(kb_host_arch)" = "bookworm amd64" ] || kb_skip "programs for $arch are cross-built only on Debian bookworm"
	[ "$(cat "$dir/packages" 2>/dev/null)" != "$*" ] || return 0
	kb_say "setup: unpacking Debian for $arch into the cache"
	archive "$arch" bookworm bookworm-backports
	archive_get clean
	archive_get install --download-only --no-install-recommends "$@"
	rm -rf "$dir.new"
	extract "$dir.new" "$KB_CACHE/apt/$arch-bookworm-bookworm-backports"/archives/*.deb
	archive_get clean
	rm -rf "${dir:?}.new"/{etc,var,dev,proc,run,sys,tmp,home,root,usr/share/{doc,locale,man}}
	# The linker would follow these to this machine's libraries.
	while read -r link; do
		ln -sfnr "$dir.new$(readlink "$link")" "$link"
	done < <(find "$dir.new"/{usr/lib,lib*} -type l \( -lname '/lib/*' -o -lname '/usr/*' \))
	# An emulated machine would take minutes for it.
	[ ! -x "$dir.new/usr/bin/python3" ] || quietly /usr/bin/python3 -m compileall -q -s "$dir.new" -p / "$dir.new"/usr/lib/python3*
	printf '%s\n' "$*" >"$dir.new/packages"
	publish "$dir"
}
