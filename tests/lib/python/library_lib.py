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


WAIT, FOLLOW, ORDER = 1, 2, 4
IDLE, BUSY, AWAY, STUCK = range(4)
SETTINGS = {"consumer": [("read_bytes", ctypes.c_size_t)],
            "member": [("max_poll_ms", ctypes.c_uint32)],
            "worker": [("jobs", ctypes.c_uint32), ("lock_ms", ctypes.c_uint32)]}


class Reader:
    """A consumer of all partitions, or a member or worker of the group TOPIC-KIND"""

    def __init__(self, kind, name, flags=0, dev=None, **settings):
        class Config(ctypes.Structure):
            _fields_ = [("size", ctypes.c_size_t), ("mount", ctypes.c_char_p), *SETTINGS[kind],
                        ("flags", ctypes.c_uint64)]

        self.kind, self.group = kind, f"{name}-{kind}"
        self.pointer, self.message = ctypes.c_void_p(), Message()
        config = Config(ctypes.sizeof(Config), dev and dev.encode(), flags=flags,
                        **{"read_bytes": 65536, "jobs": 1, **settings})
        names = [name.encode()] + [self.group.encode()] * (kind != "consumer")
        self.error = lib[f"kbroker_{kind}_open"](ctypes.byref(self.pointer), *names,
                                                 ctypes.byref(config))
        if kind == "consumer" and not self.error:
            self.error = self.call("assign", -1, ctypes.c_int64(-2))

    def call(self, function, *args):
        return getattr(lib, f"kbroker_{self.kind}_{function}")(self.pointer, *args)

    def take(self, ms=60000):
        """The next value, 0 or an error"""
        ret = self.call("take" if self.kind == "worker" else "poll", ctypes.byref(self.message), ms)
        return text(self.message.value, self.message.value_len) if ret > 0 else ret

    def ack(self, kind=1, offset=None):
        job = self.message if offset is None else Message(offset=offset)
        return self.call("ack", ctypes.byref(job), kind, 0)

    def finish(self, ms=60000):
        """take(), and accept or commit"""
        value = self.take(ms)
        if isinstance(value, bytes) and self.kind != "consumer":
            return (self.ack() if self.kind == "worker" else self.call("commit")) or value
        return value

    def state(self):
        why = ctypes.create_string_buffer(1024)
        return self.call("state", why, ctypes.c_size_t(len(why))), why.value.decode()
