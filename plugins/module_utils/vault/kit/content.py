# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Decide what a recovery kit contains. No function here changes a file."""

from __future__ import annotations

import os
import posixpath
import re
import shlex
import sys
from collections.abc import Container, Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, NamedTuple

from ...base.disk.files import explain, read_regular
from ...base.errors import ConfigError, FileError
from ...base.hiding.redaction import find_inline_secrets
from ...formats.pem import decode_certificates, select_certificates
from ...logs.backends.audit_sources import KIT_VARIABLE as AUDIT_SHIPPING
from ...vault_api.seal import PUBLIC_OPTIONS
from ...vault_api.sites.record import GROUPS
from . import secrets as kit_secrets
from .namespace import SavedNamespace
from .servers import SavedServers
from .stores import STORES, describe_access, drop_backup_options, list_stores
from .yaml_text import Template, format_yaml

_FETCH = "- name: Update this copy\n  ansible.builtin.import_playbook: custodes.security_dr.plays._fetch_kit\n\n"


class EntryPoint(NamedTuple):
    """A playbook of the collection, with its purpose, example arguments and runbook for the kit's page.

    A playbook that `has_kit_defaults` gets a variable that tells it that it runs through the kit's file.
    """

    playbook: str
    purpose: str
    arguments: str = ""
    runbook: str = ""
    has_kit_defaults: bool = False

    @property
    def file(self) -> str:
        """The name of the file in the kit."""
        return f"{self.playbook.replace('_', '-')}.yml"

    @property
    def text(self) -> str:
        """The content of that file."""
        name = f"{{{{ lookup('custodes.security_dr._kit_playbook', '{self.playbook}') }}}}"
        first = "" if self.playbook == "verify_drill_records" else _FETCH
        text = f'---\n{first}- name: {self.purpose}\n  ansible.builtin.import_playbook: "{name}"\n'
        return f"{text}  vars:\n    __kit_entry_point: true\n" if self.has_kit_defaults else text


ENTRY_POINTS = (
    EntryPoint("recover_vault", "No node has its data", "", "vault-lost.md"),
    EntryPoint(
        "recover_vault_quorum",
        "The quorum is lost, but a node still has its data. Name the lost hosts as in the inventory",
        "-e vault_quorum_lost=HOST,HOST",
        "vault-quorum-lost.md",
    ),
    EntryPoint(
        "replace_vault_node",
        "One host is lost. List the remaining nodes and a new host in an inventory",
        "-i INVENTORY",
        "vault-node-lost.md",
    ),
    EntryPoint(
        "recover_vault_secrets",
        "A secret, a policy or a key was deleted. Give its path, and a time before that",
        "-e vault_secrets_paths=secret/app/db -e vault_secrets_snapshot=2027-01-04T14:00:00Z",
        "secret-deleted.md",
    ),
    EntryPoint("review_lost_window", "After a recovery, list the changes that were lost", "", "lost-window.md"),
    EntryPoint("prove_vault", "Test this kit, the backup and the key shares, without changing the cluster"),
    EntryPoint("dr_drill", "Time a test restore, and write a signed record for auditors", has_kit_defaults=True),
    EntryPoint("verify_drill_records", "Verify that those signed records are unchanged", has_kit_defaults=True),
    EntryPoint("list_vault_snapshots", "List the snapshots. This also tests the kit's password and the store"),
    EntryPoint("assess_vault", "Check the backups, and see which disasters the cluster survives"),
    EntryPoint("protect_vault", "Update the backup jobs and this kit, with an administrator's token"),
    EntryPoint("install_vault_certificates", "Install new TLS certificates on the nodes", "", "vault-certificates.md"),
)
SITE_ENTRY_POINTS = (
    EntryPoint("fail_over_vault", "Site A is lost, or you plan to leave it", "", "vault-site-lost.md"),
    EntryPoint("fail_back_vault", "Return to site A", "", "vault-site-lost.md"),
)

COLLECTION = "ansible_collections/custodes/security_dr"
INVENTORY, DEFAULTS, VARIABLES = "inventory.yml", "group_vars/all/defaults.yml", "group_vars/all/kit.yml"
PUBLIC_VARIABLES = "group_vars/all/cluster.yml"
"""Ansible reads this file before VARIABLES, which is encrypted and overrides it."""
VAULT_CA, STORE_CA, SEAL_CA, LOG_CA = "vault-ca.pem", "store-ca.pem", "seal-ca.pem", "log-ca.pem"
CLIENT_CA = "client-ca.pem"
_MAX_BUNDLE_BYTES = 4 * 2**20
LOCK, RUNBOOKS = "meta/controller-requirements.lock", "docs/runbooks/disasters"
UPDATE = ".update"
"""During an update, this directory has the previous collection. Ansible uses it until the new one is in place."""

