# SPDX-License-Identifier: GPL-2.0-only
"""The columns of the table: what can happen to a file."""
import os
import shutil

from disk import BLOCK, opened

ALL = ("removed", "emptied", "short", "bit-start", "bit-middle", "bit-end", "unreadable", "earlier")


def used(data):
    """Preallocated zeros are no content."""
    content = data.rstrip(b"\0")
    return content if content and len(data) - len(content) > 64 else data


def last_batch(data):
    at = last = 0
    while length := int.from_bytes(data[at + 8:at + 12], "big"):
        last, at = at, at + 12 + length
    return last


def middle(data):
    """Return the first position from the middle on that is no padding."""
    content = used(data)
    rest = content[len(content) // 2:].lstrip(b"\0 \n")
    return len(content) - len(rest) if rest else len(content) // 2


def flipped(data, at):
    """The lowest clear bit is set, so that a number grows and most often stays a number."""
    return data[:at] + bytes((data[at] ^ (~data[at] & data[at] + 1 & 0xFF or 1),)) + data[at + 1:]


def result(damage, data, versions):
    """Return the bytes that a damage leaves, or its name if it leaves none that can be read.
    @versions are the file's former contents, the oldest first."""
    if damage == "removed":
        return damage
    if damage == "earlier":
        return next((old for old in reversed(versions)
                     if old.rstrip(b"\0") != data.rstrip(b"\0")), data)
    if damage == "emptied" or not data:
        return b""
    if damage == "unreadable":
        return damage
    if damage == "short":
        # A text that ends with a whole line is the harder case.
        is_text = data.isascii() and b"\0" not in data
        return data[:is_text and data.rfind(b"\n", 0, -1) + 1 or middle(data)]
    if damage == "bit-offset":
        return flipped(data, last_batch(data) + 7)
    end = max(len(used(data).rstrip()) - 1, 0)
    return flipped(data, {"bit-start": 0, "bit-middle": middle(data), "bit-end": end}[damage])


def inflict(disk, name, damage, data, versions):
    """Damage the file or directory durably, and return a description."""
    path, left = disk.root / name, result(damage, data, versions)
    if damage == "unreadable":
        disk.break_block(name, middle(data) // BLOCK)
        return f"block {middle(data) // BLOCK} is unreadable"
    if damage == "removed":
        (shutil.rmtree if path.is_dir() else os.unlink)(path)
        with opened(path.parent) as fd:
            os.fsync(fd)
        return damage
    if damage == "earlier":
        # As with rsync and tar, the file gets a new inode.
        mode = path.stat().st_mode
        path.unlink()
        path.write_bytes(left)
        path.chmod(mode)
    at = len(os.path.commonprefix((data, left)))
    with opened(path, os.O_WRONLY) as fd:
        if damage.startswith("bit"):
            os.pwrite(fd, left[at:at + 1], at)
        else:
            os.ftruncate(fd, len(left))
        os.fsync(fd)
    near = slice(max(at - 40, 0), at + 40)
    return f"{len(data)} bytes became {len(left)}, and differ from {at} on:\n" \
           f"before {data[near]}\nafter  {left[near]}"
