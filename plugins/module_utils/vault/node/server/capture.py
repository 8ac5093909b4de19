# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the running server of this host, whoever has installed it.

This file collects the settings and the paths in them. `public_config` decides what is secret, and `server_paths`
decides about each path.

A server cannot be saved if it runs in a container, without a unit of its own or with DynamicUser, has its unit,
configuration or listener's key in /run, gets its certificate through ACME, or listens only on loopback. Neither can it
with a configuration file of more than 1 MiB, or with a syntax error that the server ignores.
"""

from __future__ import annotations

import glob
import grp
import os
import pwd
import re
import shlex
import shutil
import socket
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

from ....base.disk.files import explain, read_own_json, read_regular, write_json
from ....base.errors import CustodesError, FileError, ProtectionError
from ....base.host.commands import Runner
from ....base.host.systemd import Systemd
from ....base.host.units import Unit
from ....formats.hcl import MAX_LENGTH
from ....formats.hcl_tokens import Scalar
from ....formats.pem import select_certificates
from ....proc.procfs import Proc
from ....vault_api.configuration import list_config_paths
from ....vault_api.products import parse_version_output, read_variable
from ..firewall import has_own_firewall
from ..new_host import system_cas
from ..own_addresses import list_own_addresses
from . import public_config
from . import surroundings as server_surroundings
from . import texts as server_texts
from .config import read_configuration
from .credentials import DECRYPTED, LOADED, Credentials
from .identity import read_identity
from .large_files import CHECKSUMS, is_compiled
from .listeners import Listener, choose_api_listener, is_loopback, list_tcp_listeners
from .paths import Ledger, Reference, Use, is_on_every_host
from .plugins import list_plugin_files
from .process import ServerProcess, find_server_unit, run_as_server
from .saved import Account, Entry, ListenerTls, Need, SavedServer, format_placeholder, is_within
from .seal import AWS_FILES, PATH_OPTIONS, get_program
from .texts import Keys
from .tree import Tree

_VOLATILE = ("/run/", "/var/run/", "/proc/", "/sys/")
_SYSTEM_PROGRAMS = ("/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/")
_UNIT_DIRECTORIES = ("WorkingDirectory", "ReadWritePaths", "ReadOnlyPaths", "InaccessiblePaths")
_OUTPUT_SETTING = re.compile(r"log_file|pid_file|file_path|\w*LOG_FILE|PIDFile|Standard(?:Output|Error)")
_PLACE_SETTING = re.compile(
    r"path|plugin_directory|plugin_tmpdir|HOME|(?:OLD)?PWD|\w*TMPDIR|\w+_RAFT_PATH|XDG_\w+|"
    r"(?:RUNTIME|STATE|CACHE|LOGS|CONFIGURATION)_DIRECTORY|InaccessiblePaths"
)
_UNUSED_SETTINGS = ("PATH", "SHELL", "_", "Description", "Documentation", "mount_path")
_WRITING_COMMAND = re.compile(r"(?:>|\btee(?: -a)?| -o| --output=?) *[\"']?$")
_READING_COMMAND = re.compile(r"(?:\bcat |<) *[\"']?$")
_SOURCING_COMMAND = re.compile(r"(?:\.|\bsource) +[\"']?$")
_PREPARING_COMMAND = re.compile(r"\b(?:touch|rm|mkdir|chown|chgrp|chmod) [^;&|]*$")
_SERVER_VARIABLE = re.compile(r"(?:VAULT|BAO|AWS|AZURE|GOOGLE|SSL_CERT)_\w+|(?i:https?_proxy)")
_SDK_FILES = {
    "awskms": tuple(AWS_FILES.values()),
    "gcpckms": (".config/gcloud/application_default_credentials.json",),
    "ocikms": (".oci",),
}
"""The paths in the home directory that a seal reads without a setting."""
_SEAL_VARIABLE = re.compile(r"_(?:SEAL|WRAPPER|HSM|AZUREKEYVAULT)_")
_SDK_VARIABLES = {
    "awskms": "AWS_",
    "azurekeyvault": "AZURE_",
    "gcpckms": "GOOGLE_",
    "alicloudkms": "ALICLOUD_",
    "transit": "(?:VAULT|BAO)_(?:TOKEN|ADDR|NAMESPACE|CACERT|CLIENT_CERT|CLIENT_KEY)",
}


def capture(run: Runner, service: str | None, port: int, audit_logs: Sequence[str], *, check_mode: bool) -> SavedServer:
    """Return the server. Raises CustodesError with the reason why it cannot be saved."""
    process, name = find_server_unit(run, service, port)
    checksums: dict[str, str] = {}
    with suppress(FileNotFoundError, FileError):
        checksums = read_own_json(CHECKSUMS)
    try:
        if not os.path.samefile(f"/proc/{process.pid}/root", "/"):
            raise _refuse("it runs in a container")
        unit = _read_unit(run, name or _find_wrapper_unit(process, run))
        server = Capture(process, unit, checksums).describe(port, audit_logs)
    except OSError as error:
        raise _refuse(f"{error.filename or 'a file'} is unreadable: {explain(error)}") from error
    except (ValueError, KeyError, subprocess.SubprocessError) as error:
        raise _refuse(str(error)) from error
    server["has_firewall"] = has_own_firewall(run)
    if not check_mode:
        with suppress(FileError):
            write_json(CHECKSUMS, checksums)
    return server


def _refuse(reason: str) -> CustodesError:
    return ProtectionError(f"Cannot save the server: {reason}.")


def _find_wrapper_unit(process: ServerProcess, run: Runner) -> str:
    """Return the unit whose main process is a shell that waits for the server."""
    proc, pid = Proc(), str(process.pid)
    unit = proc.read_cgroup(pid).rpartition("/")[2]
    parent = int(proc.read_stat(pid)[1])
    is_shell = os.path.realpath(f"/proc/{parent}/exe").endswith("sh")
    if not is_shell or Systemd(run).find(unit).main_pid != parent:
        raise _refuse("it has no systemd unit of its own")
    return unit


def _read_unit(run: Runner, name: str) -> Unit:
    unit = Systemd(run).find(name)
    if unit.get("DynamicUser") == "yes":
        raise _refuse("its unit has DynamicUser")
    if not unit.get("FragmentPath") or unit.get("FragmentPath").startswith(_VOLATILE):
        raise _refuse("its unit has no permanent file")
    return unit


def _read_text(path: str) -> str:
    return read_regular(path, MAX_LENGTH).decode(errors="replace")


def _read_account(process: ServerProcess) -> Account:
    user = pwd.getpwuid(process.uid)
    groups = [grp.getgrgid(gid).gr_name for gid in dict.fromkeys(process.groups)]
    return {"name": user.pw_name, "groups": groups, "home": user.pw_dir, "shell": user.pw_shell}


class Capture:
    """One pass over the files of a server. See `Tree` for `checksums`."""

    def __init__(self, process: ServerProcess, unit: Unit, checksums: dict[str, str]) -> None:
        self._process, self._unit = process, unit
        self._config = read_configuration(process)
        self._seal_types = [seal.type for seal in self._config.list_seals(process.environment)]
        self._account = _read_account(process)
        self._known_words = [self._account["name"], *self._account["groups"]]
        self._tree = Tree(self._account, checksums)
        self._ledger = Ledger(self._tree)
        self._service = unit.name.removesuffix(".service")
        self._withheld: dict[str, str] = {}
        self._seal_variables: set[str] = set()
        self._saved_variables: set[str] = set()
        self._credentials = Credentials(self._service)
        self._required_environment: set[str] = set()
        self._bind_sources: dict[str, str] = {}
        self._references: list[Reference] = []

    def describe(self, port: int, audit_logs: Sequence[str]) -> SavedServer:
        """Return the server. Raises CustodesError, OSError and ValueError."""
        storage = self._config.get_stanza("storage")
        if not storage or storage.type != "raft":
            raise _refuse("its storage is not Raft")
        units = self._read_units()
        data_path = self._locate(read_identity(self._process, self._config).data_path)
        program = self._tree.add_large(self._find_program())["path"]
        product, version = self._read_version(program)
        self._add_configuration()
        self._add_units(units)
        self._add_environment_files()
        self._add_plugins()
        self._add_process(data_path, audit_logs)
        listeners = [listener for listener in list_tcp_listeners(self._config) if listener.has_tls]
        tls = {one["certificate"]["path"]: one for one in map(self._describe_tls, listeners)}
        self._settle(data_path, {*tls, *(one["key"]["path"] for one in tls.values())})
        flags = [f"-config={path}" for path in list_config_paths(self._process.arguments)]
        return {
            "product": product,
            "version": version,
            "service": self._service,
            "program": program,
            "command": shlex.join([program, "server", *flags]),
            "names": self._list_names(),
            "port": choose_api_listener(self._config, port).port,
            "data_path": data_path,
            "account": self._account,
            "entries": [*self._tree.entries.values(), *system_cas.list_added()],
            "tls": list(tls.values()),
            "seal_variables": sorted(self._seal_variables),
            "needs": list(self._ledger.needs.values()),
            "gaps": self._ledger.gaps,
            "rotated_logs": sorted(filter(server_surroundings.is_rotated, self._ledger.outputs)),
            "companions": server_surroundings.list_companions(),
        }

    def _locate(self, path: str) -> str:
        """Return the absolute path. For a credential or a bind mount of the unit, return its source."""
        path = os.path.normpath(os.path.join(self._process.directory, path))
        if is_within(path, LOADED):
            return self._credentials.sources.get(os.path.basename(path), path)
        for target in sorted(self._bind_sources, reverse=True):
            if is_within(path, target):
                return self._bind_sources[target] + path.removeprefix(target)
        return path

    def _expand(self, value: str) -> str:
        return server_texts.expand_specifiers(value, self._service)

    def _note(self, path: str, origin: str, use: Use, *, is_for_seal: bool = False) -> None:
        self._references.append(Reference(self._locate(path), origin, use, is_for_seal))

    def _note_setting(self, name: str, value: str, use: Use, *, is_for_seal: bool = False) -> None:
        """Note each path in a value. `use` applies unless the name of the setting shows another one."""
        if name in _UNUSED_SETTINGS:
            return
        if _OUTPUT_SETTING.fullmatch(name):
            use = Use.OUTPUT
        elif _PLACE_SETTING.fullmatch(name):
            use = Use.PLACE
        if os.path.isabs(value) and os.path.exists(value):
            self._note(value, name, use, is_for_seal=is_for_seal)
            return
        for path, before in server_texts.iter_paths(value):
            # `_add_process` has the flags of the server, also if a variable passes them.
            if not before.rstrip("= ").endswith(("-config", "-log-file")):
                self._note(path, name, use, is_for_seal=is_for_seal)

    def _find_program(self) -> str:
        name = self._process.arguments[0]
        found = shutil.which(self._locate(name) if "/" in name else name, path=self._process.environment.get("PATH"))
        return found or get_program(self._process)

    def _read_version(self, program: str) -> tuple[str, str]:
        process = self._process
        # The server's user may own the program, so root must not run it.
        # pylint: disable-next=ansible-bad-function
        result = subprocess.run(
            [program, "version"],
            input=b"",
            capture_output=True,
            env={"HOME": self._account["home"], "DBUS_SESSION_BUS_ADDRESS": os.devnull},
            cwd="/",
            user=process.uid,
            group=process.groups[0],
            extra_groups=None if os.geteuid() else process.groups,
            start_new_session=True,
            timeout=60,
            check=False,
        )
        server = parse_version_output(result.stdout.decode(errors="replace"))
        if not server:
            raise _refuse(f"'{program} version' has ended with status {result.returncode}, and printed no version")
        return server

    def _list_names(self) -> list[str]:
        urls = [read_variable(self._process.environment, name) or "" for name in ("API_ADDR", "CLUSTER_ADDR")]
        urls += [self._config.api_addr, self._config.get_text("cluster_addr")]
        hosts = re.findall(r"//(\[[\w:]+\]|[\w.-]+)(?::\d+)?/?(?!\S)", " ".join(urls))
        hosts += [
            listener.host for listener in list_tcp_listeners(self._config) if listener.host in list_own_addresses()
        ]
        names = {socket.gethostname(), *(host.strip("[]") for host in hosts)}
        return sorted(name for name in names if not is_loopback(name))

    def _withhold(self, label: str, value: str, description: str, *, is_for_seal: bool = False) -> str:
        """Return the placeholder of a new need. Different values with the same label get a number."""
        name = label = re.sub(r"[^\w.-]", "_", label)
        number = 1
        while self._withheld.setdefault(name, value) != value:
            number += 1
            name = f"{label}.{number}"
        self._ledger.needs[name] = Need(name=name, description=description, is_file=False, is_for_seal=is_for_seal)
        return format_placeholder(name)

    def _add_configuration(self) -> None:
        for file in self._config.files:
            path = self._locate(file.name)
            if path.startswith(_VOLATILE) or is_within(file.name, LOADED):
                raise _refuse(f"its configuration {file.name} is not a permanent file")
            items = server_texts.map_options(file.body.items, partial(self._save_option, path))
            self._tree.add("config", path)["content"] = server_texts.format_config(items)

    def _save_option(self, path: str, keys: Keys, value: Scalar) -> Scalar | None:
        name, text = keys[-1], str(value)
        is_public = public_config.is_public_option(keys, value)
        # A rebuilt server has none of these settings, so the operator must not be asked for their secrets.
        if keys[0] in server_texts.CLUSTER_STANZAS:
            return None
        if "retry_join" in keys and not (is_public and name in ("leader_tls_servername", "leader_ca_cert_file")):
            return None
        is_for_seal = server_texts.is_seal_stanza(keys)
        self._note_option(keys, text, is_for_seal=is_for_seal)
        if not is_public:
            return self._withhold(".".join(keys), text, f"the option {name} in {path}", is_for_seal=is_for_seal)
        if text.startswith("env://") and is_for_seal:
            self._seal_variables.add(text.removeprefix("env://"))
        return value

    def _note_option(self, keys: Keys, text: str, *, is_for_seal: bool) -> None:
        name = keys[-1]
        if keys == ("listener", "unix", "address"):
            self._note(text, name, Use.OUTPUT)
            return
        may_be_relative = text.startswith("file://") or name in PATH_OPTIONS or name.endswith(("_file", "_path", "dir"))
        if text and may_be_relative:
            text = os.path.join(self._process.directory, text.removeprefix("file://"))
        self._note_setting(name, text, Use.INPUT, is_for_seal=is_for_seal)

    def _read_units(self) -> dict[str, str]:
        """Return the unit and its drop-ins. Their credentials and bind mounts decide what the other paths mean."""
        units = {}
        for path in (self._unit.get("FragmentPath"), *self._unit.list_words("DropInPaths")):
            # The drop-ins of all services belong to the system, and ours keeps the server of a standby site stopped.
            if "/service.d/" in path or path.endswith("/custodes-standby.conf"):
                continue
            if path.startswith(_VOLATILE):
                self._ledger.report(f"Provide the settings of the temporary drop-in {path}.")
            else:
                units[path] = self._credentials.convert(_read_text(path))
        for name, value in server_texts.iter_directives("".join(units.values())):
            if name in ("BindPaths", "BindReadOnlyPaths"):
                self._add_bind_mounts(name, self._expand(value))
        return units

    def _add_bind_mounts(self, name: str, value: str) -> None:
        for mount in shlex.split(value):
            source, *others = map(os.path.normpath, mount.lstrip("-").split(":"))
            self._references.append(Reference(source, name, Use.INPUT))
            if others:
                self._bind_sources[others[0]] = source

    def _add_units(self, units: dict[str, str]) -> None:
        for path, original in units.items():
            text = server_texts.map_variables("unit", original, partial(self._save_variable, path))
            text = server_texts.map_directives(text, partial(self._save_directive, path))
            self._tree.add("unit", path)["content"] = text
        for unit in server_surroundings.list_other_units(self._unit):
            self._ledger.report(f"Set up the unit {unit}, on which the saved server's unit depends.")

    def _add_environment_files(self) -> None:
        generated = [reference.path for reference in self._references if reference.use is Use.OUTPUT]
        for pattern, _is_optional in self._unit.list_environment_files():
            is_required = pattern in self._required_environment
            if pattern in generated and not is_required:
                continue
            paths = sorted(glob.glob(pattern))
            for path in paths:
                save = partial(self._save_loaded_variable, path)
                text = server_texts.map_variables("environment", _read_text(path), save)
                self._tree.add("environment", path)["content"] = text
            if is_required and not paths:
                self._ledger.ask(self._tree.describe_missing(pattern), "an environment file that the unit requires")

    def _save_loaded_variable(self, path: str, name: str, value: str) -> str | None:
        # The last line of a secret in base64 looks like an assignment.
        is_variable = name.isupper() or (name in self._process.environment and value.strip("="))
        return self._save_variable(path, name, value) if is_variable else None

    def _save_variable(self, path: str, name: str, value: str) -> str:
        patterns = [_SDK_VARIABLES[kind] for kind in self._seal_types if kind in _SDK_VARIABLES]
        is_public = public_config.is_public_variable(name, value)
        # Plugins use the other settings of an SDK too, such as its region.
        is_credential = not is_public or value.startswith(("/", "%"))
        if _SEAL_VARIABLE.search(name) or (is_credential and any(re.match(pattern, name) for pattern in patterns)):
            self._seal_variables.add(name)
        is_for_seal = name in self._seal_variables
        self._saved_variables.add(name)
        self._note_setting(name, self._expand(value), Use.INPUT, is_for_seal=is_for_seal)
        if not is_public:
            return self._withhold(name, value, f"the variable {name} in {path}", is_for_seal=is_for_seal)
        return value

    def _save_directive(self, path: str, name: str, value: str) -> str:
        self._note_directive(name, self._expand(value))
        if not public_config.is_public_directive(name, value, self._known_words):
            return self._withhold(name, value, f"the value of {name} in {path}")
        # The account gets other numbers on a new host.
        return {"User": self._account["name"], "Group": self._account["groups"][0]}.get(name, value)

    def _note_directive(self, name: str, value: str) -> None:
        if name.startswith("Exec"):
            self._add_command_files(value, is_start=name == "ExecStart")
        elif name == "EnvironmentFile":
            if not value.startswith("-"):
                self._required_environment.add(value)
        elif name == "StandardInput":
            self._note_setting(name, value, Use.INPUT)
        elif "Credential" not in name and not value.lstrip("|").startswith("!"):
            # A negated condition needs its path to be missing.
            self._note_setting(name, value, Use.UNKNOWN)

    def _add_command_files(self, command: str, *, is_start: bool = False) -> None:
        """Add the scripts and programs that a command runs, and note its other paths."""
        origin = "a command of the unit"
        for word, before in server_texts.iter_paths(command):
            path = self._locate(word)
            if path in self._tree.entries or is_on_every_host(path):
                continue
            if _WRITING_COMMAND.search(before):
                self._note(word, origin, Use.OUTPUT)
            elif _READING_COMMAND.search(before):
                self._note(word, origin, Use.INPUT)
            elif _PREPARING_COMMAND.search(before):
                self._note(word, origin, Use.PLACE)
            elif os.path.isfile(path) and (_SOURCING_COMMAND.search(before) or path.endswith(".sh")):
                self._add_script(path)
            else:
                self._note(word, origin, Use.UNKNOWN)
                self._add_executable(path, is_start=is_start)

    def _add_executable(self, path: str, *, is_start: bool) -> None:
        if not os.path.isfile(path) or not os.access(path, os.X_OK):
            return
        is_own = not path.startswith(_SYSTEM_PROGRAMS)
        is_script = not is_compiled(path)
        if is_script and (is_own or is_start):
            self._add_script(path)
        elif is_own:
            self._tree.add_large(path)

    def _add_script(self, path: str) -> None:
        text, entry = _read_text(path), self._tree.add("script", path)
        lines = server_texts.list_lines(text)
        commands = [line for line in lines if not server_texts.ASSIGNMENT.fullmatch(line)]
        if all(public_config.is_public_command(line, self._known_words) for line in commands):
            public = "\n".join([*re.findall(r"\A#!.*", text), *lines, ""])
            entry["content"] = server_texts.map_variables("script", public, partial(self._save_variable, path))
        else:
            self._ledger.ask(entry, "a script of the unit, which may contain secrets")
            self._note_setting(path, " ".join(filter(server_texts.ASSIGNMENT.fullmatch, lines)), Use.UNKNOWN)
        self._saved_variables.update(re.findall(r"\b(\w+)=", text))
        if text.startswith("#!"):
            self._note_setting(path, text.partition("\n")[0], Use.UNKNOWN)
        for command in commands:
            self._add_command_files(command)

    def _add_plugins(self) -> None:
        if not (configured := self._config.get_text("plugin_directory")):
            return
        directory = self._locate(configured)
        self._tree.add_directory(directory)
        commands = [stanza.options.get("command") for stanza in self._config.kms_plugins]
        # The server's user may control this directory, and must not make root upload a file that it cannot read.
        for file in run_as_server(self._process, partial(list_plugin_files, directory)):
            path = file["path"]
            is_for_seal = os.path.relpath(path, directory) in commands
            if file["is_public"]:
                self._tree.add_large(path)["is_for_seal"] = is_for_seal
            else:
                self._note(path, "plugin_directory", Use.VERBATIM, is_for_seal=is_for_seal)
            for named in file["named_paths"]:
                self._note(named, path, Use.UNKNOWN, is_for_seal=is_for_seal)

    def _add_process(self, data_path: str, audit_logs: Sequence[str]) -> None:
        """Note the paths of the running server, which can differ from those in its files."""
        arguments, origin = self._process.arguments, "the running server"
        of_unit = [word.lstrip("-+!") for word in self._unit.list_words(*_UNIT_DIRECTORIES)]
        for path in (data_path, self._account["home"], *list_config_paths(arguments), *of_unit):
            self._tree.add_directory(self._locate(path))
        for path in (*sorted(audit_logs), *re.findall(r"-log-file[= ](\S+)", " ".join(arguments))):
            self._note(path, origin, Use.OUTPUT)
        self._note_setting(origin, " ".join(arguments[1:]), Use.UNKNOWN)
        for held in server_surroundings.iter_held_files(self._process.pid):
            self._note(held.path, held.origin, held.use)
        home = self._process.environment.get("HOME", "/")
        for kind in self._seal_types:
            for file in _SDK_FILES.get(kind, ()):
                self._note(os.path.join(home, file), f"the {kind} seal", Use.INPUT, is_for_seal=True)
        for name, value in sorted(self._process.environment.items()):
            self._note_setting(name, value, Use.UNKNOWN)
            if name not in self._saved_variables and _SERVER_VARIABLE.fullmatch(name):
                self._ledger.report(f"Check that the server gets the variable {name}, which no saved file sets.")

    def _describe_tls(self, listener: Listener) -> ListenerTls:
        certificate, key = (self._locate(listener.get(name)) for name in ("tls_cert_file", "tls_key_file"))
        has_key = os.path.isfile(key) or key in self._credentials.without_file
        if not has_key or key.startswith(_VOLATILE):
            raise _refuse(f"its listener on port {listener.port} has no permanent tls_key_file")
        client_ca = listener.get("tls_client_ca_file") if listener.needs_client_certificate else ""
        return {
            "certificate": self._tree.describe("certificate", certificate),
            "key": self._describe_key(key),
            "old_certificate": select_certificates(_read_text(os.path.realpath(certificate))),
            "client_ca_file": client_ca and self._locate(client_ca),
        }

    def _describe_key(self, path: str) -> Entry:
        return self._tree.describe("secret", path) if os.path.isfile(path) else self._tree.describe_missing(path)

    def _settle(self, data_path: str, listener_files: set[str]) -> None:
        # The first reference to a file counts, so a file that is not only the seal's must come first.
        references = sorted(self._references, key=lambda reference: reference.is_for_seal)
        references += [Reference(path, "LoadCredential", Use.INPUT) for path in self._credentials.sources.values()]
        for path, name in self._credentials.without_file.items():
            self._ledger.report(f"Protect the credential {name} again: a new host has it unencrypted in {path}.")
            if path not in listener_files:
                first = next(one for one in references if one.path == path and one.use is Use.INPUT)
                entry = self._tree.describe_missing(path)
                self._ledger.ask(entry, f"{DECRYPTED} {name}", is_for_seal=first.is_for_seal)
        self._ledger.settle(references, data_path, listener_files)
