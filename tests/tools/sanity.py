# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run `ansible-test sanity` on a copy of the checkout, without changes in the home directory of the developer.

ansible-test requires a checkout at .../ansible_collections/custodes/security_dr, removes PIP_* variables, and downloads
pip from a server that not every network can reach. So it runs on a copy of the checkout with a HOME in the cache
directory. That HOME has a pip.conf with the current pip settings, and a bootstrap of pip that needs no download.
"""

from __future__ import annotations

import ast
import os
import re
import subprocess
import sys
from importlib.util import find_spec
from pathlib import Path

from lab.cache import cache_directory, locked
from tools.checkout import collect_garbage_rarely, copy_checkout

HALVES = [
    ["--skip-test=pylint", "--skip-test=pep8"],
    # These two take more than a minute for tests/, which is not shipped and which ruff checks.
    ["--test=pylint", "--test=pep8", "--exclude=tests/"],
]
"""Arguments of two runs that take about the same time. They share no virtual environment, so they run side by side."""

_VERSION = f"{sys.version_info.major}.{sys.version_info.minor}"
_SITE_PACKAGES = f".ansible/test/venv/sanity*/{_VERSION}/*/lib/*/site-packages"

GET_PIP = '''"""Replacement of get-pip.py that runs pip from the wheel that comes with Python."""
import ensurepip
import glob
import subprocess
import sys
import sysconfig

directories = filter(None, (sysconfig.get_config_var("WHEEL_PKG_DIR"), f"{ensurepip.__path__[0]}/_bundled"))
wheel = next(wheel for directory in directories for wheel in glob.glob(f"{directory}/pip-*.whl"))
arguments = [argument for argument in sys.argv[1:] if argument not in ("--no-setuptools", "--no-wheel")]
sys.exit(subprocess.call([sys.executable, f"{wheel}/pip", "install", "--ignore-installed", "--no-compile", *arguments]))
'''


def pip_configuration() -> str:
    """Return the current pip settings, from files and the environment, as a pip.conf."""
    listing = subprocess.run(
        [sys.executable, "-m", "pip", "config", "list"], check=True, capture_output=True, text=True
    )
    sections: dict[str, dict[str, str]] = {"global": {"quiet": "1", "compile": "false"}}
    # The environment overrides files, as in pip.
    for line in sorted(listing.stdout.splitlines(), key=lambda text: text.startswith(":env:")):
        name, _equals, value = line.partition("=")
        section, _dot, option = name.rpartition(".")
        # These settings would install the packages outside of ansible-test's environments.
        if option in ("prefix", "root", "target", "user"):
            continue
        options = sections.setdefault("global" if section == ":env:" else section, {})
        options[option] = str(ast.literal_eval(value))
    fallbacks = {
        "cert": os.environ.get("REQUESTS_CA_BUNDLE"),
        "proxy": os.environ.get("HTTPS_PROXY") or os.environ.get("https_proxy"),
    }
    for option, fallback in fallbacks.items():
        if fallback:
            sections["global"].setdefault(option, fallback)
    lines = []
    for section, options in sections.items():
        lines.append(f"[{section}]")
        lines += [f"{option} = {value.strip()}".replace("\n", "\n    ") for option, value in options.items()]
    return "\n".join(lines) + "\n"


def bootstrap_name() -> str:
    """Return the name of the file that ansible-test uses instead of a download. Raises RuntimeError if unknown."""
    spec = find_spec("ansible_test._internal.python_requirements")
    if spec is None or spec.origin is None:
        raise RuntimeError("ansible-test is not installed in this environment: run `make setup`")
    match = re.search(r"default_packages = dict\(\s*pip='([\d.]+)'", Path(spec.origin).read_text(encoding="utf-8"))
    if match is None:
        raise RuntimeError(
            f"{spec.origin} no longer contains the pip version that it installs: adapt tests/tools/sanity.py"
        )
    return f"get_pip_{match.group(1).replace('.', '_')}.py"


def prepare_home(home: Path) -> None:
    """Prepare the HOME for ansible-test. Its environments in .ansible/test/venv are reused."""
    configuration = home / ".config" / "pip" / "pip.conf"
    configuration.parent.mkdir(parents=True, exist_ok=True)
    configuration.write_text(pip_configuration(), encoding="utf-8")
    configuration.chmod(0o600)
    bootstrap = home / ".ansible" / "test" / "cache" / bootstrap_name()
    bootstrap.parent.mkdir(parents=True, exist_ok=True)
    bootstrap.write_text(GET_PIP, encoding="utf-8")


def main(arguments: list[str]) -> int:
    """Run all sanity tests, or those in the arguments (`--test pylint`). Return 1 if a test fails."""
    base = cache_directory() / "sanity"
    home = base / "home"
    home.mkdir(parents=True, exist_ok=True)
    with locked("sanity"):
        prepare_home(home)
        target = base / "ansible_collections" / "custodes" / "security_dr"
        copy_checkout(target)
        # If XDG_CONFIG_HOME were set, pip would ignore those settings. PYTHONPATH would affect the import checks.
        environment = {
            name: value for name, value in os.environ.items() if name not in ("XDG_CONFIG_HOME", "PYTHONPATH")
        }
        environment |= {"HOME": str(home), "LC_ALL": "C.UTF-8"}
        command = ["ansible-test", "sanity", "--local", "--requirements", "--python", _VERSION, "--color", "no"]
        selections = [arguments] if arguments else HALVES
        subprocess.run([*command, "--prime-venvs", *arguments], cwd=target, env=environment, check=True)
        for site_packages in home.glob(_SITE_PACKAGES):
            collect_garbage_rarely(site_packages)
            # The pinned docutils warns when Python compiles it, and any such output fails the test changelog.
            if (docutils := site_packages / "docutils").is_dir():
                subprocess.run([sys.executable, "-W", "ignore", "-m", "compileall", "-q", str(docutils)], check=True)
        runs = [subprocess.Popen([*command, *selection], cwd=target, env=environment) for selection in selections]
        exit_codes = [run.wait() for run in runs]
    return int(any(exit_codes))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
