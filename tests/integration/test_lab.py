# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that the lab leaves no process on this machine, and gives other accounts no access."""

from __future__ import annotations

import json
import os
import pwd
import re
import shutil
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from botocore.exceptions import ClientError
from lab import Lab, LabError
from lab.cloud import Moto
from lab.processes import Server, wait_for

# A parent process that starts servers in a thread, like some tests, and then hangs.
_PARENT_SCRIPT = """
import json, sys, threading, time
from lab import Lab
lab = Lab()
def up():
    lab.postgres
    cluster = lab.cluster(nodes=1)
    cluster.initialize(wait_voters=False)
    servers = [lab.moto, lab.postgres, *cluster.nodes]
    directories = [str(lab.directory), str(lab.postgres.cwd)]
    print(json.dumps({"directories": directories, "pids": [server.pid for server in servers]}), flush=True)
thread = threading.Thread(target=up)
thread.start()
thread.join()
time.sleep(600)
"""


@pytest.mark.parametrize("service", ["s3", "kms"])
def test_another_account_cannot_use_the_cloud(lab: Lab, service: str) -> None:
    other_account = Moto(lab.directory / "stranger")
    other_account.endpoint = lab.moto.endpoint
    with pytest.raises(ClientError, match=r"InvalidAccessKeyId|403"):
        other_account.s3().list_buckets() if service == "s3" else other_account.create_kms_key()


def test_vault_is_not_a_database_superuser(lab: Lab) -> None:
    database = lab.postgres
    for statement in (
        "CREATE TABLE stolen (line text); COPY stolen FROM PROGRAM 'id'",
        "GRANT pg_execute_server_program TO vault",
        "ALTER ROLE vault SUPERUSER",
    ):
        with pytest.raises(LabError, match="permission denied"):
            database.query(statement, user=database.user, password=database.password)


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can drop privileges")
def test_database_runs_without_privileges(lab: Lab) -> None:
    status = Path(f"/proc/{lab.postgres.pid}/status").read_text()
    assert set(re.findall(r"^(?:Cap(?:Inh|Prm|Eff|Amb)|NoNewPrivs):\t(\w+)$", status, re.MULTILINE)) == {"0" * 16, "1"}
    assert f"Uid:\t{pwd.getpwnam('nobody').pw_uid}\t" in status


def test_kills_a_server_that_does_not_become_ready(tmp_path: Path) -> None:
    server = Server("sleeper", ["sleep", "600"], tmp_path, ready=lambda: False)
    with pytest.raises(LabError, match=r"sleeper was not ready after 0\.2 s and was killed"):
        server.start(timeout=0.2)
    assert not server.running


def test_servers_stop_when_their_parent_is_killed() -> None:
    tests = Path(__file__).parents[1]
    with subprocess.Popen([sys.executable, "-c", _PARENT_SCRIPT], cwd=tests, stdout=subprocess.PIPE) as parent:
        assert parent.stdout is not None
        started = json.loads(parent.stdout.readline())
        try:
            assert all(_is_alive(pid) for pid in started["pids"])
        finally:
            parent.send_signal(signal.SIGKILL)
    wait_for("every server has ended", lambda: not any(_is_alive(pid) for pid in started["pids"]), timeout=20)
    for directory in started["directories"]:
        shutil.rmtree(directory, ignore_errors=True)


def _is_alive(pid: int) -> bool:
    """Return True if the process is running. A zombie is not."""
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except FileNotFoundError:
        return False