ANSIBLE_CFG = f"""\
[defaults]
inventory = {INVENTORY}
ask_vault_pass = true
collections_path = collections:{UPDATE}:~/.ansible/collections:/usr/share/ansible/collections
callback_result_format = yaml
forks = 10
internal_poll_interval = 0.01
localhost_warning = false
nocows = true
stdout_callback = custodes.security_dr.brief
vars_plugins_enabled = host_group_vars,custodes.security_dr._kit
"""

KEY_FILE = "ansible_ssh_private_key_file"
SSH_VARIABLES = {
    **{name: f"ansible_{name}" for name in ("ssh_args", "ssh_common_args", "ssh_extra_args", "ssh_executable")},
    **{name: f"ansible_{name}" for name in ("scp_extra_args", "scp_executable", "sftp_extra_args", "sftp_executable")},
    **{name: f"ansible_{name}" for name in ("port", "private_key_file", "ssh_transfer_method")},
    **{name: f"ansible_ssh_{name}" for name in ("host_key_checking", "timeout", "use_tty")},
    "remote_user": "ansible_user",
    "reconnection_retries": "ansible_ssh_retries",
}
"""A variable for each option of the connection plugin ssh that the kit keeps, wherever the user has set it."""
_SSH_ARGUMENTS = ("ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args")
_SSH_CONFIG = re.compile(r"(?<!\S)-F\s*(?P<path>[\w./-]+)")
_SSM_OPTIONS = (
    *("instance_id", "region", "profile", "document", "plugin", "retries", "timeout", "endpoint_url"),
    *("bucket_name", "bucket_endpoint_url", "bucket_sse_mode", "bucket_sse_kms_key_id", "s3_addressing_style"),
)
HOST_VARIABLES = (
    *(f"ansible_{name}" for name in ("connection", "host", "port", "user", "python_interpreter", "pipelining")),
    *(f"ansible_ssh_{name}" for name in ("host", "port", "user", "pipelining")),
    *SSH_VARIABLES.values(),
    *(KEY_FILE, "ansible_host_key_checking"),
    *(f"ansible_aws_ssm_{name}" for name in _SSM_OPTIONS),
    *(f"ansible_become{name}" for name in ("", "_method", "_user", "_exe", "_flags")),
    *("ansible_remote_tmp", "ansible_shell_type", "ansible_shell_executable", "vault_api_addr", "vault_product"),
    *(f"vault_recovery_{name}" for name in ("stop_command", "start_command", "log_command", "service")),
    *("vault_recovery_lock_path", "vault_recovery_data_path"),
    *(f"vault_quorum_{name}" for name in ("node_id", "data_path", "stop_command", "start_command", "stop_timeout")),
)
"""The only variables of a host that reach the kit."""

_NO_ADDRESS = (
    "The first host of this inventory has no vault_api_addr. Omit -i to use the nodes of the kit, or set "
    "vault_kit_url to the address of a node."
)
_FORBIDDEN = re.compile(r"(vault_\w*|root_)?token|\w*key_shares|\w*seal_credentials|(unseal|recovery)_keys\w*")
_OUTSIDE_FILES = ("kubeconfig", "cert_auth_public_key", "cert_auth_private_key")
_COLLECTION_FILES = (
    *("LICENSE", "meta/runtime.yml", "meta/variables.yml", "meta/*requirements.txt", LOCK),
    *("playbooks/tasks/*.yml", "playbooks/plays/*.yml", "plugins/module_utils/monitoring/alerts/declared/*.yml"),
    *("plugins/**/*.py", "plugins/**/*.j2", "roles/*/templates/*", "roles/*/files/*", "roles/*/tasks/**/*.yml"),
    *("roles/*/defaults/main.yml", "roles/*/vars/main.yml", "roles/*/handlers/main.yml", "roles/*/meta/*.yml"),
    *("docs/runbooks/**/*.md", "docs/guides/*.md", "docs/reference/*.md", "roles/*/README.md"),
)
"""The kit omits docs/examples, because users put their own secrets into those files."""
_RELATIVE_LINK = re.compile(r"!?\[(?P<text>[^][]*)\]\((?![a-z]+:)(?P<path>[^)#\s]+)[^)\s]*\)")


