# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced after common.sh by the scripts that build a kernel of our own.

# kb_source_newest [arm64]: the source of Linux 7.3 with tools/vm/uml/patches, or without them for
# arm64. It is unpacked on first use, and when the package or a patch changes.
kb_source_newest()
{
	local package=$KB_CACHE/linux-source-7.3 version dir patch
	local patches=("$KB_TOP"/tools/vm/uml/patches/*.patch) initials=ux

	[ "${1:-}" != arm64 ] || patches=(/dev/null) initials=a
	[ -e "$package/version" ] || kb_die "the source of Linux 7.3 is missing: run tools/build/setup.sh source-7.3"
	version="$(cat "$package/version") $(cat "${patches[@]}" | sha256sum | cut -c1-16)"
	dir=$KB_CACHE/src/linux-source-7.3-$(printf '%s' "$version" | sha256sum | cut -c1-8)
	mkdir -p "$KB_CACHE/src"
	(
		flock 9
		[ ! -e "$dir/.kbroker-version" ] || exit 0
		kb_say "unpacking linux-source-7.3 ${version% *}"
		rm -rf "$dir"
		mkdir "$dir"
		tar -C "$dir" --strip-components=1 -I 'xz -T0' --exclude='*/drivers/gpu/*.[ch]' --exclude='*/drivers/media/*.[ch]' \
			--exclude='*/drivers/net/*/*.[ch]' --exclude='*/sound/*.[ch]' \
			--exclude="*/arch/[!$initials]*/*.[chS]" --exclude='*/arch/*.dts*' \
			--exclude='*/Documentation/*.rst' --exclude='*/devicetree/*' \
			--exclude='*/tools/testing/*' \
			--exclude='*/tools/perf/*' -xf "$package/usr/src/linux-source-7.3.tar.xz" || exit 1
		for patch in "${patches[@]}"; do
			patch -s -d "$dir" -p1 <"$patch" >&2 || exit 1
		done
		echo "$version" >"$dir/.kbroker-version"
	) 9>"$KB_CACHE/src/.lock" || kb_die "cannot unpack and patch the source of Linux 7.3"
	printf '%s\n' "$dir"
}

# kb_options FILE...: the options of those files. A line "-CONFIG_X" takes back the earlier ones for X.
# Comments are left out, so that a change of them builds no kernel.
kb_options()
{
	awk '/^-CONFIG_/ { for (i = 0; i < n; i++) if (index(lines[i], substr($0, 2) "=") == 1) lines[i] = "#"; next }
	     { lines[n++] = $0 }
	     END { for (i = 0; i < n; i++) if (lines[i] ~ /^(# )?CONFIG_/) print lines[i] }' "$@"
}

# kb_build_kernel NAME SOURCE ARCH OPTIONS FLAGS [SCRIPT]: builds a kernel with nothing but OPTIONS,
# unless the cache has it, and prints its directory. FLAGS are words for make. SCRIPT is called in
# place of gcc, and can keep temporary files in the folder "precompiled".
kb_build_kernel()
{
	local name=$1 source=$2 arch=$3 config=$4 flags=$5 script=${6:-}
	local key out dropped kmake cross=''

	[[ $arch != arm64 || $(kb_host_arch) = arm64 ]] || cross=$(kb_triplet arm64)-
	# A module needs the compiler of its kernel, so a new compiler builds a new kernel.
	key="$config $flags $("${cross}gcc" -dumpfullversion)"
	[ -z "$script" ] || key+=" $(grep -vE '^\s*#( |$)' "$script")"
	key="$(cat "$source/.kbroker-version") $(printf '%s' "$key" | sha256sum | cut -c1-16)"
	# one directory per set of options: clones with others don't rebuild each other's
	out=$KB_CACHE/$name-$(printf '%s' "$key" | sha256sum | cut -c1-8)
	mkdir -p "$out"
	exec 9>"$out.lock"
	flock 9
	if [ "$(cat "$out/.kbroker-key" 2>/dev/null)" != "$key" ]; then
		kb_say "building the kernel $name once, which takes up to 15 minutes on two cores"
		kb_say "its log is $out/build.log"
		# After an error, make can go on. A crash of this machine may have damaged files.
		grep -qs '^make: \*\*\*' "$out/build.log" || rm -rf "$out"
		mkdir -p "$out"
		printf '%s\n' "$config" >"$out/fragment"

		# This does not use ccache, which takes a seventh more time: every file reads the options, so
		# that a build with others would find nothing in the cache.
		kmake=(env KBUILD_BUILD_TIMESTAMP="Thu Jan  1 00:00:00 UTC 1970" KBUILD_BUILD_USER=kbroker KBUILD_BUILD_HOST=kbroker
		       make -C "$source" O="$out" ARCH="$arch" CROSS_COMPILE="$cross")
		if [ -n "$script" ]; then
			# The cache is shared, so the commands must not name one clone.
			install "$script" "$out/cc"
			kmake+=(CC="$out/cc")
		fi
		"${kmake[@]}" -s KCONFIG_ALLCONFIG="$out/fragment" allnoconfig >"$out/build.log" 2>&1 ||
			{ tail -20 "$out/build.log" >&2; kb_die "the configuration failed"; }
		# allnoconfig drops what has an unmet dependency without a word
		if dropped=$(grep '^CONFIG' "$out/fragment" | grep -vxFf "$out/.config"); then
			kb_die "options the kernel did not take: $dropped"
		fi
		# shellcheck disable=SC2086
		"${kmake[@]}" $flags -j"$KB_JOBS" all 2>&1 | tee -a "$out/build.log" |
			kb_progress "the kernel $name" >/dev/null ||
			{ grep -E 'error|Error' "$out/build.log" | tail -20 >&2; kb_die "the kernel did not build"; }
		rm -rf "$out/precompiled"
		echo "$key" >"$out/.kbroker-key"
	fi
	exec 9>&-
	printf '%s\n' "$out"
}
