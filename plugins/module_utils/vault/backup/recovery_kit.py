# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the variables of a recovery from the configuration of the backup. vault/kit/ writes a complete kit."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any

from ...base.disk.directories import open_directory
from ...base.disk.files import explain, read_regular
from ...base.disk.paths import split
from ...base.errors import FileError
from ...base.hiding.secret_patterns import STORE_SECRETS
from ...report.model import Note, Remark
from ..stores.base import TYPES
from ..stores.credentials import CREDENTIALS, TEMPORARY_CREDENTIALS
from ..stores.options import LOCK_OPTIONS, parse_stores

VAULT_CA, STORE_CA = "vault-ca.pem", "store-ca.pem"
MAX_BUNDLE_BYTES = 4 * 2**20
"""Maximum size in bytes of a CA bundle."""

_BACKUP_ONLY_OPTIONS = {
    *("required", "retention", "interval_hours", "max_mib_per_second", "storage_class", "part_size_mib"),
    *LOCK_OPTIONS,
    *(name for store in TYPES.values() for name in store.backup_only_options),
}

ANSIBLE_CFG = """\
[defaults]
display_skipped_hosts = false
callback_result_format = yaml
interpreter_python = auto_silent
localhost_warning = false

[inventory]
inventory_unparsed_warning = false
"""

VARIABLES = """\
---
# Variables for recovering the cluster at {url}. Run this command in the directory that contains this file:
#
#   ansible-playbook -i inventory custodes.security_dr.recover_vault -e @recovery.yml -e @secrets.yml --ask-vault-pass
#
# Move each secret to the encrypted secrets.yml, and refer to it here, as in secret_id: "{{{{ vaulted_secret_id }}}}".
# Do not encrypt this file, because ansible-core 2.22 would mask its names and addresses in all output.

vault_recovery_snapshot: latest
{source}

# TODO: List secrets that exist in Vault. The recovery reads them on every node.
vault_recovery_canaries: []

# TODO: Set vault_recovery_auth to credentials that can read the canaries and sys/storage/raft/autopilot/state.
# If it is not set, the playbook generates a root token from key shares. Vault 2 and OpenBao 2.5.3 or later refuse
# that by default.
# Put !unsafe before a password that contains a brace.
# vault_recovery_auth: {{auth_method: approle, role_id: ROLE_ID, secret_id: SECRET_ID}}

# If the new nodes are not in the inventory group `vault`, list all of their addresses:
# vault_recovery_nodes: [{url}]
"""


def write_kit(directory: str, vault: Mapping[str, Any], destinations: object) -> list[Remark]:
    """Create a directory (0700) with recovery.yml, the CA certificates and an ansible.cfg (0600).

    The kit uses the backup's first bucket, or its first directory if there is no bucket. It includes the credentials of
    that bucket, but not the backup's Vault credentials, which cannot read canaries.

    Args:
        directory: must not exist.
        vault: connection options of the backup.
        destinations: validated stores, with their credentials.

    Returns:
        Notes about things that the kit cannot contain.

    Raises:
        FileError: the directory exists, or a file cannot be read or written.
    """
    stores = parse_stores(destinations, "destinations")
    destination = next((candidate for candidate in stores if candidate["type"] != "filesystem"), stores[0])
    store = drop_backup_options(destination)
    certificates = {STORE_CA: store.pop("ca_cert", None), VAULT_CA: vault.get("ca_cert")}
    lines = ["vault_recovery_store:", *(f"  {name}: {format_yaml(value)}" for name, value in store.items())]
    for option, name in (("  ca_cert", STORE_CA), ("vault_recovery_ca_cert", VAULT_CA)):
        if certificates[name]:
            lines.append(f"{option}: {format_yaml(refer_to(name))}")
    if vault.get("tls_server_name"):
        lines.append(f"vault_recovery_tls_server_name: {format_yaml(vault['tls_server_name'])}")
    variables = VARIABLES.format(url=json.dumps(vault["url"]), source="\n".join(lines))
    try:
        files = {name: read_regular(path, MAX_BUNDLE_BYTES) for name, path in certificates.items() if path}
        _create(directory, {**files, "ansible.cfg": ANSIBLE_CFG.encode(), "recovery.yml": variables.encode()})
    except FileExistsError as error:
        raise FileError(
            f"Cannot create {directory}: it already exists. Nothing was changed. Choose a new directory."
        ) from error
    except OSError as error:
        raise FileError(f"Cannot write the recovery kit: {directory}: {explain(error)}.") from error
    return [Note(text) for text in describe_access(store, "in recovery.yml")]


class Template(str):
    """Text that Ansible must evaluate, unlike any other text in a kit."""

    __slots__ = ()


def refer_to(name: str) -> Template:
    """Return the path of a file in the kit, wherever the kit is."""
    return Template(f"{{{{ '{name}' | custodes.security_dr.controller_path }}}}")


def drop_backup_options(store: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options of a store that a recovery uses."""
    return {name: value for name, value in store.items() if value is not None and name not in _BACKUP_ONLY_OPTIONS}


def format_yaml(value: object) -> str:
    """Return a value as one line of YAML. Ansible must not evaluate braces in a password as a template."""
    if isinstance(value, Mapping):
        return f"{{{', '.join(f'{format_yaml(str(key))}: {format_yaml(item)}' for key, item in value.items())}}}"
    if isinstance(value, (list, tuple)):
        return f"[{', '.join(map(format_yaml, value))}]"
    # YAML has no surrogate pairs, and reads some other characters as line breaks.
    text = re.sub("[^ -~]", lambda match: f"\\U{ord(match[0]):08x}", json.dumps(value, ensure_ascii=False))
    return f"!unsafe {text}" if re.search("{|#jinja2:", text) and not isinstance(value, Template) else text


def _create(directory: str, files: Mapping[str, bytes]) -> None:
    parent_path, directory_name = split(directory)
    with open_directory(parent_path) as parent, parent.create(directory_name) as kit:
        for name, content in files.items():
            with kit.write(name) as file:
                file.write(content)


def describe_access(store: Mapping[str, Any], place: str) -> Iterator[str]:
    """Yield what the controller needs to read the store. `place` says where the credentials are."""
    if store["type"] == "filesystem":
        yield (
            f"The backup has no bucket. The controller needs a copy of {store['path']}, because that directory is lost "
            "if this host is lost."
        )
    elif store.keys() & TEMPORARY_CREDENTIALS:
        yield f"The bucket's session token will expire. Replace the credentials {place} with permanent ones."
    elif not store.keys() & CREDENTIALS & set(STORE_SECRETS):
        yield "The backup uses the role or profile of its host. The controller needs its own access to the bucket."
