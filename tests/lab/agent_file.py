# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Put a built agent on this machine."""

from pathlib import Path


def write_agent(path: Path, content: bytes) -> None:
    """Write the executable file."""
    path.write_bytes(content)
    path.chmod(0o755)
