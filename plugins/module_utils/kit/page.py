# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the page of instructions in a recovery kit, as Markdown that also reads well in a terminal."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from ..base.redaction import hide_url
from ..node.saved_server import get_program_entry
from ..pki.own_pki import list_sign_paths
from ..stores.credentials import has_credentials
from ..stores.spec import StoreSpec
from .content import COLLECTION, INVENTORY, KEY_FILE, LOCK, RUNBOOKS, Content
from .namespace import SavedNamespace
from .servers import SavedServers

_COPY = f"collections/{COLLECTION}"
_PAGE = """\
# Recovery kit of the cluster {name}
{sites}
{recovery}

Add `--check` to see the plan first. If the playbook stops, follow its message and run the same command again.
If this kit is on a stick or a Windows drive, the playbook shows the command that copies it to your home directory.

Cluster ID: {id}. Seal: {seal}. Snapshots: {stores}.

## If you need a secret first

    ansible-playbook recover-vault-secrets.yml -e vault_secrets_paths=secret/app/db -e vault_secrets_to=rescued.json

This writes the value to that new file, and contacts no node. A final slash selects a directory. For several paths,
use `-e '{{"vault_secrets_paths": ["secret/a", "secret/b"]}}'`. You need the key shares and the Python packages
below.{escrow}

## What else you need

{needs}

Install the Python packages, with Python 3.11 or newer:

    python3 -m venv ~/custodes && . ~/custodes/bin/activate
    pip install --require-hashes --only-binary=:all: -r {copy}/{lock}
{optional}
## Other addresses and snapshots

{addresses}

Put variables of your own in `group_vars/all/local.yml`.
For an older snapshot, add `-e vault_recovery_snapshot=previous`.
{log}
## Commands

{commands}
The kit's login to Vault {login}.{spare} A playbook asks for a token before it writes to a running cluster.
{store_key}{sandbox}

{audit}

The runbooks are in `{copy}/{runbooks}`.

## Keep the kit

Keep a copy outside of Vault and its site, and the password in another place. With enough key shares, the kit gives
access to every secret. Run protect_vault again when the version, the nodes, the store or the CA change. It says when
the copies must be replaced.
"""
_HOST_SANDBOX = """\
The proof and single secrets also need key shares, and a standby node or bubblewrap with `vault` or `bao`.
If the first node is down, add `-e vault_kit_url=https://NODE:8200` for single secrets and the lost window."""
_WITHOUT_ESCROW = " Without an escrow snapshot, you also need the seal key, and Linux with bubblewrap."
_POD_SANDBOX = "The proof and single secrets also need key shares, and Linux with bubblewrap."
_LOG = """\
A recovery also replays the archived Raft log, up to its last second. For the state at an earlier second, add
`-e vault_recovery_snapshot=2027-01-04T14:03:06Z`. The list of the snapshots shows the recoverable periods.
"""
_ONTO_NODES = """\
If the cluster is lost, start empty nodes, and run this command in this directory. It asks for the kit's password.

    ansible-playbook recover-vault.yml"""

_ONTO_BLANK_HOSTS = """\
If the machines are lost, list blank hosts in a file `new-hosts` in this directory. Any names and any number will do.

    [vault]
    new-1.example.com
    new-2.example.com
    new-3.example.com

With the Python packages below, run this command here. It installs {programs}, and restores the newest snapshot.

    ansible-playbook -i new-hosts recover-vault.yml

It asks all its questions before it changes a host. Answer `takeover` if the hosts replace production: they then
continue the backups, and this kit describes them. A `rehearsal` changes neither the store nor the kit, but needs hosts
that cannot reach production or its databases. If the old servers still run, but are empty, omit `-i new-hosts`."""

_ONTO_PODS = """\
{first}{deployment}

    ansible-playbook recover-vault.yml

Answer `takeover` if the pods replace production: the run then applies the CronJob, and ends when a Job has stored a
snapshot. A `rehearsal` changes neither the store nor the kit, but needs pods that cannot reach production or its
databases. Without a terminal, add `-e vault_recovery_takeover=true`.

In a new Kubernetes cluster, then write `auth/kubernetes/config` again, and check that an application can log in."""
_WITH_RELEASE = """\
If the namespace {pods.namespace} is lost, run this command here. It names the kubectl context, offers to install the
Helm release {pods.release} ({pods.chart}), and restores the newest snapshot. Update the kit after each helm upgrade."""
_WITHOUT_RELEASE = """\
This kit cannot install the server. {pods.obstacle}

If the namespace {pods.namespace} is lost, first deploy the StatefulSet {pods.statefulset}{chart} with its Services and
its configuration, for example by a sync in Argo CD. Do not initialize Vault. When the first pod runs, although it is
not ready, run this command here."""

_BLANK_ADDRESSES = """\
A node uses its inventory name if that resolves on this machine and on all hosts, and otherwise its IP address.
The recovery does not change DNS or a load balancer: point them to the new nodes afterward."""

