# SPDX-License-Identifier: GPL-2.0-only
"""Runs inside the user-mode kernel, and prints the result of the function in its argument."""
import ctypes
import errno
import json
import mmap
import os
import struct
import sys
import time

GETPID, TIME, CLOCK_GETTIME = 39, 201, 228
REALTIME, MONOTONIC, PROCESS, RAW, REALTIME_COARSE, COARSE, BOOTTIME, TAI = 0, 1, 2, 4, 5, 6, 7, 11
SERVED = (REALTIME, MONOTONIC, RAW, REALTIME_COARSE, COARSE, BOOTTIME, TAI)
ADJ_FREQUENCY, ADJ_TAI, ADJ_SETOFFSET, ADJ_TICK, ADJ_OFFSET_SINGLESHOT = 2, 128, 256, 16384, 32769
MREMAP_TO_ADDRESS = 3
libc = ctypes.CDLL(None, use_errno=True)
libc.syscall.restype = libc.time.restype = ctypes.c_long
pair = (ctypes.c_long * 2)()


def error(result):
    return errno.errorcode[ctypes.get_errno()] if result == -1 else None


def page(name):
    with open("/proc/self/maps") as maps:
        return next(int(line.split("-")[0], 16) for line in maps if name in line)


def from_kernel(clock):
    """The third argument is the one with which the vDSO asks the host."""
    libc.syscall(CLOCK_GETTIME, clock, pair, 1)
    return pair[0] * 10**9 + pair[1]


def adjust(modes, offset=0, frequency=0, tai=0, seconds=0, tick=0):
    timex = struct.pack("i4li3l3l112x", modes, offset, frequency, 0, 0, 0, tai, 0, 0, seconds, 0,
                        tick)
    if libc.adjtimex(ctypes.create_string_buffer(timex)) < 0:
        raise OSError(ctypes.get_errno(), "adjtimex")


def read():
    for _ in range(1000):
        for clock in SERVED:
            time.clock_gettime_ns(clock)
        libc.gettimeofday(pair, None)
        libc.time(None)


def disagreements():
    """Each reading of the vDSO must lie between two of the kernel, over several ticks."""
    wrong, ticks = {}, set()
    while len(ticks) < 5:
        ticks.add(from_kernel(COARSE))
        readings = {clock: (from_kernel(clock), time.clock_gettime_ns(clock), from_kernel(clock))
                    for clock in SERVED}
        readings["time"] = libc.syscall(TIME, None), libc.time(None), libc.syscall(TIME, None)
        readings["gettimeofday"] = (
            from_kernel(REALTIME) // 1000,
            libc.gettimeofday(pair, None) or pair[0] * 10**6 + pair[1],
            from_kernel(REALTIME) // 1000)
        wrong |= {name: three for name, three in readings.items() if list(three) != sorted(three)}
    return wrong


def changed():
    changes = {"set ahead": {"modes": ADJ_SETOFFSET, "seconds": 1000},
               "set back": {"modes": ADJ_SETOFFSET, "seconds": -500},
               "TAI": {"modes": ADJ_TAI, "tai": 37},
               "fast": {"modes": ADJ_TICK, "tick": 11000},
               "slow": {"modes": ADJ_TICK, "tick": 9000},
               "tuned": {"modes": ADJ_TICK | ADJ_FREQUENCY, "tick": 10000, "frequency": 300 << 16},
               "slewed": {"modes": ADJ_OFFSET_SINGLESHOT, "offset": -100000}}
    wrong = {}
    for name, change in changes.items():
        before = time.monotonic_ns()
        adjust(**change)
        if (found := before > time.monotonic_ns() and "a step back" or disagreements()):
            wrong[name] = found
    return wrong


def until_input():
    """Reads without a pause, and returns the number of steps back and the disagreements."""
    os.set_blocking(0, False)
    print("reading", flush=True)
    back, last = 0, 0
    while not sys.stdin.buffer.read(1):
        for now in [*(time.monotonic_ns() for _ in range(10000)), from_kernel(MONOTONIC)]:
            back, last = back + (now < last), now
    return back, disagreements()


def bad_arguments():
    if not (child := os.fork()):
        libc.clock_gettime(MONOTONIC, None)
        os._exit(0)
    return (os.WTERMSIG(os.waitpid(child, 0)[1]),
            error(libc.syscall(CLOCK_GETTIME, MONOTONIC, None, 1)),
            error(libc.clock_gettime(PROCESS, None)),
            [error(libc.clock_gettime(clock, pair)) for clock in (10, 12, 33, 1 << 30)])


def change_pages():
    clocks, size = page("[vvar]"), ctypes.c_size_t(mmap.PAGESIZE)
    written = libc.pwrite(os.open("/proc/self/mem", os.O_RDWR), b"x", 1, ctypes.c_long(clocks))
    return [error(written),
            error(libc.mprotect(ctypes.c_void_p(clocks), size, mmap.PROT_READ | mmap.PROT_WRITE)),
            *(error(libc.mremap(ctypes.c_void_p(start), size, size, MREMAP_TO_ADDRESS,
                                ctypes.c_void_p(1 << 40))) for start in (clocks, page("[vdso]")))]


def from_vdso_page():
    """Makes other calls from a private copy of the vDSO's page, marked as those for the host."""
    # mov %rdi,%rax; mov %rsi,%rdi; mov %rdx,%rsi; mov $1,%edx; syscall; ret
    code = bytes.fromhex("4889f8 4889f7 4889d6 ba01000000 0f05 c3")
    start = page("[vdso]")
    libc.mprotect(ctypes.c_void_p(start), mmap.PAGESIZE,
                  mmap.PROT_READ | mmap.PROT_WRITE | mmap.PROT_EXEC)
    address = ctypes.memmove(start + mmap.PAGESIZE - len(code), code, len(code))
    call = ctypes.CFUNCTYPE(*[ctypes.c_long] * 3, ctypes.c_void_p)(address)
    clocks = [clock for clock in SERVED if clock != MONOTONIC and not (
        from_kernel(clock) <= (call(CLOCK_GETTIME, clock, pair) or pair[0] * 10**9 + pair[1])
        <= from_kernel(clock))]
    return call(GETPID, MONOTONIC, None) == os.getpid(), clocks, disagreements()


print(json.dumps(globals()[sys.argv[1]]()))
