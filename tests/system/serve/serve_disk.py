# SPDX-License-Identifier: GPL-2.0-only
"""The descriptors through which the kernel makes its writes with FUA."""
import contextlib
import os
import re
from pathlib import Path

from serve_lib import WORK, sh, write

# A broker has created its journal after so many synced appends.
JOURNAL_SYNCS = 64
WITHOUT_DSYNC = f"""
int openat(int dir, const char *path, int flags, ...);

int open(const char *path, int flags, int mode)
{{
    return openat(-100 /* AT_FDCWD */, path, flags & ~{os.O_DSYNC}, mode);
}}

int open64(const char *path, int flags, int mode) __attribute__((alias("open")));
"""


def without_dsync():
    """Returns a library for LD_PRELOAD that makes the launcher open them without O_DSYNC."""
    library = WORK / "bin/without-dsync.so"
    if not library.exists():
        sh("gcc", "-shared", "-fPIC", "-o", library, write("without-dsync.c", WITHOUT_DSYNC))
    return library


def synchronous(broker):
    """Returns the kernel's descriptors that have O_DSYNC."""
    found = set()
    for path in Path(f"/proc/{broker.child('kernel')}/fdinfo").iterdir():
        with contextlib.suppress(FileNotFoundError):
            if int(re.search(r"flags:\s*(\d+)", path.read_text())[1], 8) & os.O_DSYNC:
                found.add(int(path.name))
    return found
