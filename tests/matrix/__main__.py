# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the collection on other controllers and hosts, and print a Markdown table.

    python -m matrix [NAME ...]     # NAME:unit runs only the steps with that word in their name

By default, all rows run but `oldest`, `older` and `sanity`, which are layers of tests/layers.py. The other layers cover
the newest ansible-core with the Python of .python-version, and Debian 12.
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
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from lab.binaries import OLDEST_PYTHON, SANITY_PYTHON, python_binary
from lab.processes import LabError
from tools.checkout import ROOT, copy_checkout

OUTPUT = ROOT / "build" / "matrix"
FAILURE_LINES = 50
CONTROLLERS = {"2.19": ("3.11", "3.13"), "2.20": ("3.13", "3.14"), "2.21": ("3.12", "3.14"), "2.22": ("3.14",)}
"""Python versions by ansible-core series."""
TEXT_STEPS = {"backup and recovery with braces in the data": "pytest tests/matrix/test_templating.py"}
PLAYBOOK_STEPS = {"recovery and drill": "pytest tests/matrix/test_controller.py"}
CONTROLLER_STEPS = {"unit": "python tests/layers.py --parallel unit-1 unit-2", **PLAYBOOK_STEPS}
HOST_STEPS = {
    f"`{name}`": f"python -m lab.molecule test {name}"
    for name in sorted(path.parent.name for path in ROOT.glob("molecule/*/molecule.yml"))
}
_VERSIONS = (
    "import ansible.release, platform;"
    "print(f'ansible-core {ansible.release.__version__}, Python {platform.python_version()}')"
)


@dataclass(frozen=True)
class Row:
    """One row of the table.

    Attributes:
        title: text of the first column. For a controller, the exact versions replace it.
        steps: command lines by name.
        core: ansible-core series; empty for the locked version, which is the newest for the Python.
        python: Python version of the controller; empty for the default.
        suite: Debian release of the hosts; empty for the default.
        server: the value of LAB_SERVER.
    """

    title: str
    steps: dict[str, str]
    core: str = ""
    python: str = ""
    suite: str = ""
    server: str = "vault"


ROWS = {
    **{
        f"{core}-py{python}": Row(f"ansible-core {core}, Python {python}", CONTROLLER_STEPS, core, python)
        for core, pythons in CONTROLLERS.items()
        for python in pythons
    },
    "sanity": Row("ansible-core 2.21", {"sanity": "python -m tools.sanity"}, "2.21", SANITY_PYTHON),
    "oldest": Row("ansible-core 2.16", TEXT_STEPS, "2.16", "3.11"),
    # The unit tests need ansible-core 2.19.
    **{
        f"{core}-py3.12": Row(f"ansible-core {core}, Python 3.12", TEXT_STEPS | PLAYBOOK_STEPS, core, "3.12")
        for core in ("2.16", "2.17", "2.18")
    },
    "older": Row("Debian 12's Python", {"demo": "python -m demo"}, python=OLDEST_PYTHON, server=""),
    "pip": Row("the manual's `pip install` with each Python", {"tests": "pytest tests/matrix/test_pip_commands.py"}),
    "debian-13": Row("Debian 13 hosts", HOST_STEPS, suite="trixie"),
    "python-3.9": Row("a host with Python 3.9", {"tests": "pytest tests/matrix/test_python_3_9.py"}),
    "distributions": Row(
        "apt repository; RHEL and SUSE, **simulated**", {"tests": "pytest tests/matrix/test_distributions.py"}
    ),
    "arm64": Row("arm64, **emulated**", {"tests": "pytest tests/matrix/test_arm64.py"}),
    "ee": Row(
        "execution environment on a Debian base image", {"tests": "pytest tests/matrix/test_execution_environment.py"}
    ),
}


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
    for name in names or [name for name in ROWS if name not in ("oldest", "older", "sanity")]:
        with tempfile.TemporaryDirectory(prefix="custodes-") as directory:
            # Some tests run the Python of the checkout as another user.
            Path(directory).chmod(0o755)
            title, results = run_row(name, Path(directory, "checkout"))
        table += f"\n| `{name}` | {title} | {datetime.now(UTC):%Y-%m-%d} | {results} |"
    print(table)
    return int("**FAILED**" in table or "**not run**" in table)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
