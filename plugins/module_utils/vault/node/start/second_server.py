# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The unit and the configuration of a second server that starts like the node's own, and disturbs nothing.

It keeps each setting, unless that would reach the running server, its files, its peers or its monitoring.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence

from ....formats import hcl
from ....vault_api.configuration import SEAL_KEYWORDS, WAL, ConfigFile
from ..server.credentials import LOADED
from ..server.texts import CLUSTER_STANZAS, expand_specifiers, format_config
from .on_disk import OUTPUT_OPTIONS, NextStart

NAME = "custodes-second-server"
DIRECTORY = f"/run/{NAME}"
"""systemd gives this directory to the unit's user, and removes it when the server ends."""
MEMORY_MAX = "1G"

_ANY_PORT = "127.0.0.1:0"
_LEFT_OUT_DIRECTIVES = re.compile(
    r"Exec(Start|Stop|Reload|Condition).*|Type|PIDFile|BusName|Sockets|Restart.*|Watchdog.*|Standard.*|\w+Action|"
    r"RemainAfterExit|RemoveIPC|(Runtime|State|Cache|Logs|Configuration)Directory.*"
)
_OTHER_WORLD = ("RootDirectory", "RootImage", "DynamicUser", "PrivateNetwork", "NetworkNamespacePath")
"""With these, the check cannot find the server's files or its port."""
_UNSET = (
    *("RAFT_PATH", "RAFT_NODE_ID", "RAFT_RETRY_JOIN_AS_NON_VOTER", "RAFT_NON_VOTER", "CONFIG_PATH", "LOG_FILE"),
    "TRANSIT_SEAL_DISABLE_RENEWAL",
)
_LEFT_OUT_FLAGS = ("config", "log-file")
_LEFT_OUT_STANZAS = (*CLUSTER_STANZAS, *OUTPUT_OPTIONS, "audit", "observations")
_LEFT_OUT_OF_RAFT = ("retry_join", "non_voter", "log_store")
_TELEMETRY_SINKS = ("statsite", "statsd", "dogstatsd", "circonus", "stackdriver")
_ACCESS_TEST = (
    'while [ $# -gt 0 ]; do test -"$1" "$2" || '
    '{ echo "Error: $2 is missing, or the user or the sandbox of the unit lacks the permission $1"; exit 1; }; '
    "shift 2; done"
)


def find_obstacle(start: NextStart) -> str:
    """Return the setting with which no second server can run, or ""."""
    for name in _OTHER_WORLD:
        if start.list_values(name)[-1:] not in ([], ["no"], ["false"], ["off"], ["0"]):
            return name
    options = [name for listener in start.config.list_stanzas("listener") for name in listener.options]
    # The second server would order a certificate.
    return next((name for name in options if name.startswith("tls_acme")), "")


def list_uncopied(start: NextStart) -> list[str]:
    """Return the parts of the unit that can change its outcome, and that the second server lacks."""
    # A command can use up a token.
    parts = ["ExecStartPre or ExecCondition"] if start.has_preparation else []
    if start.list_values("Type")[-1:] in (["forking"], ["dbus"]):
        parts.append("the Type of the unit")
    if any(":" in word for word in start.list_words("BindPaths", "BindReadOnlyPaths")):
        parts.append("the paths that the unit mounts elsewhere")
    return parts


def format_unit(start: NextStart, configs: Sequence[str], tests: Sequence[str], work: str, seconds: int) -> str:
    """Return the unit.

    Args:
        configs: the paths of the second server's configuration.
        tests: pairs of a permission, r or w, and a real path. The unit tests them before it starts the server.
        work: the directory with the file ``environment``, which gets the server's output in the file ``output``.
    """
    conditions, settings = [], []
    for section, name, value in start.directives:
        line = f"{name}={_move_credentials(start, expand_specifiers(value.replace('%%', '%%%%'), start.service))}"
        if section == "[Unit]" and name.startswith(("Condition", "Assert")):
            conditions.append(line)
        elif section == "[Service]" and not _LEFT_OUT_DIRECTIVES.fullmatch(name) and line != "MemoryMax=infinity":
            settings.append(line)
    arguments = [*_iter_arguments(start), *(f"-config={path}" for path in configs)]
    unset = [f"{product}_{name}" for product in ("VAULT", "BAO") for name in _UNSET]
    lines = [
        *("[Unit]", f"Description=Check whether {start.service}.service would start again", *conditions),
        *("[Service]", f"MemoryMax={MEMORY_MAX}", *settings),
        *(f"ReadWritePaths={_quote('-' + path)}" for path in start.managed_directories),
        *(f"RuntimeDirectory={NAME}", "RuntimeDirectoryMode=0700"),
        *(f"EnvironmentFile={work}/environment", f"UnsetEnvironment={' '.join(unset)}"),
        *(f"StandardOutput=file:{work}/output", "StandardError=inherit"),
        f"ExecStartPre={_format_command(['/bin/sh', '-c', _ACCESS_TEST, 'sh', *tests])}",
        f"ExecStart={_format_command(arguments)}",
        *(f"TimeoutStartSec={seconds}", f"RuntimeMaxSec={seconds + 10}", "TimeoutStopSec=2"),
        *("KillMode=control-group", "KillSignal=SIGTERM", "SendSIGKILL=yes"),
        *("CPUWeight=20", "OOMScoreAdjust=500", "MemorySwapMax=0"),
    ]
    return "\n".join([*lines, ""])


