# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the page of instructions in a recovery kit, as Markdown that also reads well in a terminal."""

from __future__ import annotations

import shlex
from collections.abc import Iterator

from ...base.hiding.redaction import hide_url
from ...logs.backends.audit_sources import KIT_VARIABLE as AUDIT_SHIPPING
from ...pki.own_pki import list_sign_paths
from ..backup.objective import Objective
from ..node.server.saved import get_program_entry
from ..stores.spec import StoreSpec
from .content import COLLECTION, INVENTORY, KEY_FILE, LOCK, RUNBOOKS, Content, EntryPoint
from .namespace import SavedNamespace
from .servers import SavedServers

_COPY = f"collections/{COLLECTION}"
_PAGE = """\
# Recovery kit of the cluster {name}

With this directory, you can recover that Vault or OpenBao cluster from its backups. The playbook protect_vault of the
Ansible collection custodes.security_dr wrote it. It has playbooks, settings and encrypted credentials, but no backups.

- Cluster ID: {id}
- Seal: {seal}
- Store, which holds the backups: {stores}

Run every command in this directory. When Ansible asks for the `Vault password`, enter the password of this kit.
The runbooks that this page names are in `{copy}/{runbooks}`.

## Prepare this machine

Install Ansible and its libraries, with Python 3.11 or newer:

    python3 -m venv ~/custodes && . ~/custodes/bin/activate
    pip install --require-hashes --only-binary=:all: -r {copy}/{lock}
{optional}
Ansible ignores the kit's `ansible.cfg` on a USB stick or a Windows drive, because every user can write there.
The playbook then shows a command that copies the kit to your home directory. Continue in that copy.
{sites}
## Recover a lost cluster

Use these steps only if no node has its data, because a recovery loses the writes since the last backup.
Otherwise, see "Commands for each situation" below. First collect the items under "What you must bring".
If the seal's KMS key is lost, follow the runbook vault-kms-lost.md. To roll back a cluster, see vault-rollback.md.
If you cannot run Ansible, vault-without-the-collection.md restores a snapshot with Vault's own commands.

{recovery}

To see the plan without changing anything, add `--check`. If the playbook stops, follow its message and run the same
command again. It continues where it stopped.

### What you must bring

{needs}

### Recover an earlier state

A recovery restores the newest data. For exactly the second newest snapshot, add
`-e vault_recovery_snapshot=previous`. For the last backup before a time, add
`-e vault_recovery_snapshot=2027-01-04T14:03:06Z`. New servers then get the configuration of that time too.
{log}
### Other addresses

{addresses}

## Read a secret while Vault is down

If the recovery needs a password that is in Vault, read that secret from the backup:

    ansible-playbook recover-vault-secrets.yml -e vault_secrets_paths=secret/app/db -e vault_secrets_to=rescued.json

The playbook asks for key shares, and contacts no Vault node. It writes the secret in plain text to the new file
`rescued.json`, so delete that file afterward.
A path that ends with a slash selects a directory. For several paths, use
`-e '{{"vault_secrets_paths": ["secret/a", "secret/b"]}}'`.

{rescue}

## Commands for each situation

{commands}
{sandbox}

{audit}

## Keep the kit safe and current

Keep a copy outside of Vault and its site, and keep the password in another place. A person who has the kit, its
password and enough key shares can read every secret.

The kit's login to Vault {login}.
A playbook that writes to a running cluster therefore asks for your token.
{spare}{store_key}
Each playbook first fetches the kit's newest content from the store, so this copy stays valid. Run `protect-vault.yml`
after a change of the Vault version, the store or the CA. It publishes that content, and reports when you must replace
your copies. Put your own variables in `group_vars/all/local.yml`, which no update changes.

That playbook knows only the kit's inventory. After a change of the nodes or of the log backends, run this command
outside of the kit, with your own inventory:

    ansible-playbook -i INVENTORY custodes.security_dr.protect_vault -e vault_kit_directory=KIT
"""
_SANDBOX = """\
`prove-vault.yml` and the restore of a deleted secret to the running cluster ask for key shares. They restore a snapshot
in a sandbox, which is a temporary Vault server that cannot reach your cluster or your databases.
"""
_HOST_SANDBOX = f"""{_SANDBOX}\
The sandbox runs on this machine if it has Linux, bubblewrap with namespaces, and `vault` or `bao`. Otherwise, it runs
on one of your hosts, such as a standby node.

The restore of a secret and `review-lost-window.yml` connect to the first node. If that node is down, add
`-e vault_kit_url=https://NODE:8200`."""
_POD_SANDBOX = f"{_SANDBOX}The sandbox needs Linux with bubblewrap."
_RESCUE_WITH_SHAMIR = "Reading a KV secret into a file needs no sandbox, no Vault binary, no root access and no Linux."
_RESCUE_WITH_KMS = """\
Recovery keys decrypt a backup only if the store has an escrow snapshot: a copy of a snapshot that they can unseal.
protect_vault makes that copy if you give it the recovery keys. For KV secrets, you then need no Vault binary, no root
access and no Linux. Without an escrow snapshot, you need the seal key, and Linux with bubblewrap. On Ubuntu, you then
also need root."""
_LOG = """\

The store also has Vault's Raft log, with the writes between the snapshots. By default, a recovery applies that log up
to its last second. If you give a time, the recovery stops at that second.
`ansible-playbook list-vault-snapshots.yml` shows the periods that you can recover.
"""
_ONTO_NODES = """\
Start Vault on each node with an empty data directory, and do not initialize it. Then restore the newest snapshot:

    ansible-playbook recover-vault.yml"""

