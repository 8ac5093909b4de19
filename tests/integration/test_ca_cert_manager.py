# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test reissuing cert-manager Certificates. Simulated modules store the state of Kubernetes in a file."""

from __future__ import annotations

import json
import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import ansible_collections.custodes.security_dr as collection
from lab.playbook import FORKED_MODULES, Finished, Playbook

SIMULATED = Path(__file__).with_name("ca") / "collections"


def certificate(name: str, *, stuck: bool = False) -> list[dict[str, Any]]:
    """Return a Certificate and its Secret. Deleting the Secret triggers a reissue, unless `stuck` is true."""
    status = {"revision": 1, "conditions": [{"type": "Ready", "status": "True"}]}
    spec = {"secretName": f"{name}-tls"}
    key = {"api_version": "cert-manager.io/v1", "kind": "Certificate", "namespace": "web", "name": name}
    secret = {"api_version": "v1", "kind": "Secret", "namespace": "web", "name": f"{name}-tls"}
    return [{**key, "spec": spec, "status": status}, {**secret, "gone": False, "never": stuck}]


def run(
    directory: Path,
    *certificate_names: str,
    rows: list[dict[str, Any]],
    root: str = "root-1",
    problems: Sequence[str] = (),
) -> tuple[Finished, dict[str, int]]:
    file = directory / "kubernetes.json"
    file.write_text(json.dumps(rows))
    role = {"name": "custodes.security_dr.ca_rotation", "tasks_from": "cert_manager"}
    task = {"name": "One", "ansible.builtin.include_role": role, "loop": "{{ ca_rotation_cert_manager }}"}
    play = directory / "play.json"
    play.write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": [task]}]))
    names = [{"namespace": "web", "name": name} for name in certificate_names]
    paths = [str(Path(next(iter(collection.__path__))).parents[2]), str(SIMULATED)]
    env = {**FORKED_MODULES, "ANSIBLE_COLLECTIONS_PATH": os.pathsep.join(paths), "LAB_KUBERNETES": str(file)}
    variables = {
        "ca_rotation_cert_manager": names,
        # Pass a string, as `-e` does.
        "ca_rotation_wait": "4",
        "ca_rotation_directory": str(directory),
        "__ca_rotation_fingerprints": {"new": root},
        "__ca_rotation_initial_scan": {"problems": problems},
        "ansible_python_interpreter": "{{ ansible_playbook_python }}",
    }
    finished = Playbook(variables, directory / "run", None, str(play), env).run("-vvv")
    final_rows = json.loads(file.read_text())
    return finished, {row["name"]: row["status"]["revision"] for row in final_rows if row["kind"] == "Certificate"}


def test_certificate_is_reissued_once_per_root_unless_a_server_uses_the_old_root(tmp_path: Path) -> None:
    options: dict[str, Any] = {"rows": certificate("a")}
    # Simulate a run that is interrupted before the second Certificate.
    assert run(tmp_path, "a", **options)[1] == {"a": 2}
    options["rows"] = [*certificate("a"), *certificate("b"), *certificate("other")]
    finished, revisions = run(tmp_path, "a", "b", **options)
    assert finished.rc == 0, finished.output
    assert revisions == {"a": 1, "b": 2, "other": 1}
    problems = ["a:443: The certificate chains to the old root."]
    assert run(tmp_path, "a", "b", **options, problems=problems)[1] == {"a": 2, "b": 2, "other": 1}
    assert run(tmp_path, "a", "b", **options, root="root-2")[1] == {"a": 2, "b": 2, "other": 1}


def test_certificate_that_is_not_reissued_stops_the_run(tmp_path: Path) -> None:
    finished, revisions = run(tmp_path, "a", "b", rows=[*certificate("a", stuck=True), *certificate("b")])
    assert finished.rc != 0
    assert revisions == {"a": 1, "b": 1}


def test_missing_certificate_fails(tmp_path: Path) -> None:
    finished, revisions = run(tmp_path, "none", rows=certificate("a"))
    assert "The Certificate web/none does not exist" in finished.flat_output
    assert revisions == {"a": 1}
