# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The files and the metadata of the checkout, and virtual environments for its tools."""

from __future__ import annotations

import ast
import re
import shutil
import subprocess
import sys
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import yaml

ROOT = Path(__file__).resolve().parents[2]


def role_defaults(role):
    """Return the defaults of a role. They have the values that they get without vault_rpo and groups."""
    defaults = yaml.safe_load((ROOT / "roles" / role / "defaults" / "main.yml").read_text())
    for name, value in defaults.items():
        if match := re.fullmatch(r"{{ vault_rpo \| default\((\d+), true\) }}", str(value)):
            defaults[name] = int(match[1])
        elif match := re.fullmatch(r"{{ __\w+_(?:derived|defaults)\.[\w.]+ \| default\(([^_]*)\) }}", str(value)):
            defaults[name] = ast.literal_eval(match[1])
        elif value == "{{ __fluent_bit_default_inputs }}":
            template = yaml.safe_load((ROOT / "roles" / role / "vars" / "main.yml").read_text())[value.strip("{} ")]
            defaults[name] = ast.literal_eval(re.search(r"default\((.*)\)", template)[1])
        elif match := re.fullmatch(r"{{ __vault_snapshot_plan\.(\w+) }}", str(value)):
            # Imported here, because this file also serves tools that run without the collection.
            from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import objective

            defaults[name] = getattr(objective.derive_plan(None, datetime.now(UTC)), match[1])
    return defaults


def find_runbook_pointers() -> dict[Path, Path]:
    """Return the runbook that each pointer leads to. A pointer is a page that keeps the link of an installed rule."""
    pointers = {}
    for page in ROOT.glob("docs/runbooks/alerts/*.md"):
        if match := re.fullmatch(r"# \w+\n\nSee \[the runbook\]\((.+)\)\.\n", page.read_text()):
            pointers[page] = page.with_name(match[1])
    return pointers


def list_private_plugins(root: Path) -> list[Path]:
    """Return the files of the plugins that only the collection's roles and playbooks use."""
    return sorted(root.glob("plugins/*/_[!_]*.py"))


def find_plugins(kind: str) -> dict[str, Path]:
    """Return the files in a directory such as ``modules``, by the name that a task uses."""
    return dict(sorted((file.stem, file) for file in (ROOT / "plugins" / kind).glob("*.py")))


def get_import_name(name: str, kind: str = "modules") -> str:
    """Return the name under which Python imports a module or an action."""
    return f"ansible_collections.custodes.security_dr.plugins.{kind}.{name}"


def read_galaxy() -> dict[str, Any]:
    """Return the content of galaxy.yml."""
    return dict(yaml.safe_load((ROOT / "galaxy.yml").read_text()))


def create_venv(venv: Path, lock: Path) -> None:
    """Create a virtual environment with only the packages of a lock file. Raises subprocess.CalledProcessError."""
    uv, python = str(Path(sys.executable).with_name("uv")), str(venv / "bin" / "python")
    options = ["--quiet", "--require-hashes", "--only-binary=:all:", "--requirement", str(lock)]
    subprocess.run([uv, "venv", "--no-config", "--quiet", "--python", sys.executable, str(venv)], check=True)
    if subprocess.call([uv, "pip", "install", "--no-config", "--link-mode=hardlink", "--python", python, *options]):
        # As in setup.sh: pip may reach a package index that uv cannot reach.
        pip = [sys.executable, "-m", "pip", "--python", python, "install", "--no-user", f"--prefix={venv}"]
        subprocess.run([*pip, *options], check=True)


def collect_garbage_rarely(site_packages: Path) -> None:
    """Speed up the tools of a virtual environment that build large trees of objects, such as Sphinx and pylint."""
    (site_packages / "custodes_gc.pth").write_text("import gc; gc.set_threshold(200_000)\n", encoding="utf-8")


def files() -> list[Path]:
    """Return the existing files that git tracks or would add, relative to the root of the checkout.

    Raises subprocess.CalledProcessError outside a git checkout.
    """
    listing = subprocess.run(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT,
        check=True,
        stdout=subprocess.PIPE,
    )
    names = {Path(name) for name in listing.stdout.decode().split("\0") if name}
    return sorted(name for name in names if (ROOT / name).is_file())


def copy_checkout(target: Path) -> None:
    """Replace `target` by a copy of the files that git tracks or would add."""
    shutil.rmtree(target, ignore_errors=True)
    for name in files():
        destination = target / name
        destination.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, destination, follow_symlinks=False)
