# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plant secrets in the options of all modules and functions on hosts. The options come from the argument specs.

As a program, this file listens on /dev/log, runs every module in check mode, and prints the results and the syslog
messages as JSON. It must run in its own mount and network namespaces.
"""

from __future__ import annotations

import io
import json
import re
import socket
import subprocess
import sys
import traceback
from collections.abc import Iterator
from contextlib import redirect_stdout, suppress
from pathlib import Path
from typing import Any
from unittest import mock

from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.testing import patch_module_args
from ansible_collections.custodes.security_dr.plugins.module_utils.base.hiding.redaction import is_hidden
from tools.checkout import find_plugins
from unit.closed_port import CLOSED
from unit.door.marked import list_host_functions, load_main

Spec = dict[str, dict[str, Any]]

PLUGINS = Path(__file__).resolve().parents[2] / "plugins"
MODULES = sorted(find_plugins("modules").keys() - find_plugins("action").keys()) + list_host_functions()
SECRET = "Planted0Secret1Of2The3Test"
ORIGIN = f"http://{CLOSED}"
URLS = (f"http://user:{SECRET}@{CLOSED}", f"{ORIGIN}/hook/{SECRET}", f"{ORIGIN}/?q={{marker}}&k={SECRET}")
_NO_WAITING = {"wait": 0, "retries": 0, "timeout": 0.01}
# These modules require options that their argument specs do not mark as required.
_ALSO_REQUIRED: dict[str, dict[str, Any]] = {
    "ca_issue_probe": {"role": "name"},
    "logs.pipeline_tasks.configure_host": {
        "inputs": [{"type": "journal"}],
        "primary": {"type": "loki", "host": "127.0.0.1"},
        "secondary": {"type": "loki", "host": "::1"},
    },
}


def read_spec(name: str) -> Spec:
    """Return the argument spec of a module, including the shared options."""
    with mock.patch.object(AnsibleModule, "__init__", side_effect=SystemExit) as init, suppress(SystemExit):
        load_main(name)()
    spec: Spec = init.call_args.kwargs["argument_spec"]
    return spec


def _plant(name: str, rule: dict[str, Any], directory: str) -> list[Any]:
    """Return values with a secret for one option. The list is empty if the option cannot hold a secret."""
    kind = rule.get("elements") or rule.get("type", "str")
    values: list[Any] = []
    if rule.get("options"):
        values = list(_plant_one_by_one(rule["options"], directory))
    elif kind == "dict":
        values = [{"https": URLS[0], "url": URLS[1], "password": SECRET, "headers": {"X-Api-Key": SECRET}}]
    elif kind != "str" or rule.get("choices") or name == "marker":  # The operator needs the marker to search.
        return []
    elif is_hidden(rule):
        values = [SECRET]
    elif re.search(r"url(s|$)|^nodes$|address", name):
        values = list(URLS)
    elif re.search(r"command|^(inject|rollback|check|query|unit)$|config$", name):
        values = [f"false --token={SECRET}"]
    return [[value] for value in values] if rule.get("type") == "list" else values


def _is_whole(kind: Any) -> bool:
    return kind == "int" or getattr(kind, "whole", False)


def _fill_required(spec: Spec, directory: str) -> dict[str, Any]:
    """Return harmless values for the required options. Every path is inside `directory`."""
    simple = {"path": f"{directory}/missing", "int": 1, "float": 1, "bool": False, "dict": {}, "str": "name", "raw": 1}
    options: dict[str, Any] = {name: value for name, value in _NO_WAITING.items() if name in spec}
    options.update({name: int(value) for name, value in options.items() if _is_whole(spec[name].get("type"))})
    for name, rule in spec.items():
        if rule.get("required") or name == "url":
            value: Any = ORIGIN if name == "url" else simple[rule.get("elements") or rule.get("type", "str")]
            value = simple["path"] if name == "url" and "bucket" in spec else value
            value = _fill_required(rule["options"], directory) if rule.get("options") else value
            value = rule["choices"][0] if rule.get("choices") else value
            options[name] = [value] if rule.get("type") == "list" else value
    return options


def _plant_one_by_one(spec: Spec, directory: str) -> Iterator[dict[str, Any]]:
    for name, rule in spec.items():
        for value in _plant(name, rule, directory):
            yield {**_fill_required(spec, directory), name: value}


def plant_everywhere(spec: Spec, directory: str) -> dict[str, Any]:
    """Return options with a secret in each option that can hold one. The options may exclude each other."""
    planted = {name: values[-1] for name, rule in spec.items() if (values := _plant(name, rule, directory))}
    return {**_fill_required(spec, directory), **planted}


def _listen_on_private_dev_log(directory: Path) -> socket.socket:
    devices = directory / "dev"
    devices.mkdir()
    (devices / "null").touch()
    subprocess.run(["mount", "--bind", "/dev/null", str(devices / "null")], check=True)
    subprocess.run(["mount", "--no-mtab", "--rbind", str(devices), "/dev"], check=True)
    listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    listener.bind("/dev/log")
    listener.setblocking(False)
    return listener


def main(directory: str, outer_namespace: str) -> None:
    """Run the modules. `outer_namespace` identifies the mount namespace of the test, which must stay unchanged."""
    assert str(Path("/proc/self/ns/mnt").readlink()) != outer_namespace
    runs = []
    with _listen_on_private_dev_log(Path(directory)) as listener:
        for name in MODULES:
            spec = read_spec(name)
            for options in (_fill_required(spec, directory), *_plant_one_by_one(spec, directory)):
                arguments = {
                    **_ALSO_REQUIRED.get(name, {}),
                    **options,
                    "_ansible_check_mode": True,
                    "_ansible_diff": True,
                }
                with patch_module_args(arguments), redirect_stdout(io.StringIO()) as output, suppress(SystemExit):
                    try:
                        load_main(name)()
                    except Exception as error:  # noqa: BLE001 - Ansible prints the message of any exception
                        output.write("".join(traceback.format_exception_only(error)))
                messages = []
                with suppress(BlockingIOError):
                    while True:
                        messages.append(listener.recv(1 << 16).decode())
                runs.append({"module": name, "output": output.getvalue(), "syslog": "\n".join(messages)})
    json.dump(runs, sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
