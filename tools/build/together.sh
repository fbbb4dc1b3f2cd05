# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by what builds the module. Compiling the sources of a folder together takes a quarter of the
# time, most of which is spent on the kernel's headers. These functions write the sources that do so
# into TREE/kmod/together, and print their objects as Kbuild takes them.

# together_write TREE NAME: standard input becomes that source; one that has not changed keeps its time
together_write()
{
	local file=$1/kmod/together/$2.c

	mkdir -p "${file%/*}"
	cat >"$file.new"
	cmp -s "$file.new" "$file" || cp "$file.new" "$file"
	rm "$file.new"
	echo "together/$2.o"
}

# together_files TREE NAME FILE...: a source that includes these
together_files()
{
	local tree=$1 name=$2

	shift 2
	printf '#include "../%s"\n' "${@#kmod/}" | together_write "$tree" "$name"
}

# together_sources TREE FOLDER: the sources in that folder of kmod
together_sources()
{
	(cd "$1" && find "kmod/$2" -name '*.c' ! -name '*.mod.c' ! -name exports-gen.c ! -name 'bench*' ! -path '*/probes/*' | LC_ALL=C sort)
}

# together_module TREE: KBR_OBJECTS
together_module()
{
	local tree=$1 dir file files sum

	for dir in "$tree"/kmod/*/; do
		dir=$(basename "$dir") files=()
		case $dir in together|tests) continue ;; esac
		while read -r file; do
			# The macros of tracepoints work in one file only.
			if grep -q '^#define CREATE_TRACE_POINTS' "$tree/$file"; then
				file=${file#kmod/}
				echo "${file%.c}.o"
			else
				files+=("$file")
			fi
		done < <(together_sources "$tree" "$dir")
		[ ${#files[@]} = 0 ] || together_files "$tree" "$dir" "${files[@]}"
	done
	echo main.o
	# "kbroker upgrade" knows a new module by its srcversion, which leaves out what a source includes
	# from other folders.
	sum=$(cd "$tree" && find kmod uapi \( -path kmod/tests -o -path kmod/together \) -prune -o -name '*.[ch]' ! -name '*.mod.c' -print0 |
		LC_ALL=C sort -z | xargs -0 cat | sha256sum)
	echo "enum { KBR_SOURCES_${sum%% *} };" | together_write "$tree" sources
}

# together_tests TREE: KBR_TEST_OBJECTS
together_tests()
{
	local files i

	[ -d "$1/kmod/tests" ] || return 0
	mapfile -t files < <(together_sources "$1" tests)
	for ((i = 0; i < ${#files[@]}; i += 16)); do
		together_files "$1" "tests$((i / 16))" "${files[@]:i:16}"
	done
}
