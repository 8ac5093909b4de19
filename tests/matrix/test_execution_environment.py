# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Build the execution environment, and recover a cluster in it. The lab's Debian image replaces the base image."""

from __future__ import annotations

import json
import secrets
import subprocess
from pathlib import Path

import yaml
from lab import Lab
from lab.hosts import host_image, podman
from lab.pki import write_private
from lab.playbook import ROOT, make_origin
from tools import dist, docs
from tools.artefact import DEFINITION
from tools.sanity import pip_configuration


def create_context(directory: Path) -> Path:
    dist.build(directory / "build" / "dist")
    definition = yaml.safe_load((ROOT / DEFINITION).read_text())
    definition["images"]["base_image"]["name"] = host_image()
    definition["dependencies"]["python_interpreter"] = {"python_path": "/usr/bin/python3"}
    definition["options"] = {"package_manager_path": "/usr/bin/true", "skip_pip_install": True}
    definition["additional_build_steps"]["prepend_base"] = [
        "RUN apt-get update -qq && apt-get install --yes -qq --no-install-recommends python3-pip",
        "RUN rm /usr/lib/python3*/EXTERNALLY-MANAGED",
    ]
    # These steps download kubectl, which comes from no package registry.
    del definition["additional_build_steps"]["append_final"]
    (directory / DEFINITION).parent.mkdir(parents=True)
    (directory / DEFINITION).write_text(json.dumps(definition))
    docs.install()
    subprocess.run([docs.VENV / "bin" / "ansible-builder", "create", "-f", DEFINITION], cwd=directory, check=True)
    return directory / "context"


def test_recovery_in_the_execution_environment(tmp_path: Path) -> None:
    image = f"localhost/custodes-ee:{secrets.token_hex(4)}"
    write_private(tmp_path / "pip.conf", pip_configuration().encode())
    index = [f"--volume={tmp_path}/pip.conf:/etc/pip.conf:ro", "--volume=/etc/ssl/certs:/etc/ssl/certs:ro"]
    podman(
        "build", "--layers=false", "--pull=never", "--network=host", *index, "-t", image, str(create_context(tmp_path))
    )
    try:
        with Lab() as lab:
            origin = make_origin(lab, nodes=1, database=False)
            origin.cluster.wipe_and_start()
            nodes = {
                "vault_recovery_nodes": origin.cluster.addresses,
                "vault_recovery_ca_cert": str(origin.cluster.ca_file),
            }
            variables = origin.playbook(Path("/root"), login=origin.seed.recovery, **nodes).variables
            write_private(file := lab.directory / "recovery.json", json.dumps(variables).encode())
            container = [
                "run",
                "--rm",
                "--user=0",
                "--network=host",
                f"--volume={lab.directory}:{lab.directory}:ro",
                image,
            ]
            output = podman(*container, "ansible-playbook", "custodes.security_dr.recover_vault", "-e", f"@{file}")
    finally:
        podman("rmi", image)
    assert "RECOVERED" in output
