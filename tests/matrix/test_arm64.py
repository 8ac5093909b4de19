# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check arm64 without the hardware: the wheels of the locks, and the agent with Debian's arm64 Python under QEMU."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import zipapp
from lab.hosts import host_image, podman
from lab.playbook import ROOT

LOCKS = {
    "meta/controller-requirements.lock": ("3.11", "3.14"),
    "roles/vault_snapshot/files/requirements.lock": ("3.9", "3.11", "3.14"),
    "roles/vault_snapshot/files/log.lock": ("3.9", "3.11", "3.14"),
    "roles/vault_snapshot/files/optional.lock": ("3.9", "3.11", "3.14"),
}
SCAN = """
{
    apt-get update -qq; apt-get install --yes -qq --no-install-recommends qemu-user-static
    apt-get clean; touch /tmp/status
    for command in update 'install --yes --download-only --no-install-recommends python3'; do
        apt-get -qq -o APT::Architecture=arm64 -o APT::Architectures=arm64 -o Dir::State::status=/tmp/status $command
    done
    for deb in /var/cache/apt/archives/*.deb; do dpkg-deb --fsys-tarfile $deb | tar -x --one-top-level=/opt/arm64; done
    # QEMU's option -L would also redirect the root directory that the agent scans.
    loader="/opt/arm64/lib/aarch64-linux-gnu/ld-linux-aarch64.so.1"
    libraries="/opt/arm64/lib/aarch64-linux-gnu:/opt/arm64/usr/lib/aarch64-linux-gnu"
    python="qemu-aarch64-static $loader --library-path $libraries /opt/arm64/usr/bin/python3 -I"
    $python -c 'import os; assert os.uname().machine == "aarch64"'
    mkdir /etc/custodes; echo '{}' | install -m 600 /dev/stdin /etc/custodes/detect.json
    $python /agent detect --run || true
    install /bin/sleep /opt/xmrig; /opt/xmrig 600 &
    echo '* * * * * root true' > /etc/cron.d/backdoor
    $python /agent detect --run || true
} >&2
$python /agent detect --last --json || true
"""


@pytest.mark.parametrize(("lock", "python"), [(lock, python) for lock in LOCKS for python in LOCKS[lock]])
def test_lock_has_wheels_for_arm64(lock: str, python: str, tmp_path: Path) -> None:
    install = [str(Path(sys.executable).with_name("uv")), "pip", "install", "--no-config", f"--target={tmp_path}"]
    platform = [f"--python={sys.executable}", f"--python-version={python}", "--python-platform=aarch64-manylinux_2_34"]
    subprocess.run([*install, *platform, "--require-hashes", "--only-binary=:all:", "-r", ROOT / lock], check=True)
    # Bytes 18 and 19 of an ELF file are the machine, see elf(5).
    assert {file.read_bytes()[18] for file in tmp_path.rglob("*.so")} == {183}


def test_agent_finds_an_intruder(tmp_path: Path) -> None:
    (agent := tmp_path / "agent").write_bytes(zipapp.build("/usr/bin/python3"))
    report = podman("run", "--rm", "--network=host", f"--volume={agent}:/agent:ro", host_image(), "sh", "-ec", SCAN)
    assert {"process.miner_name", "schedule.cron"} <= {finding["rule"] for finding in json.loads(report)["findings"]}
