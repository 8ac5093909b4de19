# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remember which tests have passed on a tree, so that `make test-all` continues after an interruption."""

from __future__ import annotations

import hashlib
import json
import os
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

_SETTINGS = ("SEED", "VAULT_BIN", "BAO_BIN", "FLUENT_BIT_BIN", "LOKI_BIN", "LAB_SEAL", "LAB_SUITE")
"""Environment variables that change what a test proves."""


def hash_tree(root: Path, files: Iterable[Path], environment: Mapping[str, str]) -> str:
    """Return a name for the content of these files below `root`. Commits and times do not change it."""
    digest = hashlib.sha256(json.dumps([environment.get(name, "") for name in _SETTINGS]).encode())
    for name in sorted(files):
        content = hashlib.sha256((root / name).read_bytes()).hexdigest()
        digest.update(json.dumps([str(name), os.access(root / name, os.X_OK), content]).encode())
    return digest.hexdigest()[:16]


@dataclass(frozen=True)
class Memory:
    """A file with one line of JSON for each result: the step, the test, and passed, skipped or failed.

    Several processes append to it. The last result of a test counts. A step that is not pytest has the one test "".
    """

    path: Path

    def record(self, step: str, test: str, result: str) -> None:
        self.path.parent.mkdir(parents=True, exist_ok=True)
        # One write, so that the lines of two processes do not mix. The first newline ends a line that a kill has cut.
        with self.path.open("ab", buffering=0) as file:
            file.write(f"\n{json.dumps([step, test, result])}\n".encode())

    def read(self) -> dict[tuple[str, str], str]:
        """Return the last result by step and test."""
        results = {}
        for line in self.path.read_text().splitlines() if self.path.exists() else ():
            with suppress(ValueError):
                step, test, result = json.loads(line)
                results[step, test] = result
        return results

    def find_finished(self, step: str, tests: Sequence[str], *, is_independent: bool = False) -> set[str]:
        """Return those of the tests that need not run again.

        A test may rely on the earlier ones in its file, so an unfinished file runs again as a whole. A file that was
        skipped as a whole also runs again, because the machine may now have what it lacked.
        """
        results = self.read()
        groups: dict[str, list[str]] = {}
        for test in tests:
            groups.setdefault(test if is_independent else test.partition("::")[0], []).append(test)
        finished = set()
        for group in groups.values():
            if {results.get((step, test)) for test in group} in ({"passed"}, {"passed", "skipped"}):
                finished.update(group)
        return finished
