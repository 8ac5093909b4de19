# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Give a secret to code that needs a file, without writing it to a disk."""

from __future__ import annotations

import ctypes
import errno
import os
from contextlib import ExitStack

_MFD_CLOEXEC = 1


def write_to_memory(stack: ExitStack, content: bytes) -> int:
    """Return the descriptor of an anonymous file with this content. It is closed with `stack`. Raises OSError."""
    # Portable builds of Python, such as that of conda-forge, have no os.memfd_create.
    create = getattr(ctypes.CDLL(None, use_errno=True), "memfd_create", None)
    descriptor = create(b"config", _MFD_CLOEXEC) if create else -1
    if descriptor < 0:
        number = ctypes.get_errno() if create else errno.ENOSYS
        raise OSError(number, os.strerror(number))
    file = stack.enter_context(os.fdopen(descriptor, "wb"))
    file.write(content)
    file.seek(0)
    return file.fileno()