@dataclass(frozen=True, repr=False)
class Request:
    """The content of a kit. `hosts` has the variables of each host. Paths are absolute.

    `site_b` names those of the hosts that are in the second site. `private_files` has the content of the encrypted
    files of the namespace, by their names. Without these, `servers` or `namespace`, the kit keeps its own.
    Without the kit `key`, the content gets no name, and cannot be published.
    """

    cluster_id: str
    cluster_name: str
    variables: Mapping[str, Any]
    hosts: Mapping[str, Mapping[str, Any]] = field(default_factory=dict)
    seal: str = "shamir"
    url: str = ""
    audit_logs: list[str] = field(default_factory=list)
    site_b: list[str] = field(default_factory=list)
    servers: SavedServers | None = None
    namespace: SavedNamespace | None = None
    private_files: Mapping[str, Any] = field(default_factory=dict)
    key: str = ""


class Content:
    """The parts of a kit that depend on the cluster.

    Attributes:
        certificates: the content of each CA file, by its name in the kit.
        notes: things that the kit lacks.

    Raises:
        ConfigError, FileError, StoreError: the request cannot give a working kit, or has a secret that no kit may hold.
    """

    def __init__(self, request: Request) -> None:
        self.request = request
        self.certificates: dict[str, bytes] = {}
        self.notes: list[str] = []
        self.entry_points = (*(SITE_ENTRY_POINTS if request.site_b else ()), *ENTRY_POINTS)
        self.hosts = {name: dict(self._select(name, variables)) for name, variables in request.hosts.items()}
        self.stores = list(map(drop_backup_options, list_stores(request.variables)))
        self._check()
        stores = self.stores if len(self.stores) > 1 else self.stores[0]
        self.variables: dict[str, Any] = self._convert("", {**request.variables, STORES: stores})
        self.notes += describe_access(self.stores[0])

    def _check(self) -> None:
        has_other_nodes = any(self.request.variables.get(f"vault_recovery_{name}") for name in ("nodes", "kubernetes"))
        problems = [
            f"{name} has no vault_api_addr" for name, host in self.hosts.items() if "vault_api_addr" not in host
        ]
        if not self.hosts and not has_other_nodes:
            problems.append("the inventory group 'vault' has no hosts")
        if not self.stores:
            problems.append("vault_recovery_store is not set")
        if problems:
            raise ConfigError(f"Cannot write the recovery kit: {', '.join(problems)}. Nothing was changed.")

    def _select(self, host: str, variables: Mapping[str, Any]) -> Iterator[tuple[str, Any]]:
        for name in HOST_VARIABLES:
            if (value := variables.get(name)) is None:
                continue
            if find_inline_secrets(str(value)) or "sshpass" in str(value):
                self.notes.append(f"The kit omits {name} of {host}, because it has a secret. Set it with -e.")
            elif name == "vault_product":
                yield name, str(value).lower()
            elif name in _SSH_ARGUMENTS:
                yield name, _SSH_CONFIG.sub(self._refer_to_ssh_config, str(value))
            elif name.endswith("private_key_file"):
                yield KEY_FILE, _shorten(str(value))
            elif name == "ansible_python_interpreter" and value == sys.executable:
                is_local = str(variables.get("ansible_connection")).endswith("local")
                yield name, Template("{{ ansible_playbook_python }}") if is_local else "auto_silent"
            else:
                yield name, value

    def _refer_to_ssh_config(self, option: re.Match[str]) -> str:
        """Return the option -F with a path that also works in the kit's directory."""
        if option["path"] in ("none", os.devnull):
            return option[0]
        path = os.path.abspath(option["path"])
        note = f"SSH needs {path}, which is not in the kit. Keep a copy of that file."
        if note not in self.notes:
            self.notes.append(note)
        return f"-F {shlex.quote(path)}"

    def _convert(self, name: str, value: Any) -> Any:
        """Return a variable or an option as the kit stores it."""
        if name == "vault_protect_agent":
            # Its paths belong to the agent's machine, and the keys of its labels are the user's text.
            return _sort_keys(value)
        if name == AUDIT_SHIPPING:
            return {**_sort_keys(value), "backends": list(map(self._convert_log_backend, value["backends"]))}
        if value and _FORBIDDEN.fullmatch(name):
            raise ConfigError(
                f"Cannot write the recovery kit: it must hold no token, key share or seal key, but {name} is set. "
                "Nothing was changed. Remove it from the kit's variables."
            )
        if isinstance(value, Mapping):
            names = [key for key in value if not name.endswith("seal_options") or key in PUBLIC_OPTIONS]
            if _is_default_kubeconfig(value.get("kubeconfig")):
                # In the kit, this path would override KUBECONFIG on the machine of the recovery.
                names.remove("kubeconfig")
            return {key: self._convert(str(key), value[key]) for key in sorted(names) if value[key] is not None}
        if isinstance(value, (list, tuple)):
            return [self._convert(name, item) for item in value]
        if value and name.endswith("ca_cert"):
            file = {"vault_recovery_ca_cert": VAULT_CA, "tls_ca_cert": SEAL_CA}.get(name, STORE_CA)
            file = CLIENT_CA if name.endswith("client_ca_cert") else file
            return self._add_certificates(file, str(value))
        return _shorten(str(value)) if value and name in _OUTSIDE_FILES else value

    def _convert_log_backend(self, backend: Mapping[str, Any]) -> dict[str, Any]:
        """Its token is not one of Vault, so the kit may hold it."""
        options = {name: backend[name] for name in sorted(backend) if backend[name] is not None}
        if source := options.pop("ca_cert", None):
            try:
                options["ca_cert"] = self._add_certificates(LOG_CA, str(source))
            except FileError:
                # The backups matter more than the review.
                self.notes.append(f"The kit lacks the CA of a log backend, because {source} has no readable one.")
        return options

    def _add_certificates(self, name: str, source: str) -> Template:
        """Add a CA file. `source` is its path, or the certificates from another machine."""
        content = select_certificates(source).encode() or read_certificates(Path(source).expanduser())
        while self.certificates.setdefault(name, content) != content:
            name = f"other-{name}"
        return Template(f"{{{{ '{name}' | custodes.security_dr.controller_path }}}}")

    def format_variables(self) -> str:
        """Return a text of VARIABLES that needs no other file, as in format 1."""
        return _format_file("", self.variables)

    def format_secrets(self, password: str) -> str:
        """Return the text of VARIABLES before its encryption."""
        secrets = {**kit_secrets.split(self.variables)[1], **kit_secrets.keep_password(password, self.request.key)}
        lines = [f"  {name}: {format_yaml(value)}\n" for name, value in secrets.items()]
        return "".join([f"---\n{kit_secrets.SECRETS}:\n", *lines])

    def list_plain_files(self) -> dict[str, str]:
        """Return the text of each unencrypted file but the page and the certificates."""
        inventory, site_b = ["---", "# For other addresses, see README.md."], self.request.site_b
        site_a = [name for name in self.hosts if name not in site_b]
        for group, names in {GROUPS["a"]: site_a, **({GROUPS["b"]: site_b} if site_b else {})}.items():
            inventory += [f"{group}:", f"  hosts:{'' if names else ' {}'}"]
            for name in names:
                variables = (f"      {key}: {format_yaml(value)}" for key, value in self.hosts[name].items())
                inventory += [f"    {format_yaml(name)}:", *variables]
        comment = "# To override a variable, set it in group_vars/all/local.yml, which no update changes.\n"
        return {
            PUBLIC_VARIABLES: _format_file("# The secrets are in kit.yml.\n", kit_secrets.split(self.variables)[0]),
            DEFAULTS: _format_file(comment, self._list_defaults()),
            INVENTORY: "\n".join([*inventory, ""]),
            "ansible.cfg": ANSIBLE_CFG + self._format_common_login(),
            **{entry.file: entry.text for entry in self.entry_points},
        }

    def _format_common_login(self) -> str:
        """Return the SSH login of all hosts as lines of ansible.cfg, so that a plain list of new hosts gets it."""
        login = self._format_common({"remote_user": "ansible_user", "private_key_file": KEY_FILE}, r"[\w@~./ -]+")
        # In that file, a semicolon starts a comment.
        route = self._format_common({name.removeprefix("ansible_"): name for name in _SSH_ARGUMENTS}, r"-[^;{\r\n]+")
        return f"{login}\n[ssh_connection]\n{route}" if route else login

    def _format_common(self, variables: Mapping[str, str], pattern: str) -> str:
        lines = []
        for option, variable in variables.items():
            values = {str(host.get(variable, "")) for host in self.hosts.values()}
            if len(values) == 1 and re.fullmatch(pattern, value := values.pop()):
                lines.append(f"{option} = {value}\n")
        return "".join(lines)

    def _list_defaults(self) -> dict[str, Any]:
        """Return the variables that let the other playbooks use the connection and the login of the recovery."""
        active = "(hostvars.localhost.__vault_sites.hosts | default(groups.vault))"
        hosts = active if self.request.site_b else "groups.vault"
        first_host = f"hostvars[{hosts}[0]].vault_api_addr | default(undef('{_NO_ADDRESS}'))"
        first_node = f"vault_recovery_nodes[0] | default({first_host})"
        connection = {
            name: Template(f"{{{{ vault_recovery_{name} }}}}")
            for name in ("ca_cert", "tls_server_name", "resolve", "kubernetes")
            if self.variables.get(f"vault_recovery_{name}")
        }
        if "kubernetes" in connection:
            connection["kubernetes"] = Template(
                "{{ vault_recovery_kubernetes | custodes.security_dr.controller_kubeconfig }}"
            )
        return {
            "vault_recovery_snapshot": "latest",
            "vault_ask_token": True,
            "vault_kit_url": self.request.url or Template(f"{{{{ {first_node} }}}}"),
            "vault_secrets_vault": {"url": Template("{{ vault_kit_url }}"), **connection},
            "vault_secrets_directory": "vault-secrets",
            "vault_lost_window_vault": Template(
                "{{ vault_secrets_vault | combine(vault_recovery_auth | default({})) }}"
            ),
        }


