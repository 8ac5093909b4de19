# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Describe the running server of this host, whoever has installed it. `public_config` decides what is secret."""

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
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from ..base.errors import CustodesError, FileError, ProtectionError
from ..base.files import explain, read_own_json, read_regular, write_json
from ..base.streams import open_large
from ..base.text_files import select_certificates
from ..formats.hcl import MAX_LENGTH
from ..formats.hcl_tokens import Scalar
from ..vault.configuration import list_config_paths
from ..vault.products import OPENBAO, VAULT, read_variable
from . import public_config, server_texts
from .listeners import Listener, choose_api_listener, is_loopback, list_tcp_listeners
from .own_addresses import list_own_addresses
from .saved_server import Account, Kind, ListenerTls, Need, SavedServer, format_placeholder
from .server_config import read_configuration
from .server_process import ServerProcess, find_server_unit, read_main_pid, run_as_server
from .server_seal import AWS_FILES, PATH_OPTIONS, get_program
from .server_texts import Keys
from .server_tree import Tree

Run = Callable[[Sequence[str]], tuple[int, str]]
Properties = dict[str, list[str]]
"""The output of ``systemctl show``, as words."""

_CHECKSUMS = "/run/custodes-checksums.json"
_VOLATILE = ("/run/", "/var/run/", "/proc/", "/sys/")
_SYSTEM_PROGRAMS = ("/bin/", "/sbin/", "/usr/bin/", "/usr/sbin/")
_UNIT_DIRECTORIES = ("WorkingDirectory", "ReadWritePaths", "ReadOnlyPaths", "InaccessiblePaths")
_WRITTEN_FILES = ("log_file", "pid_file", "file_path")
_PLUGIN_METADATA = ("metadata.json", "metadata.json.sig")
"""Vault verifies these files of an official plugin at each unseal, and no node becomes active without them."""
_SEAL_VARIABLE = re.compile(r"_(?:SEAL|WRAPPER|HSM|AZUREKEYVAULT)_")
_SDK_VARIABLES = {
    "awskms": "AWS_",
    "azurekeyvault": "AZURE_",
    "gcpckms": "GOOGLE_",
    "alicloudkms": "ALICLOUD_",
    "transit": "(?:VAULT|BAO)_(?:TOKEN|ADDR|NAMESPACE|CACERT|CLIENT_CERT|CLIENT_KEY)",
}


def capture(run: Run, service: str | None, port: int, audit_logs: Sequence[str], *, check_mode: bool) -> SavedServer:
    """Return the server. Raises CustodesError with the reason why it cannot be saved."""
    process, unit = find_server_unit(run, service, port)
    checksums: dict[str, str] = {}
    with suppress(FileNotFoundError, FileError):
        checksums = read_own_json(_CHECKSUMS)
    try:
        if not os.path.samefile(f"/proc/{process.pid}/root", "/"):
            raise _refuse("it runs in a container")
        properties = _read_properties(run, unit or _find_wrapper_unit(process, run))
        server = Capture(process, properties, checksums).describe(port, audit_logs)
    except OSError as error:
        raise _refuse(f"{error.filename or 'a file'} is unreadable: {explain(error)}") from error
    except (ValueError, KeyError, subprocess.SubprocessError) as error:
        raise _refuse(str(error)) from error
    if not check_mode:
        with suppress(FileError):
            write_json(_CHECKSUMS, checksums)
    return server


def _refuse(reason: str) -> CustodesError:
    return ProtectionError(f"Cannot save the server: {reason}.")


def _find_wrapper_unit(process: ServerProcess, run: Run) -> str:
    """Return the unit whose main process is a shell that waits for the server."""
    proc = Path("/proc", str(process.pid))
    unit = (proc / "cgroup").read_text(encoding="utf-8").strip().rpartition("/")[2]
    parent = int((proc / "stat").read_bytes().rpartition(b")")[2].split()[1])
    is_shell = os.path.realpath(f"/proc/{parent}/exe").endswith("sh")
    if not is_shell or read_main_pid(run, unit) != parent:
        raise _refuse("it has no systemd unit of its own")
    return unit