_ONTO_BLANK_HOSTS = """\
List new machines in a file `new-hosts`. Their names and their number can differ from the old ones. They may have
Vault's package, if its server is stopped and has no data.

    [vault]
    new-1.example.com
    new-2.example.com
    new-3.example.com

This command installs {programs} with the configuration of the old nodes, and restores the newest snapshot:

    ansible-playbook -i new-hosts recover-vault.yml

If the old servers still run, but have no data, omit `-i new-hosts`.

The playbook asks all its questions before it changes a host. One question is the purpose of the new hosts:

- Answer `takeover` if they replace production. The playbook then starts the backups on them, and updates this kit.
- Answer `rehearsal` for a test, which changes neither the store nor the kit. The playbook keeps these servers away
  from production's databases.

Without a terminal, add `-e vault_recovery_takeover=true`, or `false` for a rehearsal."""

_ONTO_PODS = """\
{first}{deployment}

    ansible-playbook recover-vault.yml

The playbook asks for the purpose of the new pods:

- Answer `takeover` if they replace production. The playbook then applies the CronJob for the backups, and waits for
  its first snapshot. Without a terminal, add `-e vault_recovery_takeover=true`.
- Answer `rehearsal` for a test, which changes neither the store nor the kit. The pods must not reach production or
  its databases, because a restored Vault revokes expired leases there.

In a new Kubernetes cluster, write `auth/kubernetes/config` again after the recovery, because it describes the old one.
Then check that an application can log in."""
_WITH_RELEASE = """\
If the namespace {pods.namespace} is lost, run this command. It shows the kubectl context, offers to install the
Helm release {pods.release} ({pods.chart}), and restores the newest snapshot. It installs the release as the kit has
saved it, so update the kit after each `helm upgrade`."""
_WITHOUT_RELEASE = """\
This kit cannot install the server. {pods.obstacle}

If the namespace {pods.namespace} is lost, first deploy the StatefulSet {pods.statefulset}{chart} with its Services and
its configuration, for example by a sync in Argo CD. Do not initialize Vault. Run this command as soon as the first pod
runs. Do not wait until that pod is ready."""

_BLANK_ADDRESSES = """\
A new node's address is its name in `new-hosts`, if this machine and all new hosts can resolve that name. Otherwise, it
is the node's IP address. Point DNS or your load balancer to the new nodes yourself, after the recovery."""

_HOST_ADDRESSES = f"""\
If the nodes have new addresses, copy the inventory, and set `ansible_host` and `vault_api_addr` of each host in the
copy. Keep the copy in this directory, so that Ansible finds the kit's variables.

    cp {INVENTORY} new-nodes.yml
    ansible-playbook -i new-nodes.yml recover-vault.yml

If the nodes have certificates of another CA, add `-e vault_recovery_ca_cert=FILE`."""
_POD_ADDRESSES = """\
Set KUBECONFIG to reach another Kubernetes cluster. For another namespace or StatefulSet, add:

    -e vault_kubernetes=NAMESPACE/STATEFULSET"""
