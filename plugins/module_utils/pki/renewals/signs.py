# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide from a job's texts whether the job renews certificates, and which ones."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable

from .commands import CLIENTS, INTERPRETER, WRAPPERS
from .host import SYSTEM_DIRECTORIES, Host
from .renewal import Renewal
from .sources import TEMPLATE_AGENT, Sources
from .targets import find_ca_addresses, find_mounts, list_requests

_RENEWING_COMMAND = re.compile(
    r"\bca +(?:renew|rekey|certificate)\b"
    r"|\bcertbot .{0,300}\b(?:renew|certonly)\b"
    r"|\bacme\.sh\"? .{0,300}--(?:cron|renew|issue)"
    r"|\blego .{0,500}\b(?:renew|run)\b"
    r"|\bdehydrated (?:.{0,300} )?(?:-c|--cron)\b"
    r"|\bgetcert +resubmit\b"
    r"|bin/(?:certmonger|spiffe-helper)\b"
    r"|\.generate_certificate\("
)
_RENEWING_WORD = re.compile(r"(?i)(?<![a-z])(?:renew|(?:re)?issue(?![rds])|(?:re)?enroll)(?![\w.-]{0,100}/)")
_RENEWING_SETTING = re.compile(r"(?im)^[ \t\"]*(?:renew|enroll)[\w-]*\"? *[:=]")
_RENEWING_NAME = re.compile(r"renew[-_]?(?:cert|tls|ssl)|(?:cert|tls|ssl)s?[-_]?renew")
_NEVER_RENEWS = re.compile(r"\b(?:vault|bao) +server\b|bin/(?:logrotate|step-ca|custodes)\b")
_MANUAL_CADDY = re.compile(r"(?m)^[ \t]*(?:tls +\S+ +[^\s{]|auto_https +(?:off|disable_certs))|\"load_files\"")
_GENERIC = (*WRAPPERS, *CLIENTS, "systemctl", "service", "curl", "openssl", "jq", "docker", "podman", "apachectl")


class Signs:
    """The certificate files of a host, and the programs of the operator's renewal command."""

    def __init__(self, host: Host, certificate_files: Iterable[str], programs: Iterable[str]) -> None:
        self.host = host
        self.certificate_files = sorted(certificate_files)
        self.names = set(programs)
        paths = [name if name.startswith("/") else host.find_program(name) for name in self.names]
        self.programs = {host.resolve(path) for path in paths if path and self._is_specific(path)}

    def recognize(self, name: str, kind: str, sources: Sources, units: Iterable[str] = ()) -> Renewal | None:
        """Return a job as a renewal that has no verdict yet, or None if the job is something else."""
        is_marked = not self.names.isdisjoint(units) or not self.programs.isdisjoint(sources.used_paths)
        if not is_marked and not self._has_sign(sources):
            return None
        files = self._find_files(sources)
        if not files:
            files = [file for file in self.certificate_files if os.path.dirname(file) in sources.paths]
        return Renewal(name, kind, files, find_ca_addresses(sources.text), find_mounts(sources.text))

    def _is_specific(self, path: str) -> bool:
        """Return whether a program does nothing else than the renewal, unlike a shell or a web server."""
        name = os.path.basename(path)
        if name in _GENERIC or INTERPRETER.fullmatch(name):
            return False
        is_script = self.host.read(path).startswith("#!") or name.endswith((".sh", ".py"))
        if is_script:
            return True
        is_program = self.host.is_executable(path) or not self.host.stat(path)
        return is_program and os.path.dirname(path) not in SYSTEM_DIRECTORIES

    def _find_files(self, sources: Sources) -> list[str]:
        return [file for file in self.certificate_files if file in sources.paths]

    def _has_sign(self, sources: Sources) -> bool:
        code, configuration = sources.code, sources.configuration
        if _RENEWING_COMMAND.search(code) or list_requests(code):
            return True
        if _NEVER_RENEWS.search(code):
            return False
        # In the configuration of another server, the path of a request is a proxy rule or a policy.
        is_client = sources.has_script or bool(TEMPLATE_AGENT.search(code))
        if is_client and ("pkiCert" in code + configuration or list_requests(configuration)):
            return True
        if re.search(r"\bcaddy +run\b", code):
            return not _MANUAL_CADDY.search(configuration)
        if re.search(r"bin/traefik\b", code):
            return "certificatesresolvers" in sources.text.lower()
        has_word = _RENEWING_WORD.search(code) or _RENEWING_SETTING.search(configuration)
        if has_word and self._find_files(sources):
            return True
        return any(map(self._is_lost_script, sources.used_paths))

    def _is_lost_script(self, path: str) -> bool:
        """Return whether a path is a deleted renewal script, of which only the name is left."""
        name, suffix = os.path.splitext(os.path.basename(path))
        is_script = suffix in (".sh", ".py") or os.path.dirname(path).endswith("bin")
        return is_script and bool(_RENEWING_NAME.search(name)) and not self.host.stat(path)