def _read_properties(run: Run, unit: str) -> Properties:
    properties: Properties = {}
    for line in run(["systemctl", "show", "--", unit])[1].splitlines():
        name, _equals, value = line.partition("=")
        words = [value.rpartition(" (")[0]] if name == "EnvironmentFiles" else value.split()
        properties.setdefault(name, []).extend(words)
    if properties.get("DynamicUser") == ["yes"]:
        raise _refuse("its unit has DynamicUser")
    if not properties.get("FragmentPath") or properties["FragmentPath"][0].startswith(_VOLATILE):
        raise _refuse("its unit has no permanent file")
    return properties


def _read_text(path: str) -> str:
    return read_regular(path, MAX_LENGTH).decode(errors="replace")


def _read_account(process: ServerProcess) -> Account:
    user = pwd.getpwuid(process.uid)
    groups = [grp.getgrgid(gid).gr_name for gid in dict.fromkeys(process.groups)]
    return {"name": user.pw_name, "groups": groups, "home": user.pw_dir, "shell": user.pw_shell}


class Capture:
    """One pass over the files of a server. See `Tree` for `checksums`."""

    def __init__(self, process: ServerProcess, properties: Properties, checksums: dict[str, str]) -> None:
        self._process, self._properties = process, properties
        self._config = read_configuration(process)
        self._seal_types = [seal.type for seal in self._config.list_seals(process.environment)]
        self._account = _read_account(process)
        self._known_words = [self._account["name"], *self._account["groups"]]
        self._tree = Tree(self._account, checksums)
        self._needs: dict[str, Need] = {}
        self._withheld: dict[str, str] = {}
        self._seal_variables: set[str] = set()
        self._credentials: dict[str, str] = {}
        self._references: list[tuple[str, str, bool]] = []
        """Each path that a setting names, that setting, and whether it belongs to the seal."""

    def describe(self, port: int, audit_logs: Sequence[str]) -> SavedServer:
        """Return the server. Raises CustodesError, OSError and ValueError."""
        storage = self._config.get_stanza("storage")
        if not storage or storage.type != "raft":
            raise _refuse("its storage is not Raft")
        data_path = self._locate(read_variable(self._process.environment, "RAFT_PATH") or storage.options["path"])
        program = self._tree.add_large(self._find_program())["path"]
        product, version = self._read_version(program)
        self._add_configuration()
        self._add_units()
        self._add_plugins()
        self._add_directories(data_path, audit_logs)
        listeners = [listener for listener in list_tcp_listeners(self._config) if listener.has_tls]
        tls = {one["certificate"]["path"]: one for one in map(self._describe_tls, listeners)}
        self._add_references({*tls, *(one["key"]["path"] for one in tls.values())})
        flags = [f"-config={path}" for path in list_config_paths(self._process.arguments)]
        return {
            "product": product,
            "version": version,
            "service": self._properties["Id"][0].removesuffix(".service"),
            "program": program,
            "command": shlex.join([program, "server", *flags]),
            "names": self._list_names(),
            "port": choose_api_listener(self._config, port).port,
            "data_path": data_path,
            "account": self._account,
            "entries": list(self._tree.entries.values()),
            "tls": list(tls.values()),
            "seal_variables": sorted(self._seal_variables),
            "needs": list(self._needs.values()),
        }

    def _locate(self, path: str) -> str:
        """Return the absolute path. For a credential of systemd, return its source."""
        if path.startswith(("/run/credentials/", "%d/")):
            return self._credentials.get(os.path.basename(path), path)
        return os.path.normpath(os.path.join(self._process.directory, path))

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
        match = re.search(rf"({VAULT}|{OPENBAO}) v?(\d[\w.+-]*)", result.stdout.decode(errors="replace"))
        if not match:
            raise _refuse(f"'{program} version' has ended with status {result.returncode}, and printed no version")
        return match[1], match[2]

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
        self._needs[name] = Need(name=name, description=description, is_file=False, is_for_seal=is_for_seal)
        return format_placeholder(name)

    def _withhold_file(self, kind: Kind, path: str, description: str, *, is_for_seal: bool = False) -> None:
        self._tree.add(kind, path)["is_for_seal"] = is_for_seal
        self._needs[path] = Need(name=path, description=description, is_file=True, is_for_seal=is_for_seal)

    def _add_configuration(self) -> None:
        for file in self._config.files:
            path = self._locate(file.name)
            if path.startswith(_VOLATILE):
                raise _refuse(f"its configuration {path} is not a permanent file")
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
        if not is_public:
            return self._withhold(".".join(keys), text, f"the option {name} in {path}", is_for_seal=is_for_seal)
        if name in _WRITTEN_FILES or keys[:2] == ("listener", "unix"):
            self._tree.add_directory(self._locate(os.path.dirname(text)))
        elif text.startswith("env://") and is_for_seal:
            self._seal_variables.add(text.removeprefix("env://"))
        elif text.startswith("file://") or name in PATH_OPTIONS or name.endswith(("_file", "_path", "dir")):
            self._references.append((text.removeprefix("file://"), name, is_for_seal))
        return value

    def _add_units(self) -> None:
        fragment = self._properties["FragmentPath"][0]
        # The drop-ins of all services belong to the system, and ours keeps the server of a standby site stopped.
        drop_ins = [path for path in self._properties.get("DropInPaths", ()) if not _is_foreign_drop_in(path)]
        for path in (fragment, *drop_ins):
            text = server_texts.map_variables("unit", _read_text(path), partial(self._save_variable, path))
            self._tree.add("unit", path)["content"] = server_texts.map_directives(
                text, partial(self._save_directive, path)
            )
        for pattern in self._properties.get("EnvironmentFiles", ()):
            for path in () if pattern.startswith(_VOLATILE) else sorted(glob.glob(pattern)):
                text = server_texts.map_variables(
                    "environment", _read_text(path), partial(self._save_loaded_variable, path)
                )
                self._tree.add("environment", path)["content"] = text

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
        if not is_public:
            return self._withhold(name, value, f"the variable {name} in {path}", is_for_seal=is_for_seal)
        if name.endswith("LOG_FILE"):
            self._tree.add_directory(os.path.dirname(value))
        elif value.startswith(("/", "%d/")):
            self._references.append((value, name, is_for_seal))
        return value

    def _save_directive(self, path: str, name: str, value: str) -> str:
        if name.startswith("Exec"):
            self._add_command_files(value, is_start=name == "ExecStart")
        if not public_config.is_public_directive(name, value, self._known_words):
            return self._withhold(name, value, f"the value of {name} in {path}")
        label, _colon, file = value.partition(":")
        if name.startswith("LoadCredential"):
            self._credentials[label] = os.path.join("/etc/credstore", file or label)
        elif name in ("StandardOutput", "StandardError"):
            self._tree.add_directory(os.path.dirname(file))
        # The account gets other numbers on a new host.
        return {"User": self._account["name"], "Group": self._account["groups"][0]}.get(name, value)

    def _add_command_files(self, command: str, *, is_start: bool = False) -> None:
        """Add the scripts and programs that a command runs, and the files that it reads."""
        for verb, word in re.findall(r"(?:(\.|source|cat|<) +[\"']?)?(?<![\w/}])(/[\w./-]+)", command):
            path = os.path.normpath(word)
            if path in self._tree.entries or path.startswith(_VOLATILE):
                continue
            if not os.path.isfile(path):
                self._tree.add_directory(path)
            elif verb in ("cat", "<"):
                self._references.append((path, "a command of the unit", False))
            elif verb or path.endswith(".sh"):
                self._add_script(path)
            elif os.access(path, os.X_OK):
                self._add_executable(path, is_start=is_start)

    def _add_executable(self, path: str, *, is_start: bool) -> None:
        is_own = not path.startswith(_SYSTEM_PROGRAMS)
        with open_large(path) as file:
            is_compiled = file.read(4) == b"\x7fELF"
        if is_compiled and is_own:
            self._tree.add_large(path)
        elif not is_compiled and (is_own or is_start):
            self._add_script(path)

    def _add_script(self, path: str) -> None:
        text, entry = _read_text(path), self._tree.add("script", path)
        lines = server_texts.list_lines(text)
        commands = [line for line in lines if not server_texts.ASSIGNMENT.fullmatch(line)]
        if all(public_config.is_public_command(line, self._known_words) for line in commands):
            public = "\n".join([*re.findall(r"\A#!.*", text), *lines, ""])
            entry["content"] = server_texts.map_variables("script", public, partial(self._save_variable, path))
        else:
            self._withhold_file("script", path, "a script of the unit, which may contain secrets")
        for command in commands:
            self._add_command_files(command)

    def _add_plugins(self) -> None:
        if not (configured := self._config.get_text("plugin_directory")):
            return
        directory = self._locate(configured)
        self._tree.add_directory(directory)
        commands = [stanza.options.get("command") for stanza in self._config.kms_plugins]
        # The server's user may control this directory, and must not make root upload a file that it cannot read.
        for path in run_as_server(self._process, partial(_list_plugin_files, directory)):
            self._tree.add_large(path)["is_for_seal"] = os.path.relpath(path, directory) in commands

    def _add_directories(self, data_path: str, audit_logs: Sequence[str]) -> None:
        arguments = self._process.arguments
        logs = [*sorted(audit_logs), *re.findall(r"-log-file[= ](\S+)", " ".join(arguments))]
        of_unit = [word.lstrip("-+!") for name in _UNIT_DIRECTORIES for word in self._properties.get(name, ())]
        paths = [data_path, self._account["home"], *list_config_paths(arguments), *map(os.path.dirname, logs), *of_unit]
        for path in paths:
            self._tree.add_directory(self._locate(path))

    def _describe_tls(self, listener: Listener) -> ListenerTls:
        certificate, key = (self._locate(listener.get(name)) for name in ("tls_cert_file", "tls_key_file"))
        if not os.path.isfile(key) or key.startswith(_VOLATILE):
            raise _refuse(f"its listener on port {listener.port} has no permanent tls_key_file")
        client_ca = listener.get("tls_client_ca_file") if listener.needs_client_certificate else ""
        return {
            "certificate": self._tree.describe("certificate", certificate),
            "key": self._tree.describe("secret", key),
            "old_certificate": select_certificates(_read_text(os.path.realpath(certificate))),
            "client_ca_file": client_ca and self._locate(client_ca),
        }

    def _add_references(self, listener_files: set[str]) -> None:
        """Add the files that the settings name. Only certificates are public."""
        # The first reference to a file counts, so a file that is not only the seal's must come first.
        references = sorted(self._references, key=lambda reference: reference[2])
        references += [(path, "LoadCredential", False) for path in self._credentials.values()]
        if "awskms" in self._seal_types:
            home = self._process.environment.get("HOME", "/")
            references += [(os.path.join(home, file), "the AWS SDK", True) for file in AWS_FILES.values()]
        for named, setting, is_for_seal in references:
            path = self._locate(named)
            if path in self._tree.entries or path in listener_files or path.startswith(_VOLATILE):
                continue
            if not os.path.isfile(path):
                self._tree.add_directory(path)
            elif certificates := _read_only_certificates(path):
                self._tree.add("certificate", path)["content"] = certificates
            else:
                self._withhold_file("secret", path, f"the file for {setting}", is_for_seal=is_for_seal)


def _is_foreign_drop_in(path: str) -> bool:
    return path.startswith(_VOLATILE) or "/service.d/" in path or path.endswith("/custodes-standby.conf")


def _read_only_certificates(path: str) -> str:
    """Return "" for a file that has a private key or no certificate."""
    text = _read_text(os.path.realpath(path)) if os.path.getsize(path) <= MAX_LENGTH else ""
    return "" if "PRIVATE KEY" in text else select_certificates(text)


def _list_plugin_files(directory: str) -> list[str]:
    paths = [os.path.join(parent, name) for parent, _directories, names in os.walk(directory) for name in names]
    readable = [path for path in paths if os.path.isfile(path) and os.access(path, os.R_OK)]
    return sorted(path for path in readable if os.access(path, os.X_OK) or os.path.basename(path) in _PLUGIN_METADATA)