_HOST_ADDRESSES = f"""\
Copy the inventory within this directory. In the copy, set `ansible_host` and `vault_api_addr` of each host.

    cp {INVENTORY} new-nodes.yml
    ansible-playbook -i new-nodes.yml recover-vault.yml

If the nodes have certificates of another CA, add `-e vault_recovery_ca_cert=FILE`."""
_POD_ADDRESSES = """\
Set KUBECONFIG to reach another Kubernetes cluster. For another namespace or StatefulSet, add:

    -e vault_kubernetes=NAMESPACE/STATEFULSET"""
_NODE_ADDRESSES = "Add `-e vault_recovery_nodes=https://NODE:8200,https://NODE:8200`."


def format_page(content: Content, saved: SavedServers, namespace: SavedNamespace | None = None) -> str:
    """Return the page. It is not encrypted, so it has no credential."""
    request, pods = content.request, content.variables.get("vault_recovery_kubernetes")
    has_optional = any(StoreSpec(store).needs_optional_packages for store in content.stores)
    programs = " and ".join(sorted({f"{one['product']} {one['version']}" for one in saved.servers.values()}))
    of_hosts = _BLANK_ADDRESSES if saved.servers else _HOST_ADDRESSES
    onto_hosts = _ONTO_BLANK_HOSTS.format(programs=programs) if saved.servers else _ONTO_NODES
    namespace = namespace if pods else None
    return _PAGE.format(
        recovery=_describe_pods(namespace) if namespace else onto_hosts,
        name=request.cluster_name,
        id=request.cluster_id,
        seal=request.seal,
        stores=", ".join(map(_name_store, content.stores)),
        escrow="" if request.seal == "shamir" else _WITHOUT_ESCROW,
        log=_LOG if any("log_key" in store for store in content.stores) else "",
        sites=_describe_sites(content),
        login="only reads, and switches the sites" if request.site_b else "only reads",
        spare=" Its spare login takes snapshots." if "vault_protect_spare_auth" in content.variables else "",
        sandbox=_POD_SANDBOX if pods else _HOST_SANDBOX,
        store_key=_describe_store_key(content),
        needs="\n".join(f"- {need}" for need in _list_needs(content, saved, namespace)),
        copy=_COPY,
        lock=LOCK,
        runbooks=RUNBOOKS,
        optional=f"    pip install -r {_COPY}/meta/optional-requirements.txt\n" if has_optional else "",
        addresses=_POD_ADDRESSES if pods else of_hosts if content.hosts else _NODE_ADDRESSES,
        commands="\n".join(
            f"{entry.purpose}{f' (runbook {entry.runbook})' if entry.runbook else ''}:\n\n"
            f"    {f'ansible-playbook {entry.file} {entry.arguments}'.strip()}\n"
            for entry in content.entry_points
        ),
        audit=_describe_audit_logs(content),
    )


def _describe_pods(pods: SavedNamespace) -> str:
    deployment = _WITHOUT_RELEASE if pods.obstacle else _WITH_RELEASE
    chart = f" ({pods.chart})" if pods.chart else ""
    needs = ", ".join(pods.needs)
    first = f"Before a recovery, create the namespace {pods.namespace} and these objects: {needs}.\n\n" if needs else ""
    return _ONTO_PODS.format(first=first, deployment=deployment.format(pods=pods, chart=chart))


def _list_pod_needs(pods: SavedNamespace) -> Iterator[str]:
    yield "A Kubernetes cluster that can pull the images, and provides volumes."
    if not pods.obstacle:
        yield "`helm` 3.13 or newer, and the permission to install the chart."
    if pods.cronjob_needs:
        yield f"For the backups: {', '.join(pods.cronjob_needs)}."


def _describe_sites(content: Content) -> str:
    if not content.request.site_b:
        return ""
    return (
        f"\nSite B is {', '.join(content.request.site_b)}. If only site A is lost, empty no node, but fail over:\n\n"
        "    ansible-playbook fail-over-vault.yml -e vault_failover_lost=HOST,HOST,HOST\n\n"
        "The other playbooks ask the hosts which site is active, and act on that site.\n"
    )


def _describe_store_key(content: Content) -> str:
    shared = content.stores[1:] if content.variables.get("vault_kit_store_credentials") else content.stores
    if not any(map(has_credentials, shared)):
        return ""
    return "The kit has the backup's key for the store, which can also write and delete snapshots.\n"


def _name_store(store: dict[str, object]) -> str:
    place = "/".join(str(store[name]) for name in ("path", "bucket", "container", "prefix") if store.get(name))
    endpoint = f" at {hide_url(str(store['endpoint_url']))}" if store.get("endpoint_url") else ""
    return f"{place} ({store['type']}{endpoint})"


def _list_node_needs(content: Content, saved: SavedServers) -> Iterator[str]:
    nodes = ", ".join(f"{name} ({host['vault_api_addr']})" for name, host in content.hosts.items())
    nodes = "those of the active site" if content.request.site_b else nodes
    yield (
        "Running nodes with empty data directories, the same product in the same or a newer version, and the same "
        f"seal{f': {nodes}' if nodes else ''}. Do not initialize them."
    )
    if reasons := " ".join(dict.fromkeys(saved.unsaved.values())):
        yield f"Your own way to install them, because this kit cannot. {reasons}"


