# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Run fail_over_vault and fail_back_vault on the two sites, for the tests and the benchmark."""

from __future__ import annotations

import json
import os
import re
import shlex
import shutil
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from .estate import SECRET
from .operator_shell import create_home, type_command
from .playbook import Finished, Playbook
from .processes import LabError, wait_for
from .sites import KIT_PASSWORD, Sites, check, select_server, start_sites
from .writer import Write, Writer

PLAYBOOKS = {"b": "fail_over_vault", "a": "fail_back_vault"}
"""The playbook that makes each site active."""
CONFIRMATION = "Type yes"
TIMEOUT = 900.0
UNITS = "systemctl show --property=UnitFileState,ActiveState,DropInPaths secrets vault openbao"
LAYOUT = f"{UNITS}; systemctl is-active custodes-snapshot.timer; nft list tables"


@contextmanager
def deployed_sites(product: str | None, *, auto_unseal: bool, size: int = 3, quick: bool = False) -> Iterator[Sites]:
    """Yield two new sites of `size` hosts each, with site B deployed."""
    select_server(product)
    with (
        tempfile.TemporaryDirectory(prefix="custodes-sites-") as directory,
        start_sites(Path(directory, "sites"), auto_unseal=auto_unseal, size=size, quick=quick) as sites,
    ):
        sites.deploy()
        yield sites


@contextmanager
def protected_sites(product: str | None, *, auto_unseal: bool, quick: bool = False) -> Iterator[Sites]:
    """Yield both sites, deployed, protected and saved. If LAB_SITES is set, use the sites that are held there."""
    if held := os.environ.get("LAB_SITES"):
        yield Sites(Path(held))
        return
    with deployed_sites(product, auto_unseal=auto_unseal, quick=quick) as sites:
        sites.protect()
        sites.save()
        yield sites


def switch(sites: Sites, to: str, directory: Path, **variables: Any) -> Playbook:
    """Return the playbook that makes a site active without a question."""
    defaults = {
        "vault_failover_confirm": f"site-{to}",
        "vault_failover_directory": str(directory),
        "vault_key_shares": sites.key_shares,
        "vault_recovery_canaries": [SECRET],
    }
    return sites.playbook(PLAYBOOKS[to], directory, **{**defaults, **variables})


def switch_from_kit(sites: Sites, to: str, home: Path, **variables: Any) -> tuple[Finished, list[str]]:
    """Run the kit's playbook on a terminal, without the collection or a token. Also return the questions."""
    environment, kit = create_home(home, has_collection=False), home / "kit"
    if not kit.exists():
        shutil.copytree(sites.kit, kit)
    command = f"ansible-playbook {PLAYBOOKS[to].replace('_', '-')}.yml -e {shlex.quote(json.dumps(variables))}"
    answers = {
        "Vault password": KIT_PASSWORD,
        CONFIRMATION: "yes",
        **({"key shares": " ".join(sites.key_shares)} if sites.key_shares else {}),
    }
    run = type_command(command, kit, environment, answers, timeout=TIMEOUT)
    return Finished(run.rc, run.output, kit / "vault-failover"), run.asked


def read_layout(sites: Sites) -> tuple[dict[str, str], dict[str, bool]]:
    """Return the units and firewall tables of each host, and the Raft configuration."""
    return sites.network.run(sites.hosts, LAYOUT), sites.read_peers(sites.wait_leader("a"))


def assert_stopped_permanently(sites: Sites, hosts: list[str]) -> None:
    """Assert that the servers of these hosts are stopped, and that neither a boot nor a command starts them."""
    assert not set(sites.list_serving()) & set(hosts)
    sites.network.run(hosts, "! systemctl is-enabled secrets")
    sites.network.run(hosts, "systemctl start secrets || true")
    assert not set(sites.list_serving()) & set(hosts)


def read_loss(finished: Finished) -> str:
    """Return the row "Lost writes" of the summary."""
    row = re.search(r"Lost writes\W+(.*)", finished.output)
    assert row, finished.output
    return row[1]


def assert_switched(finished: Finished, to: str, *, planned: bool) -> None:
    """Assert that the run has made this site active, has read the canaries, and has written its records."""
    record = check(finished).record
    outcome = (record["status"], record["failover"]["to"], record["failover"]["planned"])
    assert outcome == ("recovered", to, planned), finished.output
    assert record["secrets"]
    assert all(secret["readable"] for secret in record["secrets"])
    assert finished.record_file.with_suffix(".html").exists()


def assert_reports_returned(sites: Sites, finished: Finished, hosts: list[str]) -> None:
    """Assert that a failback names the hosts that ran with outdated data, and the directories that have this data."""
    record = finished.record
    actions = " ".join(record["required_actions"])
    directories = [entry.split(":", 1) for entry in record["failover"]["set_aside"]]
    assert record["failover"]["returned"] == hosts, finished.output
    assert sorted(host for host, _path in directories) == hosts, finished.output
    for host, path in directories:
        assert host in actions, actions
        assert path in actions, actions
        assert sites.network.run([host], 'find "$1" -name vault.db', path)[host], f"{host} has no data in {path}"
    risks = [line for line in finished.output.splitlines() if line.lstrip().startswith("Risk")]
    assert any(all(host in line for host in hosts) for line in risks), finished.output
    assert not read_loss(finished).startswith("none"), finished.output
    assert "no acknowledged write is lost" not in finished.flat_output.lower(), finished.output


def list_lost(sites: Sites, writer: Writer, site: str) -> list[Write]:
    """Return the acknowledged writes that the leader of this site does not have."""
    return writer.list_lost(sites.list_keys(writer.prefix, site))


def list_snapshots(sites: Sites, site: str) -> set[str]:
    """Return the names of the snapshots in the store that a node of this site has served."""
    urls = {f"https://{sites.network.hosts[host]['address']}:8200" for host in sites.names[site]}
    manifests = [json.loads(sites.read_object(key)) for key in sites.list_objects() if key.endswith("Z.snap.json")]
    return {manifest["name"] for manifest in manifests if manifest.get("node") in urls}


def take_snapshot(sites: Sites, site: str) -> str:
    """Run the snapshot unit on the active site, as its timer would, and return the name of the new snapshot."""
    leader = sites.wait_leader(site)

    def run(command: str) -> str:
        return sites.network.run([leader], f"{command} custodes-snapshot.service")[leader].strip()

    # A failover starts the unit too. Another start would join that run, whose snapshot may already be in the store.
    wait_for("the snapshot unit has ended", lambda: run("systemctl show -P ActiveState") != "activating", TIMEOUT)
    before = list_snapshots(sites, site)
    run("systemctl start")
    if not (new := list_snapshots(sites, site) - before):
        raise LabError(f"The snapshot unit of site {site} has stored no snapshot:\n{run('journalctl -n 30 -u')}")
    return max(new)


def bring_up_to_date(sites: Sites) -> None:
    """Wait until site B has all writes so far. On Vault, run the units of both sites, as their timers would."""
    if sites.follows:
        index = sites.ask(sites.wait_leader("a"), "sys/leader")["raft_committed_index"]
        for host in sites.names["b"]:
            wait_for(
                f"{host} has applied index {index}",
                lambda host=host: sites.ask(host, "sys/leader").get("raft_applied_index", 0) >= index,
                TIMEOUT,
            )
    else:
        script = 'systemctl start custodes-standby.service; test -e "/var/lib/custodes-standby/$1"'
        sites.network.run(sites.names["b"], script, take_snapshot(sites, "a"))
