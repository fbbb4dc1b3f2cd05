# SPDX-License-Identifier: GPL-2.0-only
"""libkbroker and its messages, through ctypes."""
import ctypes
import os
import shutil

LIBRARY = os.path.join(os.path.dirname(shutil.which("kbroker")), "libkbroker.so.0")
lib = ctypes.CDLL(LIBRARY)


class Message(ctypes.Structure):
    _fields_ = [("key", ctypes.c_void_p), ("key_len", ctypes.c_size_t), ("value", ctypes.c_void_p),
                ("value_len", ctypes.c_size_t), ("headers", ctypes.c_void_p), ("headers_len", ctypes.c_size_t),
                ("headers_count", ctypes.c_uint32), ("partition", ctypes.c_int32), ("offset", ctypes.c_int64),
                ("timestamp", ctypes.c_int64), ("leader_epoch", ctypes.c_int32)]


class Header(ctypes.Structure):
    _fields_ = [("key", ctypes.c_void_p), ("key_len", ctypes.c_size_t), ("value", ctypes.c_void_p), ("value_len", ctypes.c_size_t)]


def text(pointer, length):
    return None if pointer is None else ctypes.string_at(pointer, length)
