# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that the scan sees the files and the network of the host, which are those of process 1.

A drop-in with PrivateTmp, ProtectHome, InaccessiblePaths or PrivateNetwork shows the scan an empty place, and causes no
error.
"""

from __future__ import annotations

import os
import re
from contextlib import suppress

from .changes.inventory import Inventory, Reader
from .changes.routes import list_mounts

_SCANNED = re.compile(
    r"/\Z|/(?:dev/shm|etc|home|opt|root|run/user|tmp|usr(?!/lib/modules)|var(?:/log|/spool|/tmp|/www|\Z))(?:/|\Z)"
)
"""The service's own sandbox hides only other places, such as the kernel's modules."""


def add_hidden_places(reader: Reader, inventory: Inventory) -> None:
    """Add a blind spot for each mount that covers a scanned place only for this process."""
    proc = f"{reader.root}/proc"
    for path in filter(_SCANNED.match, list_mounts(reader.root)):
        # A network file system has no status, and is a blind spot already.
        own = reader.get_status(path)
        with suppress(OSError):
            if own and not os.path.samestat(own, os.lstat(f"{proc}/1/root{path}")):
                message = f"A mount hides the host's {path} from the scan. Check the drop-ins of the scanner's units."
                inventory.add_blind_spot(path, message)
    with suppress(OSError):
        if os.readlink(f"{proc}/self/ns/net") != os.readlink(f"{proc}/1/ns/net"):
            inventory.blind_spots.append(
                "The scan has its own network namespace, and sees no listener of the host. Check the drop-ins of the "
                "scanner's units."
            )
