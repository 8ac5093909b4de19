# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The operator's directory and commands. The operator knows only what the playbooks print."""

from __future__ import annotations

import re

import yaml
from lab.operator_shell import type_command
from lab.playbook import Playbook

from .authority import NEW_ROOT, OLD_ROOT
from .plan import Procedure
from .site import FILES
from .tools import install_tools

_SETTING = re.compile(r"^\s+(ca_rotation_\w+: .*)$")
_BRIEF = "custodes.security_dr.brief"


class Operator:
    """Runs the playbooks of this checkout, or of the one in ESTATE_CHECKOUT, in one working directory."""

    def __init__(self, site, directory):
        self.home = directory / "operator"
        self.ca_file = self.home / "ca.pem"
        self._site = site
        self._settings = {}
        self._settings_file = self.home / "pasted.yml"
        (self.home / "host_vars").mkdir(parents=True)
        (self.home / "old-root.pem").write_text(site.old_root)
        self.ca_file.write_text(site.old_root)
        self._settings_file.write_text("{}\n")
        connections = {host.name: site.hosts.connection(host) for host in site.hosts.hosts}
        inventory = {"all": {"hosts": connections, "children": {"vault": {"hosts": {"bao": None}}}}}
        (self.home / "inventory.yml").write_text(yaml.safe_dump(inventory, sort_keys=False))
        self._environment = self._install_tools(directory / "tools")

    def run(self, playbook, *arguments, callback="default", **variables):
        environment = {**self._environment, "ANSIBLE_STDOUT_CALLBACK": callback}
        name = f"custodes.security_dr.{playbook}"
        return Playbook(variables, self.home, self.home / "inventory.yml", name, environment).run(*arguments)

    def run_procedure(self, **variables):
        """Run the estate's procedure with the settings that were pasted so far."""
        playbook = "rotate_root_ca"
        callback = _BRIEF
        variables |= {
            "ca_rotation_new": NEW_ROOT,
            "ca_rotation_key_type": "ec",
            "ca_rotation_reissue_tasks": str(FILES / "renew.yml"),
            "ca_rotation_wait": 15,
        }
        if self._site.plan.procedure is Procedure.RECOVERY:
            variables["ca_rotation_old_file"] = "old-root.pem"
            # Only rotate_root_ca retires a root, also a lost one.
            if "ca_rotation_retire" not in variables:
                playbook = "recover_ca"
        if self._site.plan.procedure is Procedure.OWN_ACTIVATION:
            callback = "default"
            variables |= self._list_activation_variables()
        return self.run(playbook, "-e", f"@{self._settings_file}", callback=callback, **variables)

    def list_from_kit(self, password):
        """List the users of the root inside the kit, with no VAULT_ variable in the environment."""
        environment = {"PATH": self._environment["PATH"], "HOME": str(self.home), "LANG": "C.UTF-8"}
        command = "ansible-playbook -i inventory.yml -i ../inventory.yml custodes.security_dr.rotate_root_ca --check"
        answers = {"(?i)password": password, "Enter a token": self._site.authority.token}
        return type_command(command, self.home / "vault-kit", environment, answers)

    def paste(self, output):
        """Copy the printed settings into the variables file. Return the lines that it did not have."""
        lines = [match[1] for match in map(_SETTING.match, output.splitlines()) if match]
        printed = {line.partition(":")[0]: line for line in lines}
        new_lines = [line for line in printed.values() if line not in self._settings.values()]
        if new_lines:
            self._settings |= printed
            self._settings_file.write_text("".join(f"{line}\n" for line in self._settings.values()))
        return new_lines

    def _list_activation_variables(self):
        endpoints = [{"host": self._site.address(host), "port": port} for host, port in self._site.mutual_ports.items()]
        return {
            "ca_rotation_old": OLD_ROOT,
            "ca_rotation_endpoints": endpoints,
            "ca_rotation_activate_tasks": str(FILES / "activate.yml"),
        }

    def _install_tools(self, directory):
        """Provide the collection and the program `bao`, and return the operator's environment."""
        return {
            **install_tools(directory),
            "PWD": str(self.home),
            "VAULT_ADDR": self._site.authority.url,
            "VAULT_CACERT": str(self.ca_file),
            "VAULT_TOKEN": self._site.authority.token,
        }
