# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Simulate the distance between two sites: hold each packet of a TUN device for a fixed time.

    python3 delay.py DEVICE SECONDS

It runs on the lab's router, and needs no netem, which some kernels lack. It loses and reorders nothing by itself.
"""

import fcntl
import os
import select
import struct
import sys
import time
from collections import deque

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000


def main(name: str, seconds: float) -> None:
    """Return each packet to the kernel after the delay, until the process ends."""
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", name.encode(), IFF_TUN | IFF_NO_PI))
    packets: deque[tuple[float, bytes]] = deque()
    while True:
        if select.select([device], [], [], max(0.0, packets[0][0] - time.monotonic()) if packets else None)[0]:
            packets.append((time.monotonic() + seconds, os.read(device, 65536)))
        while packets and packets[0][0] <= time.monotonic():
            os.write(device, packets.popleft()[1])


if __name__ == "__main__":
    main(sys.argv[1], float(sys.argv[2]))
