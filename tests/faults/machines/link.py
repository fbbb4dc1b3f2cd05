# SPDX-License-Identifier: GPL-2.0-only
"""The link between virtual machines (tools/vm/qemu/run --link), and a network namespace of this host on it, for
programs that would be too slow in an emulated machine.

Each frame is a datagram on loopback. QEMU sends those of machine N, the last byte of its address, from
127.0.0.N to the switch at 127.0.0.254, both with the link's port. The last byte of a MAC address is N, too.
"""
import contextlib
import fcntl
import os
import select
import socket
import struct
import subprocess
import threading
from collections.abc import Iterable

SWITCH = "127.0.0.254"
TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454ca, 2, 0x1000


class Link:
    """The switch for these machines, and the namespace with that address. Both exist until close()."""

    def __init__(self, machines: Iterable[int], address: str) -> None:
        self.switch = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.switch.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
        self.switch.bind((SWITCH, 0))
        self.port: int = self.switch.getsockname()[1]
        self.name = f"kbroker{self.port}"
        mac = bytes((0x52, 0x54, *map(int, address.split("."))))
        self.here, self.closed = mac[-1], False
        self.members = {*machines, self.here}
        self.card = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(self.card, TUNSETIFF, struct.pack("16sH22x", self.name.encode(), IFF_TAP | IFF_NO_PI))
        for command in (f"netns add {self.name}", f"link set {self.name} netns {self.name} address {mac.hex(':')}",
                        f"-n {self.name} addr add {address}/24 dev {self.name}", f"-n {self.name} link set {self.name} up",
                        f"-n {self.name} link set lo up"):
            subprocess.run(("ip", *command.split()), check=True)
        threading.Thread(target=self.relay, daemon=True).start()

    def relay(self) -> None:
        while not self.closed:
            with contextlib.suppress(OSError):  # at the end the card is gone
                ready, _, _ = select.select((self.card, self.switch.fileno()), (), (), 1)
                for source in ready:
                    self.deliver(os.read(source, 65536))

    def deliver(self, frame: bytes) -> None:
        """Send a frame to its destination, or a broadcast to all but its sender."""
        if len(frame) < 12:
            return
        for number in self.members - {frame[11]} if frame[0] & 1 else self.members & {frame[5]}:
            if number == self.here:
                os.write(self.card, frame)
            else:
                self.switch.sendto(frame, (f"127.0.0.{number}", self.port))

    def close(self) -> None:
        self.closed = True
        subprocess.run(("ip", "netns", "del", self.name), check=False)
