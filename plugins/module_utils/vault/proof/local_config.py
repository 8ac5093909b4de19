# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Adapt a node's configuration to a sandbox, which lacks the node's files, addresses and secrets.

Only values change. Outside of the seal, no setting is added or removed, because the program must judge that.
"""

from __future__ import annotations

import os
import re
from datetime import datetime, timezone

from ...formats import hcl
from ...formats.hcl_tokens import Scalar
from ...vault_api.configuration import SEAL_KEYWORDS, Configuration, Stanza, is_true
from ...vault_api.seal import Seal
from ..node.server.public_config import WITHHELD, PublicConfig
from ..node.server.texts import Keys, map_options
from ..sandbox.bubblewrap import Sandbox
from ..sandbox.certificate import LOOPBACK, loopback_certificate

_HOME = Sandbox.home
_CERTIFICATE, _KEY = f"{_HOME}/certificate.pem", f"{_HOME}/key.pem"
_ADDRESS_TEMPLATE = re.compile(r"\{\{.*\}\}")


class LocalConfig:
    """The adapted configuration. `seal` and `own`, from ``extra_config``, are those of the restored nodes.

    Attributes:
        configs: the configuration files by name.
        files: the content of the files that they refer to, by path.
        omitted_seals: the types of the stanzas for which the proof has no key.
    """

    def __init__(self, public: PublicConfig, seal: Seal, own: Configuration) -> None:
        certificate, key = loopback_certificate(datetime.now(timezone.utc))
        self.files = {_CERTIFICATE: certificate, _KEY: key}
        self.omitted_seals: list[str] = []
        self._seal, self._listeners = seal, 0
        self._substitutes = {
            r"\w+_(cert|ca)_file": _CERTIFICATE,
            r"\w+_key_file": _KEY,
            r"leader_(ca|client)_cert": certificate.decode(),
            r"leader_client_key": key.decode(),
            r"auto_join": f"provider={WITHHELD}",
            r"\w*ur[il]": f"http://{LOOPBACK}:1",
            r"(statsd|statsite|dogstatsd)_addr(ess)?": f"{LOOPBACK}:1",
            r"log.file": f"{_HOME}/server.log",
            r"pid_file": f"{_HOME}/server.pid",
            r"\w+_raft_path|plugin_tmpdir": _HOME,
            r"plugin_directory": own.get_text("plugin_directory") or _HOME,
            r"license_path": own.get_text("license_path"),
            r"socket_user": str(os.geteuid()),
            r"socket_group": str(os.getegid()),
        }
        self.configs = {f"{number}.hcl": self._adapt_file(text) for number, text in enumerate(public["files"])}
        self.environment = {name: self._adapt_text(name, value) for name, value in public["environment"].items()}
        flags = [flag.partition("=") for flag in public["flags"]]
        self.flags = [name + equals + self._adapt_text(name[1:], value) for name, equals, value in flags]

    def _adapt_file(self, text: str) -> bytes:
        file = Configuration.parse(text, "the node's files").files[0]
        without_seal = [item for item in file.body.items if item.keys[0].lower() not in SEAL_KEYWORDS]
        items = map_options(without_seal, self._adapt)
        for keyword in SEAL_KEYWORDS:
            for stanza in file.list_stanzas(keyword):
                if stanza.type == self._seal.type and not is_true(stanza.options.get("disabled")):
                    items.append(self._complete_seal(stanza))
                else:
                    self.omitted_seals.append(stanza.type)
        return "".join(map(hcl.format_item, items)).encode()

    def _complete_seal(self, stanza: Stanza) -> hcl.Item:
        """Return the stanza with the proof's own access to the key."""
        options = self._seal.options
        item = map_options([stanza.item], lambda keys, value: options.get(keys[-1], value))[0]
        kept = [one for one in hcl.walk(item.value) if hcl.decode(one.value) != WITHHELD]
        added = [hcl.Item((name,), hcl.Literal(options[name], 0, 0)) for name in options if name not in stanza.options]
        return item._replace(value=hcl.Body(kept + added, 0, 0))

    def _adapt_text(self, name: str, value: str) -> str:
        return str(self._adapt((name.lower(),), value))

    def _adapt(self, keys: Keys, value: Scalar) -> Scalar:
        if not value or not isinstance(value, str):
            return value
        name = keys[-1]
        if keys[0] == "listener" and name in ("address", "cluster_address"):
            self._listeners += 1
            return f"{_HOME}/{self._listeners}.sock" if "unix" in keys else f"127.0.1.{self._listeners}:8200"
        if keys[-2:] == ("raft", "path"):
            return _HOME
        for pattern, substitute in self._substitutes.items():
            if re.fullmatch(pattern, name):
                return substitute
        return _ADDRESS_TEMPLATE.sub(LOOPBACK, value)
