# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the commands that an assessment recommends, with the user's values. No command has a secret."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any
from urllib.parse import quote

from ...net.kubectl import Kubectl
from ...report.commands import format_playbooks
from ...vault_api.cli import format_command
from ...vault_api.products import OPENBAO
from ..catalog.escrows import locate_escrow
from ..stores.base import TYPES
from ..stores.identity import identify
from ..stores.spec import StoreSpec
from .facts import Backups, Cluster, Lock, Regions
from .places import PORTABLE_SEALS, Places

LOCK = {"object_lock_mode": "COMPLIANCE", "object_lock_days": 7}
"""For Google and Azure, where the permission to set a weaker lock usually includes its removal."""
PLACEHOLDER = re.compile(r"\b(?:BUCKET|CURRENT_INVENTORY|NEW_NODE|PROFILE|(?:STORE|CLUSTER|SEAL)_REGION|SEAL\.yml)\b")
"""The words that stand for a value that the assessment was not given."""


def format_store(options: Mapping[str, Any]) -> str:
    """Return a store as the URL or the path that `parse_store` reads."""
    if options["type"] == "filesystem":
        return str(options["path"])
    place = ("type", "bucket", "container", "prefix")
    query = "&".join(f"{name}={quote(str(value), ':/')}" for name, value in options.items() if name not in place)
    scheme = TYPES[options["type"]].scheme
    url = f"{scheme}://{options.get('bucket') or options['container']}/{options.get('prefix', '')}"
    return url.rstrip("/") + (f"?{query}" if query else "")


def format_span(seconds: float) -> str:
    """Return a time span as a user would type it, such as ``30m``."""
    whole = round(seconds)
    unit, size = next(one for one in (("d", 86400), ("h", 3600), ("m", 60), ("s", 1)) if whole % one[1] == 0)
    return f"{whole // size}{unit}"


