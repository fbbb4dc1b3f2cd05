# SPDX-License-Identifier: GPL-2.0-only
"""With --kasan, a test's kernel has two processors, KASAN and lockdep."""
import errno
import shutil
import sys

from serve_filter import LANDLOCK_CREATE_RULESET, take_away
from serve_lib import BUILD, WORK, sh, write
from tap import equal

KASAN = "--kasan" in sys.argv
# That kernel loads libraries, which it can with --host-files and without Landlock.
KERNEL_OPTIONS = ("--host-files", *(("--memory", "768M") if KASAN else ()))
WRAPPER = """
#include <unistd.h>

int main(int argc, char **argv)
{
    char *words[200] = { argv[0], "ncpus=2", "devtmpfs.mount=1" };

    for (int i = 1; i < argc; i++)
        words[i + 2] = argv[i];
    return execveat(-1, KERNEL, words, environ, 0);
}
"""


def choose_kernel():
    if not KASAN:
        return
    shutil.copy(BUILD / "serve-smp/root.img", WORK / "bin")
    shutil.copy(BUILD / "serve-smp/linux", WORK / "kasan")
    sh("gcc", "-D_GNU_SOURCE", f'-DKERNEL="{WORK}/kasan"', "-o", WORK / "bin/linux",
       write("wrapper.c", WRAPPER))
    take_away(LANDLOCK_CREATE_RULESET, errno.ENOSYS)


def check_kernel(broker):
    if KASAN:
        equal("the kernel has two processors, KASAN and lockdep", broker.sh(
            "nproc; grep -cm1 __asan_load /proc/kallsyms; grep debug_locks /proc/lockdep_stats"
        ).split(), ["2", "1", "debug_locks:", "1"])