def correct_host(known: Mapping[str, Any], reported: Mapping[str, Any]) -> dict[str, Any]:
    """Return the variables of a host with the values that its server reports. The user's own commands stay."""
    corrected = {**known, **reported}
    for verb in ("stop", "start"):
        name, generated = f"vault_recovery_{verb}_command", f"systemctl {verb} {known.get('vault_recovery_service')}"
        if known.get(name, generated) != generated:
            corrected[name] = known[name]
    return corrected


def _sort_keys(value: Any) -> Any:
    if isinstance(value, Mapping):
        return {key: _sort_keys(value[key]) for key in sorted(value)}
    return [_sort_keys(item) for item in value] if isinstance(value, list) else value


def _format_file(comment: str, variables: Mapping[str, Any]) -> str:
    return "".join(["---\n", comment, *(f"{name}: {format_yaml(value)}\n" for name, value in variables.items())])


def _is_default_kubeconfig(path: str | None) -> bool:
    default = os.environ.get("KUBECONFIG")
    if not path or not default:
        return False
    return Path(path).expanduser().resolve() == Path(default).expanduser().resolve()


def _shorten(path: str) -> str:
    """Return the path of a file outside of the kit in a form that also fits another user's home directory."""
    path, home = os.path.abspath(os.path.expanduser(path)), os.path.expanduser("~").rstrip("/")
    return f"~{path.removeprefix(home)}" if home and path.startswith(f"{home}/") else path