@dataclass(frozen=True)
class Fixes:
    """The commands for one cluster.

    Attributes:
        store: options of the first store, or None.
        inventory: the inventory files of this run.
        rpo: the objective in seconds if the user or the backup has set one.
        former: options of the stores that the backups have left. No command sends them back there.
    """

    cluster: Cluster
    store: Mapping[str, Any] | None
    inventory: Sequence[str] = ()
    rpo: float | None = None
    regions: Regions = field(default_factory=Regions)
    former: Sequence[Mapping[str, Any]] = ()

    @property
    def _new_store(self) -> dict[str, Any]:
        return {"type": "s3", "bucket": "BUCKET", "prefix": re.sub(r"[^\w-]", "", self.cluster.name) or "vault"}

    @property
    def _region_variables(self) -> dict[str, str]:
        variables = {"vault_assess_region": self.regions.cluster, "vault_assess_seal_region": self.regions.seal}
        return {name: value for name, value in variables.items() if value}

    @property
    def address(self) -> str:
        """The address of the cluster, quoted for a shell."""
        return shlex.quote(self.cluster.url)

    def cli(self, action: str, *names: str, **fields: str) -> str:
        """Return a command of the product's own client, or "". The arguments are those of `format_command`."""
        command = format_command(action, *names, fields=fields, product=self.cluster.product)
        if not (command and (pods := self.cluster.pods)):
            return command
        # The pod's environment has its address and its CA, but no token.
        script = command.replace(f" -address={self.address}", "", 1)
        if not action.startswith("status"):
            program = command.partition(" ")[0]
            script = f"{program.upper()}_TOKEN=$({program} login -token-only) {script}"
        container = [f"--container={pods.container}"] if pods.container else []
        kubectl = Kubectl(pods.namespace, **pods.access)
        return shlex.join(
            kubectl.build("exec", "-it", f"statefulset/{pods.name}", *container, "--", "sh", "-c", script)
        )

    def _run(self, playbook: str, inventory: Sequence[str], variables: Mapping[str, str]) -> str:
        """Return a playbook for this cluster. Pods need no inventory."""
        if not (pods := self.cluster.pods):
            return format_playbooks(playbook, inventory=inventory, **variables)
        selection = f"{pods.namespace}/{pods.name}"
        command = format_playbooks(playbook, inventory=self.inventory, vault_kubernetes=selection, **variables)
        access = shlex.quote(json.dumps({"vault_recovery_kubernetes": pods.access}))
        return f"{command} -e {access}" if pods.access else command

    def assess(self, **options: str) -> str:
        """Return the assessment with a store."""
        store = format_store({**(self.store or self._new_store), **options})
        return self._run("assess_vault", self.inventory, {"vault_store": store, **self._region_variables})

    def locate(self, store: Backups | None, places: Places) -> str:
        """Return the assessment with the places that are not known. If a store cannot have one, replace that store."""
        needs_seal = self.cluster.seal not in PORTABLE_SEALS and not places.seal
        regions = Regions(places.site or "CLUSTER_REGION", "SEAL_REGION" if needs_seal else self.regions.seal)
        fixes = replace(self, regions=regions)
        if store is None:
            return fixes.assess() if self.store else fixes.assess_sites()
        fixes = replace(fixes, store=store.options)
        if places.locate(store) and not places.is_on_a_node(store):
            return fixes.assess()
        if store.options["type"] == "s3" and not places.is_on_a_node(store):
            return fixes.assess(region="STORE_REGION")
        return self.protect_elsewhere()

    def assess_sites(self) -> str:
        """Return the assessment with the inventory."""
        variables = {"vault_store": format_store(self.store)} if self.store else {}
        inventory = self.inventory or ["inventory"]
        return self._run("assess_vault", inventory, variables | self._region_variables)

    def switch_to(self, site: str) -> str:
        """Return the playbook that makes the site ``A`` or ``B`` active, and the other one its standby or stopped."""
        playbook = "fail_over_vault" if site == "B" else "fail_back_vault"
        return format_playbooks(playbook, inventory=self.inventory or ["inventory"])

    def log_in(self) -> str:
        """Return the assessment with another token, for which the product's client asks."""
        family = self.cluster.family or self.cluster.product
        variable = "BAO_TOKEN" if family == OPENBAO else "VAULT_TOKEN"
        command = self.assess() if self.store else self._run("assess_vault", (), {})
        if self.cluster.pods:
            return f"printf 'Token: ' && read -rs {variable} && {variable}=${variable} {command}"
        return f"{variable}=$({self.cli('login -token-only')}) {command}"

    def protect(self, store: Mapping[str, Any] | None = None) -> str:
        """Return the playbook that takes and proves snapshots, or "" for a former store."""
        store = store or self.store or self._new_store
        if identify(store) in map(identify, self.former):
            return ""
        variables = {"vault_store": format_store(store)}
        variables |= {"vault_rpo": format_span(self.rpo)} if self.rpo else {}
        return self._run("protect_vault", self.inventory or ["inventory"], variables)

    def protect_new_nodes(self) -> str:
        """Return `protect` after a change of the nodes. In a kit, the inventory of this run has the previous ones."""
        return self.protect() if self.cluster.pods else replace(self, inventory=["CURRENT_INVENTORY"]).protect()

    def prove_again(self) -> str:
        """Return the playbook that takes a snapshot and restores it, whatever was proven before."""
        protect = self.protect()
        return f"{protect} -e vault_protect_prove_again=true" if protect else ""

    def protect_elsewhere(self) -> str:
        """Return `protect` for a bucket that the user has to name."""
        return self.protect(self._new_store)

    def lock(self, backups: Backups) -> str:
        """Return the command after which new snapshots are locked, or "" if there is none."""
        options = backups.options
        if options["type"] == "filesystem":
            return self.protect_elsewhere()
        protect = self.protect(options if options["type"] == "s3" else {**options, **LOCK})
        lock = backups.lock
        if isinstance(lock, Lock) and (lock.is_available or lock.mode):
            return protect
        if options["type"] != "s3":
            return ""
        if not isinstance(lock, Lock):
            return protect
        flags = [
            f"--{name.replace('_', '-')}={options[name]}" for name in ("endpoint_url", "profile") if name in options
        ]
        settings = {
            "put-bucket-versioning": "--versioning-configuration=Status=Enabled",
            "put-object-lock-configuration": "--object-lock-configuration=ObjectLockEnabled=Enabled",
        }
        steps = [
            ["aws", "s3api", name, f"--bucket={options['bucket']}", flag, *flags] for name, flag in settings.items()
        ]
        return " && ".join([*map(shlex.join, steps), protect])

    def rekey(self, target: str = "") -> str:
        """Return the command that starts to replace the key shares with five new ones."""
        verb = "rotate-keys" if self.cluster.product == OPENBAO else "rekey"
        return self.cli(f"operator {verb} -address={self.address} {target}-init -key-shares=5 -key-threshold=3")

    def create_recovery_keys(self) -> str:
        """Return the command for a cluster without recovery keys, as OpenBao's self-initialization leaves it."""
        return self.rekey("-target=recovery ")

    def escrow(self) -> str:
        """Return the command that makes an escrow snapshot. That needs recovery keys."""
        if not self.cluster.shares and not self.cluster.problem:
            return self.create_recovery_keys()
        # Only a node knows all options of its seal. It cannot reach a directory on this machine.
        if not self.store or self.store["type"] != "filesystem":
            return self.protect()
        if self.cluster.pods:
            return self.protect_elsewhere()
        command = format_playbooks(
            "snapshot_vault",
            "escrow_vault_snapshot",
            vault_snapshot_nodes=self.cluster.url,
            vault_snapshot_dest="./vault-snapshots/",
            vault_escrow_snapshot="./vault-snapshots/",
            vault_escrow_stores=format_store(locate_escrow(StoreSpec(self.store))),
            **({} if self.cluster.seal == "auto" else {"vault_escrow_seal_type": str(self.cluster.seal)}),
        )
        return f"{command} -e @SEAL.yml"
