# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The other controllers and hosts. The other layers cover the newest ansible-core and Python, and Debian 12."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

from lab.binaries import OLDEST_PYTHON, SANITY_PYTHON

TEXT = {"backup and recovery with braces in the data": "pytest tests/matrix/test_templating.py"}
RECOVERY = {"recovery": "pytest tests/matrix/test_controller.py::test_recovery"}
DRILL = {"drill": "pytest tests/matrix/test_controller.py::test_drill"}
UNIT = {"unit": "python tests/layers.py unit-1 unit-2"}
DEMO = {"demo": "python -m demo"}
STORES = {
    "stores": "pytest tests/unit/vault/stores",
    "stores with servers": "pytest tests/integration/test_store_contract.py tests/integration/test_snapshot_stores.py",
}
HOST_STEPS = {
    f"`{name}`": f"python -m lab.molecule test {name}"
    for name in sorted(path.parent.name for path in Path(__file__).parents[2].glob("molecule/*/molecule.yml"))
}
CONTROLLERS = {
    ("2.16", "3.11"): TEXT | DRILL,
    ("2.17", "3.12"): RECOVERY,
    ("2.18", "3.12"): TEXT,
    ("2.20", "3.13"): RECOVERY,
    ("2.21", "3.14"): RECOVERY,
}
"""The steps by ansible-core series and Python, so that each series and each Python runs a recovery.

2.18 is the last series with the old templating. The row `older` has 2.19, which is the oldest for the unit tests.
"""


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
        upgraded: files of requirements whose newest releases replace the locked ones.
    """

    title: str
    steps: dict[str, str]
    core: str = ""
    python: str = ""
    suite: str = ""
    server: str = "vault"
    upgraded: tuple[str, ...] = ()


ROWS = {
    "newest": Row(
        "the newest libraries, without the locks",
        STORES | DEMO,
        server="openbao",
        upgraded=("meta/controller-requirements.txt", "meta/optional-requirements.txt"),
    ),
    "sanity": Row("ansible-core 2.21", {"sanity": "python -m tools.sanity"}, "2.21", SANITY_PYTHON),
    "older": Row("Debian 12's Python", UNIT | DEMO, python=OLDEST_PYTHON, server=""),
    **{
        f"{core}-py{python}": Row(f"ansible-core {core}, Python {python}", steps, core, python)
        for (core, python), steps in CONTROLLERS.items()
    },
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
