# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Start the new program with each node's own configuration, in a sandbox and without data."""

from __future__ import annotations

import os
from collections.abc import Mapping
from contextlib import ExitStack
from typing import NamedTuple

from ...base.disk.files import new_file
from ...base.errors import CustodesError, NodeStartError
from ...vault_api.configuration import Configuration
from ...vault_api.seal import Seal
from ...vault_api.server_log import hide_in_server_error
from ..node.server.public_config import PublicConfig
from ..sandbox.bubblewrap import Sandbox, list_needed_paths
from ..sandbox.node import EphemeralNode, find_program
from ..sandbox.workspace import remove_directory
from .bench import Bench
from .local_config import LocalConfig

_START_SECONDS = 120.0
_CANNOT_LOCK = "Failed to lock memory"
_CHATTER = ("[TRACE]", "[DEBUG]", "[INFO]", "[WARN]", '"@level"')


class Findings(NamedTuple):
    """Sentences for `Upgrade`."""

    breaks: list[str]
    gaps: list[str]


class Startup:
    """The trials of two programs. `seal` is that with which the present program has restored the snapshot."""

    def __init__(self, bench: Bench, seal: Seal, old_program: str, new_program: str) -> None:
        self._bench, self._seal = bench, seal
        self._old_program, self._new_program = old_program, new_program

    def check(self, configs: Mapping[str, PublicConfig | str]) -> Findings:
        """Try the configuration of each node. For `configs` see `Request`."""
        findings = Findings([], [])
        if not configs:
            findings.gaps.append(
                "No node's configuration was read, so the new program may refuse it. Run the proof in the kit, or with "
                "an inventory that has the nodes in the group 'vault'."
            )
        for node, config in configs.items():
            if isinstance(config, str):
                findings.gaps.append(f"The configuration of {node} was not read: {config}")
                continue
            try:
                self._check_node(node, config, findings)
            except (CustodesError, OSError) as error:
                findings.gaps.append(f"The configuration of {node} was not tested: {error}")
        return findings

    def _check_node(self, node: str, public: PublicConfig, findings: Findings) -> None:
        config = LocalConfig(public, self._seal, Configuration.parse(self._bench.options.extra_config))
        for kind in config.omitted_seals:
            findings.gaps.append(f"The configuration of {node} was tested without its {kind} seal.")
        if not (refusal := self._find_refusal(self._new_program, config)):
            return
        if old_refusal := self._find_refusal(self._old_program, config):
            findings.gaps.append(
                f"Neither program starts with the configuration of {node} on this machine. The present program "
                f"{old_refusal} The new program {refusal}"
            )
        else:
            findings.breaks.append(f"The new program does not start with the configuration of {node}. It {refusal}")

    def _find_refusal(self, program: str, config: LocalConfig) -> str:
        """Return why the program does not start, or ""."""
        refusal = self._start(program, config, {})
        if _CANNOT_LOCK in refusal:
            # A sandbox may not lock memory. In the first attempt, this variable could hide a missing setting.
            return self._start(program, config, {"VAULT_DISABLE_MLOCK": "true"})
        return refusal

    def _start(self, program: str, config: LocalConfig, variables: Mapping[str, str]) -> str:
        options, seal, directory = self._bench.options, self._seal, self._bench.directory / "startup"
        allowed = options.list_allowed(seal) if seal.stanza else ()
        paths = [*options.read_only_paths, *list_needed_paths(seal, options.extra_config)]
        # The programs that set up the sandbox get the same variables, so a node must not choose others.
        environment = {name: value for name, value in config.environment.items() if name.startswith(("VAULT_", "BAO_"))}
        environment.update({**seal.node_environment, **variables})
        environment.update(PATH=os.environ.get("PATH", os.defpath), HOME=Sandbox.home, TMPDIR=Sandbox.home)
        with ExitStack() as stack:
            stack.callback(remove_directory, directory)
            sandbox = Sandbox(stack, directory, allowed, paths, seal.get_proxy)
            for path, content in config.files.items():
                with new_file(directory / f"root{path}", sync=False) as file:
                    file.write(content)
            command, handles = sandbox.build_command(find_program(program), config.configs)
            node = _TrialNode(directory, _START_SECONDS, sandbox.create_socket)
            return node.try_start([*command, *config.flags], handles, environment)


class _TrialNode(EphemeralNode):
    def try_start(self, command: list[str], handles: list[int], environment: Mapping[str, str]) -> str:
        """Start the server and end it. Return why it has not started, or ""."""
        try:
            self._launch(command, env=environment, pass_fds=handles)
            self._wait("start", lambda: "server started!" in self._read_log())
        except NodeStartError as error:
            return str(error)
        finally:
            self.kill()
        return ""

    def _error(self, problem: str) -> CustodesError:
        lines = [line for line in self._read_log().splitlines() if not any(mark in line for mark in _CHATTER)]
        output = hide_in_server_error(" ".join(lines))
        return NodeStartError(f"{problem}, and printed: {output:.1000}")