def format_environment(start: NextStart) -> str:
    """Return the variables that replace those of the unit. systemd reads all others from the unit's own files."""
    # With its retries, a transit seal needs 8 s to report that its cluster is sealed.
    variables = {"VAULT_MAX_RETRIES": "0", "TMPDIR": DIRECTORY}
    for name, value in start.process.environment.items():
        if LOADED in value:
            variables[name] = re.sub(r'(["\\$`])', r"\\\1", _move_credentials(start, value))
    return "".join(f'{name}="{value}"\n' for name, value in variables.items())


def format_configs(start: NextStart, port: int) -> list[str]:
    """Return the text of each file. The last one adds a listener without TLS, which answers the check on `port`."""
    texts = [_move_credentials(start, format_config(_iter_items(file))) for file in start.config.files]
    listener = f'address = "127.0.0.1:{port}" cluster_address = "{_ANY_PORT}" tls_disable = true'
    return [*texts, f'listener "tcp" {{ {listener} }}\n']


def iter_left_out(start: NextStart) -> Iterator[tuple[str, hcl.Node]]:
    """Yield the name and the value of each setting that the second server lacks, except for the OUTPUT_OPTIONS."""
    for item in (item for file in start.config.files for item in file.body.items):
        keyword = item.keys[0].lower()
        if _is_left_out(item) and keyword not in OUTPUT_OPTIONS:
            yield " ".join([keyword, *item.keys[1:]]), item.value
        elif keyword in ("storage", "backend", "telemetry"):
            options = ((keys[0].lower(), node) for keys, node in hcl.walk(item.value))
            yield from (one for one in options if one[0].startswith((*_LEFT_OUT_OF_RAFT, WAL, *_TELEMETRY_SINKS)))


def _is_left_out(item: hcl.Item) -> bool:
    keyword = item.keys[0].lower()
    return keyword in _LEFT_OUT_STANZAS or (keyword == "plugin" and "".join(item.keys[1:2]).lower() != "kms")


def _iter_items(file: ConfigFile) -> Iterator[hcl.Item]:
    for item in file.body.items:
        keyword, kind = item.keys[0].lower(), "".join(item.keys[1:2]).lower()
        if _is_left_out(item):
            continue
        if keyword in ("storage", "backend") and kind == "raft":
            # The write-ahead log would reserve 64 MiB in /run.
            own = {"path": f"{DIRECTORY}/data", "node_id": NAME, "raft_wal": "false"}
            yield _change(item, own, *_LEFT_OUT_OF_RAFT)
        elif keyword in ("storage", "backend"):
            yield hcl.Item(("storage", "inmem"), hcl.Body([], 0, 0))
        elif keyword == "listener" and kind == "unix":
            yield _change(item, {"address": f"{DIRECTORY}/{item.value.start}.socket"})
        elif keyword == "listener":
            yield _change(item, {"address": _ANY_PORT, "cluster_address": _ANY_PORT})
        elif keyword in SEAL_KEYWORDS and kind == "transit":
            yield _change(item, {"disable_renewal": "true"})
        elif keyword == "telemetry":
            yield _change(item, {}, *_TELEMETRY_SINKS)
        else:
            yield item


def _change(stanza: hcl.Item, options: dict[str, str], *left_out: str) -> hcl.Item:
    """Return a stanza with these options, and without those that begin with one of `left_out`."""
    if not isinstance(stanza.value, hcl.Body):
        return stanza
    items = [item for item in stanza.value.items if item.keys[0].lower() not in options]
    items = [item for item in items if not item.keys[0].lower().startswith(left_out)]
    items += [hcl.Item((name,), hcl.Literal(value, 0, 0)) for name, value in options.items()]
    return stanza._replace(value=stanza.value._replace(items=items))


def _iter_arguments(start: NextStart) -> Iterator[str]:
    remaining = iter(start.process.arguments)
    for argument in remaining:
        flag, equals, _value = argument.partition("=")
        if flag.lstrip("-") not in _LEFT_OUT_FLAGS:
            yield argument
        elif not equals:
            next(remaining, "")
    # A failed unseal is only a warning.
    if start.get_setting("log_level").lower() in ("err", "error"):
        yield "-log-level=warn"


def _move_credentials(start: NextStart, text: str) -> str:
    return text.replace(f"{LOADED}/{start.service}.service", f"{LOADED}/{NAME}.service")


def _format_command(words: Sequence[str]) -> str:
    return " ".join(_quote(word.replace("$", "$$")) for word in words)


def _quote(word: str) -> str:
    # The scanner of host detection recognizes the server by a command line that begins with a plain path.
    return word if re.fullmatch(r"[\w/.=-]+", word) else json.dumps(word.replace("%", "%%"), ensure_ascii=False)
