# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the HTML documentation of all modules and roles in build/docs, with the tools that also check the artefact."""

from __future__ import annotations

import hashlib
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from lab.cache import cache_directory, locked
from tools.checkout import ROOT, collect_garbage_rarely

COLLECTION = "custodes.security_dr"
OUTPUT = ROOT / "build" / "docs"
LOCK = ROOT / "tests" / "docs.requirements.lock"
VENV = ROOT / ".venv" / "docs"

EXTERNAL_LABELS = {
    "action_plugins": "plugins/action.html",
    "ansible_configuration_settings": "reference_appendices/config.html",
    "common_return_values": "reference_appendices/common_return_values.html",
}
"""Labels in the documentation of Ansible that the generated pages refer to."""


def install() -> None:
    """Install the tools into a separate environment, unless it is up to date with the lock file."""
    stamp = VENV / "installed.lock"
    if stamp.is_file() and stamp.read_bytes() == LOCK.read_bytes():
        return
    print("docs: installing the packages of tests/docs.requirements.lock", flush=True)
    shutil.rmtree(VENV, ignore_errors=True)
    uv = str(Path(sys.executable).with_name("uv"))
    install_options = ["--quiet", "--require-hashes", "--only-binary=:all:", "--requirement", str(LOCK)]
    subprocess.run([uv, "venv", "--no-config", "--quiet", "--python", sys.executable, str(VENV)], check=True)
    python = str(VENV / "bin" / "python")
    if subprocess.run(
        [uv, "pip", "install", "--no-config", "--link-mode=hardlink", "--python", python, *install_options], check=False
    ).returncode:
        # As in setup.sh: pip may reach a package index that uv cannot reach.
        pip = [sys.executable, "-m", "pip", "--python", python, "install", "--no-user", f"--prefix={VENV}"]
        subprocess.run([*pip, *install_options], check=True)
    collect_garbage_rarely(next(VENV.glob("lib/*/site-packages")))
    shutil.copyfile(LOCK, stamp)


def environment(collections: Path) -> dict[str, str]:
    """Return environment variables that make the tools load collections from only one directory."""
    return {
        **{name: value for name, value in os.environ.items() if name != "PYTHONPATH"},
        "PATH": f"{VENV / 'bin'}{os.pathsep}{os.environ.get('PATH', os.defpath)}",
        "ANSIBLE_COLLECTIONS_PATH": str(collections),
        "ANSIBLE_HOME": str(ROOT / ".venv" / "ansible-home"),
        "LC_ALL": "C.UTF-8",
    }


def _build_site(command: list[str], pages: Path, env: dict[str, str]) -> None:
    """Put the site into OUTPUT. Sphinx takes half a minute, so the cache keeps the site of the last pages."""
    sources = [(str(file.relative_to(pages)), file.read_bytes()) for file in sorted(pages.rglob("*")) if file.is_file()]
    digest = hashlib.sha256(repr((command, sources, LOCK.read_bytes())).encode()).hexdigest()[:16]
    site = cache_directory() / "docs" / digest
    with locked("docs"):
        if not site.exists():
            unfinished = site.with_name("unfinished")
            shutil.rmtree(site.parent, ignore_errors=True)
            subprocess.run([*command, str(pages), str(unfinished)], cwd=pages.parent, env=env, check=True)
            unfinished.rename(site)
        shutil.rmtree(OUTPUT, ignore_errors=True)
        shutil.copytree(site, OUTPUT)


def main() -> None:
    """Build the site. Raises subprocess.CalledProcessError if a tool reports a warning."""
    install()
    with tempfile.TemporaryDirectory(prefix="custodes-docs-") as directory:
        pages = Path(directory, "pages")
        pages.mkdir()
        env = environment(ROOT / ".venv" / "collections")
        generate = ["antsibull-docs", "collection", "--use-current", "--squash-hierarchy", "--fail-on-error"]
        subprocess.run([*generate, "--dest-dir", str(pages), COLLECTION], cwd=directory, env=env, check=True)
        links = [
            f".. _{label}:\n\n{label.replace('_', ' ').capitalize()}\n{'-' * len(label)}\n\n"
            f"See https://docs.ansible.com/ansible/latest/{page}\n"
            for label, page in EXTERNAL_LABELS.items()
        ]
        title = "Ansible's own documentation"
        Path(pages, "ansible.rst").write_text("\n".join([":orphan:", "", title, "=" * len(title), "", *links]))
        # Do not use the conf.py from antsibull-docs, because it downloads link inventories from other sites.
        settings = {
            "extensions": "sphinx_antsibull_ext",
            "html_theme": "sphinx_ansible_theme",
            "project": COLLECTION,
            "html_title": COLLECTION,
        }
        options = [f"-D{name}={value}" for name, value in settings.items()]
        _build_site(["sphinx-build", "-C", "-q", "-W", "--keep-going", *options], pages, env)
    print(f"docs: open {(OUTPUT / 'index.html').relative_to(ROOT)} in a browser")


if __name__ == "__main__":
    try:
        main()
    except subprocess.CalledProcessError as error:
        sys.exit(f"docs: {Path(error.cmd[0]).name} failed. See its output above.")
