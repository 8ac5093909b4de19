# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the collection on other controllers and hosts, and print a Markdown table.

    python -m matrix [NAME ...]     # NAME:unit runs only the steps with that word in their name

rows.py declares the rows. By default, all of them run.
Each row runs in its own copy of the checkout, and writes its output to build/matrix/NAME.log.
The exit code is 0 if all rows passed, 1 if one failed or could not run, and 2 for an unknown name.
"""

from __future__ import annotations

import os
import re
import shlex
import subprocess
import sys
import tempfile
from datetime import UTC, datetime
from pathlib import Path

from lab.binaries import python_binary
from lab.processes import LabError
from tools.checkout import ROOT, copy_checkout

from .rows import ROWS

OUTPUT = ROOT / "build" / "matrix"
FAILURE_LINES = 50
_UPGRADE = ("--upgrade", "--upgrade-strategy=eager", "--only-binary=:all:", "--no-compile")
"""With `eager`, pip also upgrades what the requirements depend on, such as botocore and urllib3."""
_VERSIONS = (
    "import ansible.release, platform;"
    "print(f'ansible-core {ansible.release.__version__}, Python {platform.python_version()}')"
)


def describe(code: int, output: str) -> str:
    """Return the result of a step from its exit code and output. A skipped scenario is not a success."""
    if code:
        return "**FAILED**"
    if "Skipping scenario " in output:
        return "**not run**"
    summaries = " ".join(re.findall(r"(\d+ (?:passed|skipped).*) in [\d.]+s", output))
    counts = {word: sum(map(int, re.findall(rf"(\d+) {word}", summaries))) for word in ("passed", "skipped")}
    return ", ".join(f"{count} {word}" for word, count in counts.items() if count) or "passed"


def _find_git_objects() -> str:
    command = ["git", "rev-parse", "--path-format=absolute", "--git-path", "objects"]
    return subprocess.check_output(command, cwd=ROOT, text=True).strip()


def run_row(name: str, checkout: Path) -> tuple[str, str]:
    """Run the steps of a row in the new directory `checkout`. Return the title and the results."""
    key, _colon, selection = name.partition(":")
    row, log_file = ROWS[key], OUTPUT / f"{name}.log"
    if not (steps := {step: command for step, command in row.steps.items() if selection in step}):
        return row.title, f"**not run**: the steps are {', '.join(row.steps)}"
    try:
        python = str(python_binary(row.python)) if row.python else ""
    except LabError as error:
        return row.title, f"**not run**: {' '.join(str(error).split())}"
    environment = {
        **os.environ,
        "PATH": f"{checkout}/.venv/bin{os.pathsep}{os.environ['PATH']}",
        "PYTHONPATH": str(checkout / "tests"),
        "LC_ALL": "C.UTF-8",
        "ANSIBLE_HOME": str(checkout / ".venv" / "ansible-home"),
        "ANSIBLE_CORE": row.core,
        "PYTHON_BIN": python,
        "LAB_SUITE": row.suite,
        "LAB_SERVER": row.server,
        # The copy has no history, and some tests install an earlier release.
        "GIT_ALTERNATE_OBJECT_DIRECTORIES": _find_git_objects(),
    }
    copy_checkout(checkout)
    with log_file.open("wb") as log, log_file.open(errors="replace") as reader:

        def run(*command: str) -> tuple[int, str]:
            code = subprocess.call(
                command, cwd=checkout, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
            return code, reader.read()

        print(f"{name}: the output is in {log_file.relative_to(ROOT)}", flush=True)
        if run("sh", "-c", "git init --quiet && tests/tools/setup.sh")[0]:
            return row.title, "setup: **FAILED**"
        requirements = [f"--requirement={file}" for file in row.upgraded]
        if requirements and run("python", "-m", "pip", "install", *_UPGRADE, *requirements)[0]:
            return row.title, "upgrade: **FAILED**"
        results = []
        for step, command in steps.items():
            code, output = run(*shlex.split(command))
            if code:
                # A CI server may not keep the log.
                print(*output.splitlines()[-FAILURE_LINES:], sep="\n")
            results.append(f"{step}: {describe(code, output)}")
            print(f"{name}: {results[-1]}", flush=True)
        return run("python", "-c", _VERSIONS)[1].strip() if row.python else row.title, "; ".join(results)


def main(names: list[str]) -> int:
    """Run the rows with these names, or all rows. Return the exit code."""
    if unknown := {name.partition(":")[0] for name in names} - set(ROWS):
        print(f"Unknown row: {' '.join(sorted(unknown))}. The rows are: {' '.join(ROWS)}", file=sys.stderr)
        return 2
    OUTPUT.mkdir(parents=True, exist_ok=True)
    table = "\n| row | tested | date | result |\n| --- | --- | --- | --- |"
    for name in names or ROWS:
        with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
            # Some tests run the Python of the checkout as another user.
            Path(directory).chmod(0o755)
            title, results = run_row(name, Path(directory, "checkout"))
        table += f"\n| `{name}` | {title} | {datetime.now(UTC):%Y-%m-%d} | {results} |"
    print(table)
    return int("**FAILED**" in table or "**not run**" in table)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
