# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files through which the service and the other commands of its host communicate."""

from __future__ import annotations

import json
import os
import time
from pathlib import Path
from typing import Any

from ...base.disk.files import new_file, read_own_json
from ...base.errors import FileError
from ...base.waiting import attempts

GRACE_SECONDS = 60
"""An election, a restart of the service or a new chain may take this long."""
JOURNAL_ADVICE = "Read the journal: journalctl -u 'custodes-raft-log*'"
_PROOF_SECONDS = 3600


class Mailbox:
    """The messages ``status``, ``request`` and ``answer``. None of them needs to survive a restart."""

    def __init__(self, state_directory: str | Path) -> None:
        self.directory = Path(state_directory, "raft-log")

    def read(self, name: str) -> dict[str, Any]:
        try:
            return read_own_json(self.directory / f"{name}.json")
        except (FileNotFoundError, FileError):
            return {}

    def write(self, name: str, **content: Any) -> None:
        with new_file(self.directory / f"{name}.json", sync=False) as file:
            file.write(json.dumps(content).encode())

    def find_silence(self, now: float) -> str | None:
        """Return a message if the service shows no sign of life."""
        if abs(now - self.read("status").get("at", 0)) <= GRACE_SECONDS:
            return None
        return f"The service that archives the Raft log has not reported for {GRACE_SECONDS} s. {JOURNAL_ADVICE}"

    def find_problem(self, now: float) -> str | None:
        """Return why the archive does not meet its objective, or None."""
        return self.find_silence(now) or " ".join(self.read("status").get("problems", ())) or None

    def get_open_request(self) -> str | None:
        request = self.read("request").get("id")
        return None if request == self.read("answer").get("id") else request

    def request_proof(self) -> dict[str, Any]:
        """Return the fields of the proof's `Outcome`. Raises FileError."""
        if silence := self.find_silence(time.time()):
            raise FileError(silence)
        request = self.get_open_request() or os.urandom(8).hex()
        self.write("request", id=request)
        for _attempt in attempts(_PROOF_SECONDS, 0.2):
            answer = self.read("answer")
            if answer.pop("id", None) == request:
                return answer
            if silence := self.find_silence(time.time()):
                raise FileError(silence)
        raise FileError(f"The proof has not ended within {_PROOF_SECONDS} s. {JOURNAL_ADVICE}")
