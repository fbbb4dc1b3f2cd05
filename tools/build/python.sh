# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by common.sh: the Python environment of all scripts and tests. "setup.sh python" makes it
# from requirements.txt, and it is first in PATH, also in the test machines.

KB_PYTHON_VERSION=3.15
# Each list has its own, so that a clone with another list does not replace one that is in use.
KB_PYTHON=$(cksum <"$KB_TOP/tools/build/requirements.txt")
KB_PYTHON=$KB_CACHE/python$KB_PYTHON_VERSION-${KB_PYTHON% *}
[[ $PATH = "$KB_PYTHON/bin:"* ]] || export PATH=$KB_PYTHON/bin:$PATH

# kb_has_python [DIR]: that environment is complete, and its interpreter still exists
kb_has_python()
{
	local dir=${1:-$KB_PYTHON}

	[[ -e $dir/complete && -x $dir/bin/python3 ]]
}

# kb_need_python: makes the environment if it is missing, without waiting for other set-ups if not
kb_need_python() { kb_has_python || "$KB_TOP/tools/build/setup.sh" python >&2; }

# kb_python_for_machine [ARCH]: two assignments for a test machine's first process. PYTHON is the
# directory of python3, and every user must be able to enter those in PYTHON_PARENTS.
kb_python_for_machine()
{
	local bin dir parents=''

	bin=$KB_PYTHON$(kb_arch_suffix "${1:-$(kb_host_arch)}")/bin
	kb_has_python "${bin%/bin}" || return 0
	for dir in "$bin" "$(realpath "$bin/python3")"; do
		while dir=${dir%/*}; [ -n "$dir" ]; do
			parents+=" ${dir@Q}"
		done
	done
	printf 'PYTHON=%q\nPYTHON_PARENTS=(%s)\n' "$bin" "$parents"
}
