# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Make the checkout importable by its collection name, and `lab` from this directory, in any checkout location."""

from __future__ import annotations

import atexit
import functools
import gc
import importlib
import os
import re
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parent
ROOT = TESTS.parent


def _collections_path() -> Path:
    """Return a collections directory that links to this checkout: the one in .venv, or a temporary one."""
    from lab.installation import COLLECTIONS, link_checkout

    # The checkout may be read-only.
    with suppress(OSError):
        link_checkout(COLLECTIONS)
        return COLLECTIONS
    temp_dir = tempfile.TemporaryDirectory(prefix="custodes-collections-")
    atexit.register(temp_dir.cleanup)
    link_checkout(Path(temp_dir.name))
    return Path(temp_dir.name)


def _prepend_import_path(*directories: Path) -> None:
    """Prepend the directories to the import path of this process and its children."""
    names = [str(directory) for directory in directories]
    sys.path[:0] = names
    inherited = os.environ.get("PYTHONPATH")
    os.environ["PYTHONPATH"] = os.pathsep.join([*names, inherited] if inherited else names)


def _require_packages() -> None:
    """Exit if a package is missing. For any other exception in this file, pytest prints a traceback."""
    from lab.installation import missing_packages

    if missing := missing_packages():
        sys.exit(missing)


def _configure_libraries() -> None:
    import botocore.hooks
    import botocore.session
    import yaml
    from hypothesis import settings

    # Every run generates the same examples, except `make test-all`, which tries four times as many at random.
    is_search = os.environ.get("LAB_EXTRA") == "1"
    examples = 100 if is_search else 25
    settings.register_profile("custodes", deadline=None, derandomize=not is_search, max_examples=examples)
    settings.load_profile("custodes")

    # Otherwise, each S3 client parses the description of the API again, which takes 0.1 s of CPU time.
    botocore.session.create_loader = functools.cache(botocore.session.create_loader)
    # Each session also translates the same hundreds of event names again. With this, all sessions share one cache.
    botocore.hooks.EventAliaser._alias_event_name = botocore.hooks.EventAliaser(None)._alias_event_name
    # The C parser is ten times as fast.
    yaml.SafeLoader = yaml.CSafeLoader


_prepend_import_path(TESTS)
_require_packages()
_prepend_import_path(_collections_path())

# Importing an installed copy of the collection would silently test the wrong code.
_import_paths = {
    Path(entry).resolve() for entry in importlib.import_module("ansible_collections.custodes.security_dr").__path__
}
if _import_paths != {ROOT}:
    raise pytest.UsageError(
        f"ansible_collections.custodes.security_dr is imported from {sorted(map(str, _import_paths))}, not from {ROOT}"
    )


# Tests expect the modes that they give to their files, and must not use the developer's AWS profile or Vault login.
os.umask(0o022)
for _name in [name for name in os.environ if name.startswith(("AWS_", "BAO_", "VAULT_")) and not name.endswith("_BIN")]:
    del os.environ[_name]
# Tests put temporary paths into shell scripts, and into socket addresses of at most 107 bytes.
if not re.fullmatch(r"[\w/.-]{1,30}", tempfile.gettempdir(), re.ASCII):
    os.environ["TMPDIR"] = tempfile.tempdir = "/tmp"

_configure_libraries()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup():
    """Skip a test by name if this machine cannot get its server."""
    from lab.processes import UnavailableError

    try:
        return (yield)
    except UnavailableError as error:
        pytest.skip(str(error))


pytest_runtest_call = pytest_runtest_setup


def pytest_sessionstart() -> None:
    """Postpone garbage collection, because almost every object that the collection of tests creates stays in use."""
    gc.disable()


@pytest.hookimpl(tryfirst=True)
def pytest_runtestloop() -> None:
    """Exclude the collected tests from garbage collection, which would otherwise scan them thousands of times."""
    gc.freeze()
    gc.enable()


@pytest.fixture(autouse=True)
def forget_the_remarks():
    """An action that runs in this process keeps its remarks for the end of a run."""
    yield
    if run_state := sys.modules.get("ansible_collections.custodes.security_dr.plugins.plugin_utils.run_state"):
        for name in ("state", *run_state._KINDS):
            run_state._locate(name).unlink(missing_ok=True)
