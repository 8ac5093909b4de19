# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that an application's user cannot make root overwrite, give away or show another file."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import CustodesError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.keystore import Keystore
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import parse_roots
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.store_files import BundleFile
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.trust_store import TrustStore
from unit.local_attacker import SECRET, UID, Attacker, start_attacker
from unit.modules.runner import Runner
from unit.pki.test_chain import NOW
from unit.pki.test_trust_store import NEW, OLD, Keytool, make_root

pytestmark = pytest.mark.slow


@pytest.fixture
def attacker() -> Iterator[Attacker]:
    with start_attacker() as started:
        yield started


@pytest.fixture
def module(capsys: pytest.CaptureFixture[str]) -> Runner:
    return Runner(capsys, "trust_store", system=False, roots=[make_root("new", NEW)])


def make_store() -> TrustStore:
    return TrustStore(parse_roots([make_root("new", NEW)], NOW), None, Keytool().run, manage_system=False)


@pytest.mark.parametrize("check", [True, False])
@pytest.mark.parametrize(
    ("attack", "path"),
    [
        ("ln -s ../private/file ca.pem", "ca.pem"),
        ("ln -s ../private/missing ca.pem", "ca.pem"),
        ("ln -s ../private conf", "conf/file"),
        ("mv link-of-root ca.pem", "ca.pem"),
        ("ln -s ../private/file ca.pem", "../link-to-app"),
        ("mkfifo ca.pem", "ca.pem"),
    ],
)
def test_planted_bundle_is_refused(attacker: Attacker, module: Runner, attack: str, path: str, check: bool) -> None:
    (attacker.home / "link-of-root").symlink_to(attacker.victim)
    (attacker.directory / "link-to-app").symlink_to("app/ca.pem")
    attacker.run(attack)
    result = module.fails(bundles=[{"path": str(attacker.home / path), "owner": "nobody"}], check=check)
    assert "link that another user" in result["msg"] or "not a regular file" in result["msg"]
    attacker.assert_no_harm(module.output)


def test_hard_link_is_refused(attacker: Attacker, module: Runner) -> None:
    # Root creates the link, because the attacker can do that only if fs.protected_hardlinks is 0.
    os.link(attacker.victim, attacker.home / "ca.pem")
    assert "hard link" in module.fails(bundles=[{"path": str(attacker.home / "ca.pem")}])["msg"]


@pytest.mark.parametrize("attack", ["mv conf old; ln -s ../private conf", "ln -sf ../../private/file conf/file"])
def test_link_between_plan_and_apply_is_not_followed(attacker: Attacker, attack: str) -> None:
    attacker.run("mkdir conf; touch conf/file")
    store = make_store()
    plan = store.plan([BundleFile(str(attacker.home / "conf/file"))])
    attacker.run(attack)
    with pytest.raises(CustodesError, match="link that another user"):
        store.apply(plan)
    attacker.assert_no_harm()


def test_links_of_the_distribution_are_followed(attacker: Attacker, module: Runner) -> None:
    attacker.run("touch ca.pem")
    (attacker.directory / "lib").mkdir()
    (attacker.directory / "lib/cacerts").symlink_to("../app/ca.pem")
    (attacker.directory / "default").symlink_to(attacker.directory / "lib")
    module.check_and_apply_twice(bundles=[{"path": str(attacker.directory / "default/cacerts")}])
    assert (attacker.directory / "lib/cacerts").is_symlink()
    assert NEW.pem in (attacker.home / "ca.pem").read_bytes()
    assert (attacker.home / "ca.pem").stat().st_uid == UID


def test_diff_shows_only_certificates(module: Runner, tmp_path: Path) -> None:
    (tmp_path / "ca.pem").write_bytes(OLD.pem + f"# {SECRET}\n".encode())
    roots = [make_root("old", OLD), make_root("new", NEW)]
    (diff,) = module(roots=roots, bundles=[{"path": str(tmp_path / "ca.pem")}], check=True)["diff"]
    assert diff["before"] == f"{OLD.pem.decode()}# Lines that are not shown: 1\n"


@pytest.mark.parametrize("name", ["trust.p12", "password"])
def test_planted_keystore_or_password_is_refused(attacker: Attacker, name: str) -> None:
    attacker.run(f"echo changeit > password; ln -sf ../private/file {name}")
    with pytest.raises(CustodesError, match="link that another user"):
        Keystore(str(attacker.home / "trust.p12"), str(attacker.home / "password"), Keytool().run)


@pytest.mark.parametrize("name", ["trust.p12", "password"])
def test_keytool_never_opens_a_file_of_the_application(attacker: Attacker, name: str) -> None:
    """The attacker creates the link each time that keytool starts, and removes the link afterwards."""
    attacker.run("echo changeit > password; touch trust.p12")
    keytool = Keytool()

    def run(command: Sequence[str]) -> Completed:
        attacker.run(f"mv {name} kept; ln -s ../private/file {name}")
        password = Path(command[command.index("-storepass:file") + 1]).read_text()
        result = keytool.run(command)
        assert SECRET not in password + result.output
        attacker.run(f"mv kept {name}")
        return result

    store = make_store()
    store.apply(store.plan((), [Keystore(str(attacker.home / "trust.p12"), str(attacker.home / "password"), run)]))
    assert NEW.pem in (attacker.home / "trust.p12").read_bytes()
    attacker.assert_no_harm()


def test_link_between_plan_and_apply_does_not_copy_a_secret_into_the_keystore(attacker: Attacker) -> None:
    attacker.run("echo changeit > password; touch trust.p12")
    store = make_store()
    plan = store.plan((), [Keystore(str(attacker.home / "trust.p12"), str(attacker.home / "password"), Keytool().run)])
    attacker.run("ln -sf ../private/file trust.p12")
    with pytest.raises(CustodesError, match="link that another user"):
        store.apply(plan)
    attacker.assert_no_harm()
