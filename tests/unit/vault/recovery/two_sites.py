# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Two simulated sites of three hosts, against which a test runs the procedure of a failover."""

import json

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery import procedures
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine import opening
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.engine.settings import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.sites.record import INITIAL
from lab.recovery_settings import make_settings, make_terminal
from unit.vault_api import fake

A, B = ["a1", "a2", "a3"], ["b1", "b2", "b3"]
URLS = {name: f"https://{name}:8200" for name in [*A, *B]}
ADDRESSES = {name: [f"192.0.2.{number}"] for number, name in enumerate(URLS, 1)}
STAGED = {"name": "prod-1.snap", "taken_at": "2026-01-01T00:00:00+00:00", "encrypted": False, "index": 40}
VERSIONS = {"OpenBao": "2.6.2", "Vault": "1.21.4"}


class TwoSites:
    """A healthy layout with a1 as the leader, which a test changes."""

    def __init__(self, vault, directory, product):
        self.vault, self.directory, self.product, self.lines = vault, directory, product, []
        self.reports = {name: self._make_report(name) for name in URLS}
        self.serve(URLS).serve(["a1"], 200)
        if product == "Vault":
            self.stop(B).report(B, peers=[], staged=STAGED, held=True)
        servers = {name: {"id": name, "healthy": True, "node_type": "voter"} for name in URLS}
        autopilot = {"healthy": True, "servers": servers, "voters": A, "leader": "a1"}
        vault.on("GET", "sys/storage/raft/autopilot/state", autopilot)
        vault.on("GET", "auth/token/lookup-self", {"data": {}})
        vault.on("POST", "sys/capabilities-self", fake.errors("permission denied"), 403)

    def _make_report(self, name):
        return {
            "record": {**INITIAL, "follows": self.product == "OpenBao"},
            "service": "vault",
            "data_path": "/data",
            "running": True,
            "held": False,
            "node_id": name,
            "peers": [{"id": peer, "address": f"{peer}:8201", "non_voter": peer in B} for peer in URLS],
            "has_nft": True,
            "staged": None,
            "seal": {"result": "passed", "detail": "The key works"},
            "unsealed": [],
            "open_peers": [],
            "addresses": ADDRESSES,
            "peer_addresses": {},
            "own_addresses": [],
            "callers": ADDRESSES["a1"],
        }

    def report(self, names, **fields):
        for name in names:
            self.reports[name] = {**self.reports[name], **fields}
        return self

    def serve(self, names, status=429, index=50):
        for url in map(URLS.get, names):
            fake.node(self.vault, url, status, URLS["a1"], version=VERSIONS[self.product], type="static")
            if status not in (501, 503):
                leader = {"leader_address": URLS["a1"], "raft_committed_index": index, "raft_applied_index": index}
                self.vault.clear("GET", "sys/leader", url).on("GET", "sys/leader", leader, at=url)
        return self

    def stop(self, names):
        for name in names:
            fake.down(self.vault, URLS[name])
        return self.report(names, running=False)

    def kill(self, names):
        return self.stop(names).report(names, error="timed out")

    def fail_over(self):
        """Make b1 the leader, as after an unplanned failover that has blocked site A."""
        record = {**self.reports["b1"]["record"], "active": "b", "generation": 2, "outdated": A, "blocked": A}
        self.report(B, record=record, running=True, held=False, peers=self.reports["a1"]["peers"])
        return self.serve(B).serve(["b1"], 200)

    def run(self, until, to="b", lost=(), *, check=False, on_line=lambda _line: None, **options):
        """Run until the procedure requests the step `until` or ends. Return the last result and the journal."""

        def say(line):
            self.lines.append(line)
            on_line(line)

        hosts = [Host(name, url, site=name[0]) for name, url in URLS.items()]
        confirm = options.pop("confirm", f"site-{to}")
        failover = {"to": to, "lost": lost, "confirm": confirm, "directory": str(self.directory)}
        settings = make_settings("", **{"auth": {"token": "hvs.t"}, "wait_timeout": 0.3, **options})
        settings, terminal = (
            settings.for_failover(hosts, failover),
            make_terminal(say, confirm=lambda _question: "yes" if not confirm else None),
        )
        self.terminal = terminal
        context = opening.start(settings, terminal, check)
        result = procedures.advance(context, 7)
        self.requested = []
        while not result["ended"] and result["request"]["step"] != until:
            self.requested.append(result["request"]["step"])
            context = opening.resume(settings, terminal, json.loads(json.dumps(result)))
            result = procedures.advance(context, 7, [*map(self._answer, result["request"]["operations"])])
        self.context, context.answers = context, []
        return result, context.state

    def _answer(self, operation):
        host, actions = operation["host"], operation["options"].get("actions", ())
        answer = dict(self.reports[host]) if "inspect" in actions else {}
        if "stop" in actions:
            self.stop([host])
        if "start" in actions:
            self.serve([host], 501)
        if "set_aside" in actions:
            answer["backup_path"] = "/data/custodes-backup-1"
        return {"item": operation, **answer}

    def resume_at(self, step):
        """Perform a later step on the journal of the last run."""
        step.perform(self.context)
        return self.context.state["failover"]

    @property
    def output(self):
        """The screen, with the remarks that the result will show."""
        self.lines += map(str, self.terminal.end_job())
        return " ".join(" ".join(self.lines).split())
