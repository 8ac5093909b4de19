# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tasks of one run have found out about its kit. Ansible removes the directory at the end of the run."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

from ansible import constants

from ...module_utils.base.disk.files import read_json

DIRECTORY = Path(constants.DEFAULT_LOCAL_TMP, "custodes-kit")
FETCHED = DIRECTORY / "fetched"
"""Has the kit's group_vars after a fetch. Ansible reads each file only once, so the vars plugin _kit reads these."""
EARLIER = DIRECTORY / "earlier"
"""Has the saved servers or the Helm release of an earlier time, if the run recovers that time."""


def keep(name: str, value: Any) -> None:
    """Keep a JSON value for the later tasks. It must have no secret in clear."""
    # Not through base/: the directory is private to this run.
    DIRECTORY.mkdir(exist_ok=True)
    # Not through base/: the directory is private to this run.
    (DIRECTORY / name).write_text(json.dumps({name: value}))


def get(name: str, default: Any = None) -> Any:
    """Return the value that `keep` has got."""
    return read_json(DIRECTORY / name)[name] if (DIRECTORY / name).exists() else default


def find_earlier() -> Path | None:
    """Return EARLIER if it exists."""
    return EARLIER if EARLIER.exists() else None
