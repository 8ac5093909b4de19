# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A pseudo-terminal for the prompts of ansible-playbook."""

from __future__ import annotations

import os
import re
import select
import termios
from pathlib import Path


class Terminal:
    """A terminal on which a test types."""

    def __init__(self) -> None:
        self._keyboard, self._device = os.openpty()

    def close(self) -> None:
        os.close(self._keyboard)
        os.close(self._device)

    def attach(self, command: list[str]) -> list[str]:
        """Return the command with this terminal as its input. Start it in a new session."""
        # The first terminal that a new session opens becomes its controlling terminal.
        return ["sh", "-c", f'exec "$@" <>{os.ttyname(self._device)}', "sh", *command]

    def is_read_by(self, pid: int) -> bool:
        """Return whether Ansible polls for a key. It discards the input that arrives earlier."""
        flags = re.findall(r"flags:\s*(\d+)", Path(f"/proc/{pid}/fdinfo/0").read_text())[0]
        return bool(int(flags, 8) & os.O_NONBLOCK)

    def type(self, text: str) -> None:
        os.write(self._keyboard, text.encode())

    def read_echo(self) -> bytes:
        return _read_pending(self._keyboard)

    def read_unused(self) -> bytes:
        """Return the input that the shell would get, even without a line break."""
        mode = termios.tcgetattr(self._device)
        mode[3] &= ~termios.ICANON
        termios.tcsetattr(self._device, termios.TCSANOW, mode)
        return _read_pending(self._device)


def _read_pending(descriptor: int) -> bytes:
    return os.read(descriptor, 65536) if select.select([descriptor], [], [], 0)[0] else b""
