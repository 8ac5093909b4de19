# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Check that no task follows a path that another user may control, unless this file says why that is safe.

Ansible's file modules work on names and follow links in them. `follow: false` covers only the last part of a path.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import yaml

ROOT = Path(__file__).parents[2]
Task = dict[str, Any]

PATH_OPTIONS = {
    **dict.fromkeys(("file", "tempfile", "lineinfile", "blockinfile", "replace"), ("path", "dest", "name")),
    **dict.fromkeys(("copy", "template", "unarchive", "get_url", "uri", "assemble"), ("dest",)),
    "slurp": ("src", "path"),
    "fetch": ("src", "dest"),
}

REVIEWED_PATHS = {
    "Only root can write to the directory.": (
        "/etc/systemd/system/",
        "/etc/custodes",
        "/proc/",
        "/bin/sleep",
        "__alertmanager_routes_drop_in",
        "__monitoring_rules_blackbox_drop_in",
        "__monitoring_rules_hold_file",
        "__trust_store_marker",
        "__vault_protect_saved",
        "__vault_server_program",
        "__vault_snapshot_config_file",
        "__vault_snapshot_credentials_directory",
        "__vault_snapshot_home",
    ),
    "release_check.yml fails if another user can write to the directory.": ("__vault_server_release_file",),
    "The source is in a private directory. Any other source on the host is copied with dd.": ("__vault_server_source",),
    "tempfile or safe_directory created a private directory.": (
        "__configuration_local.path",
        "__configuration_remote.path",
        "__dr_drill_miner_directory.path",
        "__vault_escrow_directory.path",
        "__vault_protect_state.path",
        "__vault_server_unpack.path",
    ),
    "The host is new, and safe_directory has given the directory to root.": ("__rebuild_plugin.dest",),
    "tempfile creates an unpredictable name exclusively.": ("dr_drill_host_detection_directory",),
    "The operator chose the path on the controller.": ("monitoring_rules_kubernetes_manifest",),
}
"""Beginnings of paths, by the reason why Ansible's modules may use them."""

CHECKED_FILES = tuple(f"roles/monitoring_rules/tasks/{name}.yml" for name in ("configure", "dashboard", "rollback"))
"""Files that write to a service's directory after read_files has refused links."""


def walk(node: Any) -> Iterator[Task]:
    for task in node if isinstance(node, list) else []:
        if isinstance(task, dict):
            yield task
            for section in ("block", "rescue", "always", "pre_tasks", "tasks", "post_tasks", "handlers"):
                yield from walk(task.get(section))


def name_function(task: Task) -> Task:
    """Let a call through the door look like that of a module, such as on_host.services.safe_files.ensure_file."""
    for place in ("on_host", "on_controller"):
        if place in task.get("custodes.security_dr._call", {}):
            options = task.pop("custodes.security_dr._call")
            task[f"{place}.{options.pop(place)}"] = options
    return task


@cache
def load_tasks() -> list[tuple[str, Task]]:
    patterns = ("roles/*/tasks/**/*.yml", "roles/*/handlers/*.yml", "playbooks/**/*.yml")
    return [
        (str(path.relative_to(ROOT)), name_function(task))
        for pattern in patterns
        for path in sorted(ROOT.glob(pattern))
        for task in walk(yaml.load(path.read_text(), yaml.CSafeLoader))
    ]


def is_reviewed(path: str) -> bool:
    start = re.sub(r"^{{\s*", "", path)
    return any(
        re.match(rf"{re.escape(name)}(?<!\w)|{re.escape(name)}\b", start)
        for names in REVIEWED_PATHS.values()
        for name in names
    )


def find_problems(file: str, task: Task) -> Iterator[str]:
    for key, options in task.items():
        module = key.removeprefix("ansible.builtin.")
        if module in ("command", "shell", "raw") and re.search(
            r"\b(chown|chmod|chgrp|cp|mv)\b|\brm\W+-\w*r|/tmp\b", str(options)
        ):
            yield "changes files with a command"
        if key == "on_host.services.safe_files.ensure_file" and options.get("state") != "absent":
            if not task.get("no_log") and not re.search("show_diff|exposed|^False$", str(task.get("diff"))):
                yield "may show another file in its diff"
        elif module in PATH_OPTIONS and file in CHECKED_FILES:
            yield "needs a function of services/safe_files.py"
        if module not in PATH_OPTIONS:
            continue
        if options.get("recurse") or options.get("follow"):
            yield "recurses or follows links"
        for name in (*PATH_OPTIONS[module], *(["src"] if options.get("remote_src") else [])):
            if name in options and not is_reviewed(options[name]):
                yield f"uses an unreviewed path: {options[name]}"
        if module == "unarchive" and options["dest"].endswith(".path }}"):
            yield "lets an archive set the owner and mode of a temporary directory"


def test_no_task_follows_a_path_of_another_user() -> None:
    assert len(load_tasks()) > 300
    problems = [
        (file, task.get("name"), problem) for file, task in load_tasks() for problem in find_problems(file, task)
    ]
    assert problems == []


@pytest.mark.parametrize("file", [file for file in CHECKED_FILES if "rollback" not in file])
def test_links_are_refused_before_the_first_change(file: str) -> None:
    assert "on_host.services.safe_files.read_files" in next(task for name, task in load_tasks() if name == file)


@pytest.mark.parametrize(
    "task",
    [
        {"ansible.builtin.file": {"path": "{{ __vault_snapshot_home }}", "recurse": True}},
        {"ansible.builtin.file": {"path": "{{ vault_snapshot_metrics_directory }}", "state": "directory"}},
        {"ansible.builtin.file": {"path": "{{ item }}", "owner": "vault"}},
        {"ansible.builtin.copy": {"src": "/var/tmp/x", "dest": "/etc/systemd/system/x", "remote_src": True}},
        {"ansible.builtin.slurp": {"src": "{{ __vault_server_config_file }}"}},
        {"ansible.builtin.command": {"argv": ["chown", "-R", "vault", "/opt/vault"]}},
    ],
)
def test_unsafe_task_is_found(task: Task) -> None:
    assert list(find_problems("roles/new/tasks/main.yml", task))