_NODE_ADDRESSES = "If the nodes have new addresses, add `-e vault_recovery_nodes=https://NODE:8200,https://NODE:8200`."
_SPARE_LOGIN = "A second login in the kit can take snapshots. New hosts use it for their backups after a recovery.\n"


def format_page(content: Content, saved: SavedServers, namespace: SavedNamespace | None = None) -> str:
    """Return the page. It is not encrypted, so it has no credential."""
    request, pods = content.request, content.variables.get("vault_recovery_kubernetes")
    has_optional = any(store.needs_optional_packages for store in content.stores)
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
        rescue=_RESCUE_WITH_SHAMIR if request.seal == "shamir" else _RESCUE_WITH_KMS,
        log=_LOG if Objective.read(content.variables.get("vault_recovery_rpo")).log else "",
        sites=_describe_sites(content),
        login=f"can only read and run the checks of a recovery{', and fail over' if request.site_b else ''}",
        spare=_SPARE_LOGIN if "vault_protect_spare_auth" in content.variables else "",
        sandbox=_POD_SANDBOX if pods else _HOST_SANDBOX,
        store_key=_describe_store_key(content),
        needs="\n".join(f"- {need}" for need in _list_needs(content, saved, namespace)),
        copy=_COPY,
        lock=LOCK,
        runbooks=RUNBOOKS,
        optional=f"    pip install -r {_COPY}/meta/optional-requirements.txt\n" if has_optional else "",
        addresses=_POD_ADDRESSES if pods else of_hosts if content.hosts else _NODE_ADDRESSES,
        commands="\n".join(_describe_command(entry, saved) for entry in content.entry_points),
        audit=_describe_audit_logs(content),
    )


def _describe_command(entry: EntryPoint, saved: SavedServers) -> str:
    builds_servers = entry.playbook == "recover_vault" and saved.servers
    arguments = "-i new-hosts" if builds_servers else entry.arguments
    command = f"ansible-playbook {entry.file} {arguments}".strip()
    runbook = f" (runbook {entry.runbook})" if entry.runbook else ""
    return f"{entry.purpose}{runbook}:\n\n    {command}\n"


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
        yield f"These Kubernetes objects, which the CronJob for the backups needs: {', '.join(pods.cronjob_needs)}."


def _describe_sites(content: Content) -> str:
    if not content.request.site_b:
        return ""
    return (
        "\n## If only one site is lost\n\n"
        f"The cluster has two sites. Site B is {', '.join(content.request.site_b)}, and site A is the other hosts.\n"
        "If only site A is lost, do not delete any node's data. Name the lost hosts, and fail over to site B:\n\n"
        "    ansible-playbook fail-over-vault.yml -e vault_failover_lost=HOST,HOST,HOST\n\n"
        "The other playbooks find out which site is active, and act on that site.\n"
    )


def _describe_store_key(content: Content) -> str:
    shared = content.stores[1:] if content.variables.get("vault_kit_store_credentials") else content.stores
    own_keys = content.variables.get("vault_protect_further_keys", {})
    if not any(store.has_credentials and store.label not in own_keys for store in shared):
        return ""
    return "The kit has the same credentials for the store as the backups, so it can write and delete snapshots.\n"


def _name_store(store: StoreSpec) -> str:
    place = "/".join(str(store[name]) for name in ("path", "bucket", "container", "prefix") if store.get(name))
    endpoint = f" at {hide_url(str(store['endpoint_url']))}" if store.get("endpoint_url") else ""
    return f"{place} ({store['type']}{endpoint})"


def _list_node_needs(content: Content, saved: SavedServers) -> Iterator[str]:
    nodes = ", ".join(f"{name} ({host['vault_api_addr']})" for name, host in content.hosts.items())
    nodes = "those of the active site" if content.request.site_b else nodes
    yield (
        f"Running, uninitialized nodes with empty data directories{f': {nodes}' if nodes else ''}. They need the "
        "same product and the same seal as the lost nodes, in the same or a newer version."
    )
    if reasons := " ".join(dict.fromkeys(saved.unsaved.values())):
        yield f"Your own tools to install those nodes, because this kit cannot install them. {reasons}"