def _list_blank_host_needs(saved: SavedServers) -> Iterator[str]:
    servers = list(saved.servers.values())
    machines = " or ".join(sorted({get_program_entry(server)["machine"] for server in servers}))
    port = servers[0]["port"]
    yield (
        f"Hosts ({machines}) with systemd, Python 3.9 or newer, and sudo. They need no package source. They must reach "
        f"each other and the store, and this machine must reach their port {port}. Set `ansible_user` in `new-hosts` "
        "if they have another login."
    )
    yield "A Python package index for this machine, which downloads the libraries of the backup agent."
    programs = [server["program"] for server in servers]
    for path in saved.list_unstored():
        how = "Add `-e vault_binary=FILE`" if path in programs else "Copy it to the hosts"
        yield f"The program {path}, which is not in the store. {how}."
    needs = {need["name"]: need for server in servers for need in server["needs"]}
    for name, need in needs.items():
        condition = ", unless the seal key is lost" if need["is_for_seal"] else ""
        yield f"Your copy of {need['description']}{condition}. The recovery asks for it as `{name}`."
    for gap in saved.list_gaps():
        yield f"A part of the servers that this kit lacks. {gap}"
    if saved.own_pki:
        paths = " or ".join(list_sign_paths(saved.own_pki))
        yield f"For the nodes' certificates, a token that may update {paths}, and is older than the snapshot."
    elif any(server["tls"] for server in servers):
        yield (
            "Certificates for the new nodes, before clients can connect. Set `vault_server_tls_cert` and "
            "`vault_server_tls_key` for each host. Otherwise the nodes start behind a temporary CA, and the run ends "
            "with the command that installs yours."
        )


def _list_needs(content: Content, saved: SavedServers, namespace: SavedNamespace | None) -> Iterator[str]:
    yield "The kit's password. Ansible asks for it as `Vault password`."
    if namespace:
        yield from _list_pod_needs(namespace)
    else:
        yield from _list_blank_host_needs(saved) if saved.servers else _list_node_needs(content, saved)
    if (saved.servers or namespace) and content.variables.get("vault_kit_store_credentials"):
        yield "For a takeover, a key with which the new nodes write to the store, unless they have a role."
    if pods := content.variables.get("vault_recovery_kubernetes"):
        names = ", ".join(f"{name} {value}" for name, value in pods.items())
        yield f"`kubectl`, and a kubeconfig with access to the pods: {names}."
    if content.hosts:
        yield (
            f"SSH access to the nodes: their host keys, your key, and any file that {INVENTORY} names. If sudo needs a "
            "password, add `--ask-become-pass`."
        )
    for path in sorted({host[KEY_FILE] for host in content.hosts.values() if KEY_FILE in host}):
        yield f"The SSH key {path}. If it is elsewhere, add `-e {KEY_FILE}=FILE`."
    if content.request.seal == "shamir":
        yield "Enough unseal key shares, as they were when the snapshot was taken."
    else:
        seal = content.variables.get("vault_secrets_node", {}).get("seal_options", {})
        key = ", ".join(f"{name} {hide_url(str(value))}" for name, value in seal.items() if name != "tls_ca_cert")
        yield f"The key of the {content.request.seal} seal{f' ({key})' if key else ''}. The nodes need access to it."
        nodes = "" if saved.servers else "nodes without a seal stanza, and "
        yield f"If that key is lost: {nodes}the recovery key shares (vault-kms-lost.md)."
    if content.variables.get("vault_secrets_node", {}).get("extra_config"):
        yield "For single secrets, the seal's KMS plugin on this machine, at the same path as on the nodes."
    if any("age_recipients" in store and "age_identity" not in store for store in content.stores):
        yield "The private age key of the store."
    if content.variables.get("vault_failover_command"):
        yield "For a failover, the programs and files that your vault_failover_command uses."
    if not content.variables.get("vault_recovery_ca_cert"):
        yield "A trust store on this machine that has the CA of the nodes, if they use TLS."
    yield from content.warnings


def _describe_audit_logs(content: Content) -> str:
    text = "The review of the lost window reads the audit logs of the old nodes from the directory `audit-logs`."
    paths = content.request.audit_logs
    if not (paths and content.hosts):
        return f"{text} Copy {', '.join(paths) or 'them'} there."
    arguments = (f"src={shlex.quote(path)} dest=audit-logs/" for path in paths)
    groups = "vault:vault_site_b" if content.request.site_b else "vault"
    commands = "\n".join(f"    ansible {groups} -b -m fetch -a {shlex.quote(one)}" for one in arguments)
    hint = "After a takeover, add `-i` with the old hosts."
    return f"{text}\nIf their disks still exist, copy the logs, and any rotated ones. {hint}\n\n{commands}"