def read_certificates(path: Path) -> bytes:
    """Return only the certificates of a file or a directory, because a PEM file may also have a private key."""
    try:
        files = sorted(file for file in path.iterdir() if file.is_file()) if path.is_dir() else [path]
        text = "".join(decode_certificates(read_regular(file, _MAX_BUNDLE_BYTES)) for file in files)
    except OSError as error:
        raise FileError(f"Cannot read the CA file {path}: {explain(error)}. Nothing was changed.") from error
    certificates = select_certificates(text)
    if not certificates:
        raise FileError(f"Cannot use the CA file {path}: it has no certificate. Nothing was changed.")
    return certificates.encode()


def read_collection(root: Path) -> dict[str, bytes]:
    """Return the files that the kit copies from a clone or an installed collection. Raises OSError."""
    paths = {path.relative_to(root) for pattern in _COLLECTION_FILES for path in root.glob(pattern) if path.is_file()}
    files = {str(path): (root / path).read_bytes() for path in paths if "/." not in f"/{path}"}
    # Users keep variables and playbooks of their own here. Each of ours names itself in its header.
    for path in root.glob("playbooks/*.yml"):
        if path.is_file() and f" custodes.security_dr.{path.stem}".encode() in (content := path.read_bytes()):
            files[f"playbooks/{path.name}"] = content
    pages = {name: _replace_dead_links(name, data, files) for name, data in files.items() if name.endswith(".md")}
    return {**files, **pages}


def _replace_dead_links(name: str, page: bytes, copied: Container[str]) -> bytes:
    """Return a Markdown page in which each link to a file outside of `copied` is text that names the file."""

    def replace(link: re.Match[str]) -> str:
        target = posixpath.normpath(posixpath.join(posixpath.dirname(name), link["path"]))
        return link[0] if target in copied else f"{link['text']} (`{target}` in the full collection)"

    text = page.decode(errors="surrogateescape")
    return _RELATIVE_LINK.sub(replace, text).encode(errors="surrogateescape")
