# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run each `pip install` of the manual and of the kit's page as written, with the pip that comes with each Python."""

import re
import shutil
import subprocess

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit import page
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.kit.content import LOCK
from lab.binaries import PYTHONS, python_binary
from lab.documented import ROOT

PAGES = [ROOT / "README.md", ROOT / "CONTRIBUTING.md", ROOT / "tests/README.md", *sorted(ROOT.glob("docs/**/*.md"))]
COMMAND = re.compile(r"pip install (?:-|ansible)[^`#\n]*")


def find_commands():
    """Return each command once. Those of a controller come first, because the manual runs them in one environment."""
    texts = [path.read_text().replace(f"{page._COPY}/{LOCK}", LOCK) for path in PAGES]
    texts.append(page._PAGE.replace("{copy}/{lock}", LOCK))
    commands = dict.fromkeys(command.strip() for text in texts for command in COMMAND.findall(text))
    return sorted(commands, key=lambda command: LOCK not in command)


def install(version, commands, venv):
    subprocess.run([python_binary(version), "-m", "venv", venv], check=True)
    script = "\n".join([f". {venv}/bin/activate", "export PIP_NO_COMPILE=0", *commands, "ansible --version"])
    run = subprocess.run(["sh", "-ec", script], cwd=ROOT, input="", capture_output=True, text=True, check=False)
    shutil.rmtree(venv)
    assert run.returncode == 0, run.stdout[-1000:] + run.stderr[-3000:]


@pytest.mark.parametrize("version", PYTHONS)
def test_the_commands_of_a_controller(version, tmp_path):
    commands = [command for command in find_commands() if "tests/" not in command]
    assert len(commands) >= 3
    install(version, commands, tmp_path / "venv")


@pytest.mark.parametrize("version", PYTHONS)
def test_the_command_of_a_contributor(version, tmp_path):
    [command] = [command for command in find_commands() if "tests/" in command]
    install(version, [command, "molecule --version"], tmp_path / "venv")