def _list_blank_host_needs(saved: SavedServers) -> Iterator[str]:
    servers = list(saved.servers.values())
    machines = " or ".join(sorted({get_program_entry(server)["machine"] for server in servers}))
    port = servers[0]["port"]
    yield (
        f"Hosts ({machines}) with systemd, Python 3.9 or newer, and sudo. They need no package repository. They must "
        f"reach each other and the store, and this machine must reach their port {port}. If their SSH user differs "
        "from that of the old nodes, set `ansible_user` in `new-hosts`."
    )
    yield "Access to a Python package index from this machine, to download the libraries for the new hosts' backups."
    programs = [server["program"] for server in servers]
    for path in saved.list_unstored():
        how = "Add `-e vault_binary=FILE`" if path in programs else "Copy it to the hosts"
        yield f"The program {path}, which is not in the store. {how}."
    needs = {need["name"]: need for server in servers for need in server["needs"]}
    for name, need in needs.items():
        condition = ", unless the seal key is lost" if need["is_for_seal"] else ""
        yield f"Your copy of {need['description']}{condition}. The recovery asks for it as `{name}`."
    for gap in saved.list_gaps():
        yield f"A part of the old nodes' setup that this kit could not save. {gap}"
    if saved.own_pki:
        paths = " or ".join(list_sign_paths(saved.own_pki))
        yield (
            "If you have one, a Vault token with which the restored cluster signs the new nodes' TLS certificates. It "
            f"must be older than the snapshot, must not have expired, and needs `update` on {paths}. Without it, the "
            "nodes get temporary certificates that clients reject, and you replace them after the recovery."
        )
    elif any(server["tls"] for server in servers):
        yield (
            "TLS certificates for the new nodes. Set `vault_server_tls_cert` and `vault_server_tls_key` for each "
            "host. Otherwise, the nodes get temporary certificates that clients reject, and the playbook ends with "
            "the command that installs yours."
        )


def _list_needs(content: Content, saved: SavedServers, namespace: SavedNamespace | None) -> Iterator[str]:
    yield "The kit's password. Ansible asks for it as `Vault password`."
    if namespace:
        yield from _list_pod_needs(namespace)
    else:
        yield from _list_blank_host_needs(saved) if saved.servers else _list_node_needs(content, saved)
    if (saved.servers or namespace) and content.variables.get("vault_kit_store_credentials"):
        yield "For a takeover, credentials that can write to the store, unless the new nodes have an IAM role."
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
        yield "Enough key shares (unseal keys). After a rekey, an older snapshot needs the shares from before it."
    else:
        seal = content.variables.get("vault_secrets_node", {}).get("seal_options", {})
        key = ", ".join(f"{name} {hide_url(str(value))}" for name, value in seal.items() if name != "tls_ca_cert")
        yield f"The key of the {content.request.seal} seal{f' ({key})' if key else ''}. The nodes need access to it."
        nodes = "" if saved.servers else "nodes without a seal stanza, and "
        yield f"If that key is lost: {nodes}enough key shares (recovery keys). Follow the runbook vault-kms-lost.md."
    if content.variables.get("vault_secrets_node", {}).get("extra_config"):
        yield "To restore single secrets, the seal's KMS plugin on this machine, at the same path as on the nodes."
    if any(store.lacks_age_identity for store in content.stores):
        yield "The private age key that decrypts the snapshots in the store."
    for name in filter(content.variables.get, ("vault_failover_command", "vault_certificate_command")):
        yield f"The programs, files and credentials that your {name} uses."
    if not content.variables.get("vault_recovery_ca_cert"):
        yield "If the nodes use TLS, their CA certificate in this machine's trust store."
    yield from content.notes


def _describe_audit_logs(content: Content) -> str:
    text = (
        "`review-lost-window.yml` finds the lost changes in the old nodes' audit logs.\n"
        "It reads them from a directory `audit-logs`, which you create in this kit."
    )
    if AUDIT_SHIPPING in content.variables:
        text += "\nIt also reads the log backends with this kit's logins, so it works without that directory."
    paths = content.request.audit_logs
    if not (paths and content.hosts):
        return f"{text} Copy {', '.join(paths) or 'them'} there."
    arguments = (f"src={shlex.quote(path)} dest=audit-logs/" for path in paths)
    groups = "vault:vault_site_b" if content.request.site_b else "vault"
    commands = "\n".join(f"    ansible {groups} -b -m fetch -a {shlex.quote(one)}" for one in arguments)
    hint = "After a takeover, the kit's inventory names the new hosts, so add `-i OLD_HOSTS` to the next command."
    return f"{text}\nIf the old disks still exist, copy the logs, including rotated files.\n{hint}\n\n{commands}"
