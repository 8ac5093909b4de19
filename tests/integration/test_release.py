# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the release artifact as a user gets it, without the checkout and without the packages of the tests."""

from __future__ import annotations

import json
import os
import pwd
import shutil
import subprocess
import tarfile
import tempfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from lab import Lab
from lab.pki import write_private
from lab.playbook import make_origin
from tools import dist
from tools.checkout import ROOT, create_venv, files
from tools.public_api import read_api

LOST_STORE = {
    "type": "s3",
    "bucket": "lost",
    "endpoint_url": "https://127.0.0.1:1",
    "retries": 0,
    "access_key": "lost-id",
    "secret_key": "lost-key",
}


@pytest.fixture(scope="module")
def artifact(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return dist.build(tmp_path_factory.mktemp("release") / "dist")


@pytest.fixture
def public_directory() -> Iterator[Path]:
    with tempfile.TemporaryDirectory(prefix="custodes-installed-") as name:
        Path(name).chmod(0o755)
        yield Path(name)


def test_two_builds_have_the_same_bytes(artifact: Path, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def copy_differently(target: Path) -> None:
        for name in reversed(files()):
            (target / name).parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            shutil.copyfile(ROOT / name, target / name)
            (target / name).chmod((ROOT / name).stat().st_mode & 0o700)

    monkeypatch.setenv("TZ", "Asia/Tokyo")
    second = dist.build(tmp_path / "dist", copy_differently)
    assert second.with_name("SHA256SUMS").read_text() == artifact.with_name("SHA256SUMS").read_text()
    assert subprocess.check_output(["sha256sum", "-c", "SHA256SUMS"], cwd=second.parent).count(b"\n") == 2


def test_another_user_recovers_with_the_installed_collection(artifact: Path, lab: Lab, public_directory: Path) -> None:
    """Only root can become another user. For other accounts, only the home directory differs."""
    user = pwd.getpwuid(os.geteuid()) if os.geteuid() else pwd.getpwnam("nobody")
    identity = {} if os.geteuid() else {"user": user.pw_uid, "group": user.pw_gid, "extra_groups": []}
    venv, home, lock = (public_directory / name for name in ("venv", "home", "requirements.lock"))
    with tarfile.open(artifact) as archive:
        lock.write_bytes(archive.extractfile("meta/controller-requirements.lock").read())
    create_venv(venv, lock)

    origin = make_origin(lab, "installed", nodes=1, database=False)
    origin.cluster.wipe_and_start()
    kit = home / "incident 1"
    shutil.copytree(origin.snapshots, kit / "snapshots")
    shutil.copy(origin.cluster.ca_file, kit / "ca.pem")
    shutil.copy(artifact, kit)
    login = origin.seed.recovery
    variables = {
        "vault_recovery_nodes": origin.cluster.addresses,
        "vault_recovery_ca_cert": "ca.pem",
        "vault_recovery_snapshot": "latest",
        "vault_recovery_store": {"type": "filesystem", "path": str(kit / "snapshots")},
        "vault_recovery_other_stores": [LOST_STORE],
        "custodes_accept_risks": [f"skipped_unreadable:{file.name}" for file in origin.snapshots.glob("*.snap")],
        "vault_recovery_auth": {"auth_method": "approle", "role_id": login.role_id, "secret_id": login.secret_id},
        "vault_recovery_canaries": [origin.seed.canary],
    }
    write_private(kit / "recovery.yml", json.dumps(variables).encode())
    subprocess.run(["chown", "-R", str(user.pw_uid), home], check=True)
    # Ansible takes the directory for modules from /etc/passwd, where this account has no home.
    env = {
        "HOME": str(home),
        "PATH": f"{venv}/bin:/usr/bin:/bin",
        "LANG": "C.UTF-8",
        "ANSIBLE_REMOTE_TMP": f"{home}/tmp",
    }
    env["PYTHONPYCACHEPREFIX"] = f"{home}/bytecode"
    try:
        for command in (
            f"ansible-galaxy collection install --offline {artifact.name}",
            "ansible-galaxy collection verify --offline custodes.security_dr",
            "ansible-playbook -vv custodes.security_dr.recover_vault -e @recovery.yml",
        ):
            run = subprocess.run(
                command.split(),
                cwd=kit,
                env=env,
                input="",
                capture_output=True,
                text=True,
                timeout=900,
                check=False,
                **identity,
            )
            assert run.returncode == 0, run.stdout[-5000:] + run.stderr
        secret = origin.cluster.client(token=origin.root_token).read(origin.seed.canary.replace("/", "/data/", 1))
    finally:
        origin.cluster.stop()
    assert secret["data"]["data"] == origin.seed.value
    assert f"task path: {home}/.ansible/collections/" in run.stdout
    assert f"{ROOT}/" not in run.stdout
    assert "any newer snapshot in s3://lost" in " ".join(run.stdout.split())
    assert login.secret_id not in run.stdout + run.stderr
    (record,) = kit.glob("vault-recovery/recovery-*.json")
    assert record.stat().st_uid == user.pw_uid
    documented = {path.partition("/")[2] for path in read_api() if path.startswith("recovery-record/")}
    optional = {"clients", "failover", "newer_command", "kit_warnings", "variable_warnings", "moved_to"}
    assert {"status"} <= documented - optional <= set(json.loads(record.read_text()))
