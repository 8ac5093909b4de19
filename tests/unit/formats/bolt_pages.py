# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the pages of a bbolt database."""

import struct

PAGE = 4096


def leaf(entries: dict[bytes, bytes]) -> bytes:
    elements, content = b"", b""
    for number, (key, value) in enumerate(sorted(entries.items())):
        distance = 16 * (len(entries) - number) + len(content)
        elements += struct.pack("=IIII", 0, distance, len(key), len(value))
        content += key + value
    return struct.pack("=QHHI", 0, 2, len(entries), 0) + elements + content


def branch(children: dict[bytes, int]) -> bytes:
    elements, content = b"", b""
    for number, (key, page) in enumerate(children.items()):
        elements += struct.pack("=IIQ", 16 * (len(children) - number) + len(content), len(key), page)
        content += key
    return struct.pack("=QHHI", 0, 1, len(children), 0) + elements + content


def meta(root: int, transaction: int) -> bytes:
    content = struct.pack("=IIIIQQQQQ", 0xED0CDAED, 2, PAGE, 0, root, 0, 0, 0, transaction)
    checksum = 14695981039346656037
    for byte in content:
        checksum = (checksum ^ byte) * 1099511628211 % 2**64
    return bytes(16) + content + struct.pack("=Q", checksum)


def with_configurations(current: bytes, outdated: bytes = b"") -> bytes:
    roots = [leaf({b"config": bytes(16) + leaf({b"latest_config": value})}) for value in (outdated, current)]
    return b"".join(page.ljust(PAGE, b"\0") for page in [meta(2, 8), meta(3, 9), *roots])
