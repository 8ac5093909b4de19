# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The simulated host of the tests: a `Runner` with a systemd whose units are dictionaries of properties."""

import os
import re

from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed

RUNNING = {"ActiveState": "active", "SubState": "running", "UnitFileState": "enabled"}
_STOPPED = {"ActiveState": "inactive", "SubState": "dead"}
_EFFECTS = {
    **{verb: {"ActiveState": "active", "SubState": "running"} for verb in ("start", "restart", "reload")},
    "stop": _STOPPED,
    "enable": {"UnitFileState": "enabled"},
    "disable": {"UnitFileState": "disabled"},
}


def answer(status=0, stdout="", stderr=""):
    """Return a runner with one answer for all commands."""
    return lambda *_call, **_options: Completed(status, stdout, stderr)


class FakeSystemd:
    """A subclass adds behavior in `describe`, `control` and `run_other`.

    Attributes:
        units: the properties of each unit, by the name that the product asks for.
        commands: all commands so far.
        failures: the error output of each command that contains the key.
        journal: the output of journalctl.
    """

    def __init__(self, units=None, version=252, journal=""):
        self.units, self.version, self.journal = units or {}, version, journal
        self.commands, self.failures = [], {}

    def __call__(self, command, environment=None, stdin=None):
        if "systemd-run" in command:
            command = command[command.index("systemd-run") :]
        self.commands.append(list(command))
        check_paths(command)
        for fragment, text in self.failures.items():
            if fragment in " ".join(command):
                return Completed(1, "", text)
        if command[0] != "systemctl":
            return self.run_other(command, environment)
        verb, names = command[1], [word for word in command[2:] if not word.startswith("-")]
        if verb == "--version":
            return Completed(0, f"systemd {self.version} ({self.version}-1)\n")
        if verb == "show":
            blocks = [{"Id": name, **self.describe(name)} for name in names]
            return Completed(0, "\n".join("".join(f"{key}={value}\n" for key, value in one.items()) for one in blocks))
        return self.control(verb, names)

    def describe(self, name):
        if name not in self.units:
            return {"LoadState": "not-found", **_STOPPED}
        return {"LoadState": "loaded", **self.units[name]}

    def control(self, verb, names):
        if verb == "is-active":
            return Completed(0 if self.describe(names[0]).get("ActiveState") == "active" else 3)
        for name in filter(self.units.__contains__, names):
            self.units[name].update(_EFFECTS.get(verb, {}))
        return Completed(0)

    def run_other(self, command, _environment):
        return Completed(0, self.journal if command[0] == "journalctl" else "")

    def list_verbs(self):
        return [command[1] for command in self.commands if command[0] == "systemctl"]


def check_paths(command):
    """Refuse what SELinux refuses: a file for systemd in a temporary directory. Only root can use /run."""
    if command[0] == "systemd-run":
        paths = re.findall(r"(?m)^--property=[^/]*(/.*)", "\n".join(command))
    else:
        paths = command[2:] if list(command[:2]) == ["systemd-analyze", "verify"] else []
    # The root directory of a simulated host is in /tmp.
    refused = [path for path in paths if re.match(r"(/var)?/tmp/|.*/\.ansible/", path) and "/run/" not in path]
    assert os.geteuid() or not refused, f"With SELinux, systemd may not read {refused}"
