# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run the tests that depend on the server against the other supported versions, and print a Markdown table.

    python -m compat [NAME ...]     # by default, all rows but `repetitions` and the versions of `make test-all`

The exit code is 0 if all tests passed, 1 if one failed, and 2 for an unknown name.
"""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

from lab.binaries import OPENBAO, OPENBAO_2_7, VAULT, VAULT_1_19, VAULT_2_0, binary, identify
from lab.processes import LabError

TESTS = Path(__file__).resolve().parents[1]
SERVERS = {
    "vault-1.19": VAULT_1_19,
    "vault-1.21": VAULT,
    "vault-2.0": VAULT_2_0,
    "openbao-2.6": OPENBAO,
    "openbao-2.7": OPENBAO_2_7,
}
PATTERNS = (
    *("test_recover_*.py", "test_quorum.py", "test_vault_restore.py", "test_snapshot_backup.py", "test_escrow.py"),
    *("test_snapshot_reader.py", "test_key_recovery.py", "test_written_cluster.py"),
)
SUITES = ("restores", "proofs", "upgrades", "dependencies", "rollout", "kills", "repetitions")
"""Test files in this directory. They choose their own servers."""
BY_NAME = ("vault-1.21", "openbao-2.6", "repetitions")
"""These rows run only on request."""


def run_pytest(files: list[Path], environment: dict[str, str], dist: str = "loadfile") -> tuple[bool, str]:
    """Run pytest and show its output. Return whether it passed, and its counts and measurements."""
    options = ["--verbose", "--tb=short", "-rfEsP", "--show-capture=stdout", "--numprocesses=3", f"--dist={dist}"]
    # Otherwise, xdist starts the file with the fewest tests last, and that one takes longest.
    options.append("--no-loadscope-reorder")
    environment = {**os.environ, "LC_ALL": "C.UTF-8", **environment}
    command = [sys.executable, "-m", "pytest", *options, *map(str, files)]
    results: list[str] = []
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout or ():
            print(line, end="", flush=True)
            if match := re.match(r"Measured: (.+)|=+ (\d+ \w+.*) in [\d.]+s", line):
                results.append(match[1] or match[2])
    return process.returncode == 0, "; ".join(results)


def run_row(name: str, custom_binary: str) -> tuple[str, bool, str]:
    """Return the title of a row, and the result of `run_pytest`."""
    if name in SUITES:
        # These tests mostly wait, so all workers share them.
        dist = "load" if name in ("kills", "dependencies", "repetitions") else "loadfile"
        return name, *run_pytest([TESTS / "compat" / f"test_{name}.py"], {}, dist)
    try:
        server = identify(binary(SERVERS[name]) if name in SERVERS else Path(custom_binary))
    except LabError as error:
        print(error, file=sys.stderr)
        return name, False, "not run: the server is unavailable (see above)"
    files = sorted(file for pattern in PATTERNS for file in (TESTS / "integration").glob(pattern))
    return str(server), *run_pytest(files, {"VAULT_BIN": str(server.path)})


def main(names: list[str]) -> int:
    """Run the rows with these names, or the default rows. Return the exit code."""
    # These variables would replace the pinned versions.
    vault_binary, bao_binary, _product = (os.environ.pop(name, "") for name in ("VAULT_BIN", "BAO_BIN", "LAB_SERVER"))
    custom_binary = vault_binary or bao_binary
    known = [*SERVERS, *(["custom"] if custom_binary else []), *SUITES]
    if set(names) - set(known):
        print(f"Unknown name. Use: {' '.join(known)}. The name custom needs VAULT_BIN.", file=sys.stderr)
        return 2
    rows = [run_row(name, custom_binary) for name in names or (name for name in known if name not in BY_NAME)]
    print("\n| tested | result |\n| --- | --- |")
    for title, passed, details in rows:
        print(f"| {title} | {'' if passed else '**FAILED**: '}{details} |")
    return 0 if all(passed for _title, passed, _details in rows) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
