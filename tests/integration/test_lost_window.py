# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a real recovery, the review names the changes of an afternoon, and the repair withdraws access again."""

from __future__ import annotations

import gzip
import json
import lzma
import random
import threading
from collections import Counter
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import AuditError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import access, job, kinds
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.client import VaultClient
from cryptography import x509
from lab import Lab
from lab.afternoon import VALUE, Afternoon, index, run_canary, wrap
from lab.playbook import Playbook, make_origin
from lab.processes import free_port
from lab.recovery import Recovery
from lab.search import SearchServer

INTRUDER = ["token-mallory"]


class Incident(NamedTuple):
    """The recovered cluster. `lines` is its audit log until the disaster."""

    afternoon: Afternoon
    lines: list[str]
    recovery: Path
    directory: Path

    @property
    def client(self) -> VaultClient:
        # The review opens many connections simultaneously, and a busy machine is slow to accept them.
        return VaultClient(replace(self.afternoon.connection, connect_timeout=60), self.afternoon.origin.root_token)

    @property
    def withdrawn(self) -> set[str]:
        """The objects that a repair with complete sources withdraws."""
        # Vault logs another HMAC for a new token than for its use, so an unused token has no known accessor.
        tokens = ("by-accessor", "by-value", "self", *(("unused", "team") if self.afternoon.has_namespaces else ()))
        return {
            *(f"token {name}" for name in tokens),
            *("secret ID by-accessor", "secret ID by-value", "entity by-id", "entity by-name", "entity by-body"),
            *("certificate by-serial", "certificate by-hyphens", "certificate by-pem"),
        }

    def write(self, name: str, lines: list[str], kind: str = "audit_file") -> dict[str, Any]:
        """Return a source with these lines. The type ``file`` has the format of the pipeline's local buffer."""
        lines = [f"files: {json.dumps([1.0, record])}" for record in wrap(lines)] if kind == "file" else lines
        (self.directory / name).write_text("".join(f"{line}\n" for line in lines))
        return {"name": name, "type": kind, "url": str(self.directory / name)}

    def review(self, *sources: dict[str, Any], **changes: Any) -> Any:
        options = {
            "start": None,
            "end": None,
            "overlap": 300,
            "look_back_days": 32,
            "checked": [],
            "max_requests_per_second": 0,
            "until": "end",
            "exclude_actors": INTRUDER,
            "protect": ["*custodes-*"],
            "sources": list(sources),
            "recovery": str(self.recovery),
            "directory": str(self.directory / "out"),
        }
        return job.review(self.client, {**options, **changes})["record"]

    def list_changes(self, directory: str = "out") -> Counter[tuple[str, str]]:
        rows = map(json.loads, (self.directory / directory / job.CHANGES).read_text().splitlines())
        return Counter((row["kind"], row["path"]) for row in rows if row["status"] == "lost")

    def name(self, record: Any, status: str = "planned") -> dict[str, str]:
        """Return the reasons of the withdrawals with a status, by ``TYPE FATE``."""
        one = self.afternoon
        fates = {
            **{token["accessor"]: name for name, token in one.tokens.items()},
            **{secret_id["secret_id_accessor"]: name for name, secret_id in one.secret_ids.items()},
            **{certificate["serial_number"]: name for name, certificate in one.certificates.items()},
            **{key: name for name, key in one.entities.items()},
        }
        rows = (row for row in record["withdrawals"] if row["status"] == status and row["type"] not in kinds.ADVICE)
        return {f"{row['type']} {fates.get(row['name'], row['path'])}": row["reason"] for row in rows}


@pytest.fixture(scope="module")
def incident(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Incident]:
    directory = tmp_path_factory.mktemp("window")
    origin = make_origin(lab, "window", nodes=1)
    afternoon, stop = Afternoon(origin), threading.Event()
    snapshot = afternoon.back_up(directory / "store")

    def work() -> None:
        while not stop.wait(0.1):
            afternoon.change("secret written", "secret/data/busy", "POST", origin.root_token, data={"value": VALUE})

    workload = threading.Thread(target=work)
    workload.start()
    try:
        afternoon.change_data()
        path = "secret/custodes-canary/write/host"
        assert not run_canary(origin.cluster, origin.root_token, directory, write_path=path)["problem"]
        imitation = {"data": {"custodes-canary": "1"}, "options": {"cas": 1}}
        afternoon.change("secret written", path.replace("/", "/data/", 1), "POST", afternoon.intruder, **imitation)
        afternoon.withdraw_access()
    finally:
        stop.set()
        workload.join()
    lines = afternoon.log.read_text().splitlines()
    origin.cluster.wipe_and_start()
    # The lab's AppRole cannot check the namespace, which would be an open point.
    run = Recovery.of(origin, directory, snapshot=str(snapshot), auth={"token": origin.root_token}).run()
    assert run.rc == 0, run.output[-6000:]
    assert "custodes.security_dr.review_lost_window" in run.output
    yield Incident(afternoon, lines, run.directory, directory)
    origin.cluster.stop()


@pytest.mark.both_products
def test_the_review_names_every_change_and_invents_none(incident: Incident) -> None:
    # Three nodes' files: shuffled, doubled, compressed, and with a line that a crash has cut.
    lines = random.Random(1).sample(incident.lines, len(incident.lines))  # noqa: S311
    (logs := incident.directory / "nodes").mkdir()
    (logs / "audit.log").write_text(lines[0][:300] + "\n".join(lines[::3]) + f"\n{lines[0][:300]}\n")
    (logs / "audit.log.1.gz").write_bytes(gzip.compress("\n".join(lines[1::3] * 2).encode()))
    (logs / "audit.log-20260101").write_bytes(lzma.compress("\n".join(f"prefix {x}" for x in lines[2::3]).encode()))
    record = incident.review({"name": "nodes", "type": "audit_file", "url": str(logs)})
    assert incident.list_changes() == Counter(incident.afternoon.journal)
    assert sum(group["count"] for group in record["changes"]) == len(incident.afternoon.journal)
    assert len(record["changes"]) >= 25
    assert record["changes"][0]["kind"] == "transit key rotated"
    assert set(record["devices"].values()) == {"comparable"}
    assert record["sources"][0]["devices"] == list(record["devices"])
    assert (record["sources"][0]["cut_lines"], record["coverage"]["covered_minutes"]) == (1, 1)
    assert incident.name(record).keys() == incident.withdrawn
    reasons = incident.name(record, "open")
    expected = {
        "token custodes-agent": "protected",
        "token by-intruder": "excluded",
        "token orphaning": "child tokens",
        "entity enabled-again": "enabled again",
        "secret ID auth/approle/role/nightly/secret-id/destroy": "protected",
        "certificate pki/revoke": "no certificate",
        **({} if incident.afternoon.has_namespaces else {"token auth/token/revoke": "no entry shows the accessor"}),
    }
    assert reasons.keys() == expected.keys()
    assert all(text in reasons[name] for name, text in expected.items()), reasons
    commands = [one["command"].partition(" ")[2] for group in record["changes"] for one in group["paths"]]
    assert "delete sys/policies/acl/old" in commands
    assert "delete secret/metadata/recreated" not in commands


def test_a_journal_from_windows_gives_the_same_review(incident: Incident) -> None:
    fields = {"__CURSOR": "s=1", "_SYSTEMD_UNIT": "vault.service"}
    text = "".join(json.dumps({**fields, "MESSAGE": line}, indent=1) + "\r\n" for line in incident.lines * 2)
    clean = incident.review(source := incident.write("form", incident.lines))
    Path(source["url"]).write_text(text, encoding="utf-16")
    record = incident.review(source)
    for name in ("sources", "changes", "withdrawals", "limits"):
        assert record[name] == clean[name]


def test_without_a_source_nothing_is_known(incident: Incident) -> None:
    dead = {"name": "dead", "type": "opensearch", "url": f"http://127.0.0.1:{free_port()}"}
    for sources in ((), (dead, {"name": "empty", "type": "file", "url": "/nonexistent/*"})):
        record = incident.review(*sources)
        assert record["limits"][0].startswith("NOTHING IS KNOWN")
        assert (record["changes"], record["withdrawals"], record["coverage"]["covered_minutes"]) == ([], [], 0)
    assert "is not responding" in record["limits"][1]
    assert "No file matches" in record["limits"][2]


def test_with_half_of_the_log_the_rest_is_not_covered(incident: Incident) -> None:
    # The log ends between the request that deletes a policy and its response, before the canary has run.
    end = next(n for n, line in enumerate(incident.lines) if "acl/old" in line and '"delete"' in line)
    record = incident.review(incident.write("half", incident.lines[: end + 1]))
    assert Counter() < incident.list_changes() < Counter(incident.afternoon.journal)
    deleted = next(group for group in record["changes"] if group["kind"] == "policy deleted")["paths"]
    assert [(one["notes"], one["command"]) for one in deleted] == [(["outcome unknown"], "")]
    assert record["limits"][0].startswith("NOT COVERED")
    withdrawals = [(one["name"], one["command"]) for one in record["withdrawals"]]
    assert withdrawals == [
        ("secret/metadata/gone", ""),
        ("secret/metadata/recreated", ""),
        ("sys/policies/acl/old", ""),
    ]


@pytest.mark.both_products
def test_without_the_backups_entries_versions_decide(incident: Incident) -> None:
    record = incident.review(incident.write("blind", [x for x in incident.lines if "raft/snapshot" not in x]))
    written = next(group for group in record["changes"] if group["kind"] == "secret written")["paths"]
    notes = {one["path"]: (one["versions"], one["notes"]) for one in written}
    assert (notes["secret/app/api"], notes["secret/recreated"]) == (([3], []), ([1], []))
    assert notes["kv1/gone"] == ([], ["maybe in the snapshot"])
    assert "secret/gone" not in notes


def test_one_backend_cannot_steer_the_repair(incident: Incident) -> None:
    one, device = incident.afternoon, next(iter(incident.client.request("GET", "sys/audit")["data"]))
    kept, other = (
        one.send(f"sys/audit-hash/{device}", input=one.tokens[name]["accessor"])["hash"]
        for name in ("kept", "by-value")
    )
    entries = [json.loads(line) for line in incident.lines]
    forged = []
    for entry in entries:
        request = entry["request"]
        if request["path"] == "auth/token/revoke-accessor":
            # The copy keeps the ID of a real request, and leaves out the intruder's name.
            request["data"]["accessor"], entry["auth"]["display_name"] = kept, "root"
        elif request.get("client_token_accessor") == other:
            request["client_token_accessor"] = kept
        elif request["path"] == "identity/entity/name/by-name":
            request.update(id=f"x{request['id']}", path="identity/entity/name/kept")
        forged.append(json.dumps(entry))
    honest, evil = (
        incident.write("honest", incident.lines, "file"),
        incident.write("evil", incident.lines + forged, "file"),
    )
    record = incident.review(honest, evil)
    assert incident.name(record).keys() == incident.withdrawn
    assert all("neither two sources" in incident.name(record, "open")[name] for name in ("token kept", "entity kept"))
    assert not incident.name(incident.review(honest))


def test_one_backend_cannot_move_or_displace_an_entry(incident: Incident) -> None:
    entries = [json.loads(line) for line in incident.lines]
    late = entries[-1]["time"]
    forged = [{**one, "time": late} for one in entries if one["request"]["path"].endswith(("snapshot", "-again"))]
    forged += [
        {**one, "time": f"{late[:19]}.{number:03}Z", "error": "x"}
        for one in entries
        for number in range(200 * one["request"]["path"].endswith("revoke-self"))
    ]
    forged += [{**one, "request": {**one["request"], "namespace": {"path": "../"}}} for one in entries]
    record = incident.review(
        incident.write("evil", [*map(json.dumps, forged)], "file"), incident.write("own", incident.lines)
    )
    assert incident.name(record).keys() == incident.withdrawn
    assert incident.list_changes() >= Counter(incident.afternoon.journal)


def test_a_withdrawal_in_a_moved_mount_is_found(incident: Incident) -> None:
    lines = [line.replace('"pki/', '"moved/').replace('"auth/approle/', '"auth/moved/') for line in incident.lines]
    assert incident.name(incident.review(incident.write("moved", lines))).keys() == incident.withdrawn


def test_until_ends_the_plan(incident: Incident) -> None:
    until = next(json.loads(line)["time"] for line in incident.lines if "secret-id-accessor/destroy" in line)
    record = incident.review(incident.write("whole", incident.lines), until=until)
    assert incident.name(record).keys() == {name for name in incident.withdrawn if name.startswith("token")}
    record = incident.review(incident.write("whole", incident.lines), exclude_actors=["127.0.0.0/8", "typo"])
    assert (incident.name(record), record["problems"]) == ({}, ["THE EXCLUDED ACTOR typo MATCHES NO CHANGE."])
    assert record["unmatched_actors"] == ["typo"]


def test_another_cluster_or_salt_is_recognized(incident: Incident) -> None:
    foreign = [line.replace('"mount_accessor":"', '"mount_accessor":"x') for line in incident.lines]
    record = incident.review(incident.write("foreign", foreign))
    assert ({path for _kind, path in incident.list_changes()}, record["withdrawals"]) <= ({"new/one"}, [])
    assert record["foreign_changes"] > 25
    assert not record["coverage"]["covered_minutes"]

    recovery = json.loads(next(incident.recovery.glob("recovery-*.json")).read_text())
    device = recovery["snapshot"]["manifest"]["dependencies"]["audit_devices"][0]
    assert device["marker_hash"].startswith("hmac-sha256:")
    device["marker_hash"] += "0"
    (incident.directory / "salt.json").write_text(json.dumps(recovery))
    record = incident.review(incident.write("whole", incident.lines), recovery=str(incident.directory / "salt.json"))
    assert record["devices"][device["path"]].startswith("not comparable")
    assert not incident.name(record)
    assert "not comparable" in incident.name(record, "open")["token auth/token/revoke-accessor"]


@pytest.mark.openbao
def test_a_search_server_is_a_source_and_the_canary_checks_it(
    incident: Incident, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server, afternoon = SearchServer(tmp_path / "search", heap="256m"), incident.afternoon
    server.start()
    try:
        monkeypatch.setattr(
            "ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends.export.PAGE", 100
        )
        index(server, "logs", incident.lines)
        source = {"name": "search", "type": "opensearch", "url": server.url, "query": "logs"}
        # Only the search further back finds the entries that have the accessors.
        start = next(json.loads(line)["time"] for line in incident.lines if "raft/snapshot" in line)
        record = incident.review(source, incident.write("buffer", incident.lines, "file"), start=start, overlap=0)
        # Without an overlap, the review does not see the backup's login, so its logout remains a finding.
        logout = next(change for change in afternoon.journal if "revoke-self" in str(change))
        assert incident.list_changes() == Counter([*afternoon.journal, logout])
        assert incident.name(record).keys() == incident.withdrawn
        assert record["sources"][0]["entries"] == record["sources"][1]["entries"] > 100

        dead = {"name": "dead", "type": "loki", "url": f"http://127.0.0.1:{free_port()}"}
        options = {"audit_backends": [source, dead], "metrics_file": str(tmp_path / "m.prom"), "name": "prod"}
        probe = partial(run_canary, afternoon.cluster, afternoon.origin.root_token, tmp_path, **options)
        assert "audit" not in probe()
        assert not probe()["audit"]["search"]["found"]
        index(server, "logs", afternoon.log.read_text().splitlines()[-10:])
        probe()
        metrics = (tmp_path / "m.prom").read_text()
        for name, backend, value in (("delivered", "search", 1), ("delivered", "dead", 0), ("log_raw", "search", 0)):
            lines = [x for x in metrics.splitlines() if x.startswith(f"vault_canary_audit_{name}") and backend in x]
            assert [float(line.split()[-1]) for line in lines] == [value]
    finally:
        server.kill()


@pytest.mark.both_products
def test_the_repair_withdraws_access_and_changes_nothing_else(
    incident: Incident, monkeypatch: pytest.MonkeyPatch
) -> None:
    afternoon, source = incident.afternoon, incident.write("whole", incident.lines)
    valid, offset = afternoon.list_valid(), afternoon.log.stat().st_size
    assert incident.withdrawn < valid
    record = incident.review(source)
    options = {"directory": incident.directory / "out", "max_requests_per_second": 0, "review_id": record["review_id"]}
    with pytest.raises(AuditError, match="confirmation"):
        job.repair(incident.client, {**options, "confirm": "1 window"}, check_mode=False)

    # The first run ends after its last revocation, but before it has rebuilt the CRL.
    monkeypatch.setattr(access, "rebuild_crl", lambda *_arguments: (_ for _ in ()).throw(KeyboardInterrupt))
    monkeypatch.setattr(job, "_apply", lambda step, rows, status, run=job._apply: run(step, rows[-5:], status))
    with pytest.raises(KeyboardInterrupt):
        job.repair(incident.client, {**options, "confirm": f"{len(incident.withdrawn)} window"}, check_mode=False)
    login = {"auth_method": "approle", "role_id": afternoon.reviewer.role_id, "secret_id": afternoon.reviewer.secret_id}
    variables = {
        "vault": {"url": afternoon.connection.url, "ca_cert": str(afternoon.cluster.ca_file), **login},
        "sources": [source],
        "recovery": str(incident.recovery),
        "directory": str(incident.directory / "repair"),
        "until": "end",
        "exclude_actors": INTRUDER,
        "confirm": f"{len(incident.withdrawn) - 2} window",
    }
    variables = {f"vault_lost_window_{name}": value for name, value in variables.items()}
    playbook = Playbook(variables, incident.directory / "run", None, "playbooks/review_lost_window.yml")
    run = playbook.run("-vvv")
    # The operator must still repeat the deletions, judge the withdrawals of the intruder, and mind the lost key.
    assert (run.rc, "13 open points" in run.flat_output) == (2, True), run.output[-6000:]
    assert valid - afternoon.list_valid() == incident.withdrawn
    assert incident.list_changes("repair") == Counter(afternoon.journal)
    crl = x509.load_pem_x509_crl(afternoon.send("pki/issuer/default/crl", "GET")["crl"].encode())
    serials = [one["serial_number"] for name, one in afternoon.certificates.items() if name != "kept"]
    assert {one.serial_number for one in crl} == {int(serial.replace(":", ""), 16) for serial in serials}
    assert not incident.name(incident.review(source))

    # The cluster's own audit log shows that nothing else was written.
    requests = [json.loads(line)["request"] for line in afternoon.log.read_text()[offset:].splitlines()]
    writes = {one["id"]: one["path"] for one in requests if one["operation"] not in ("read", "list")}
    harmless = ("audit-hash/", "lookup", "approle/login", "revoke-self")
    assert (
        len([path for path in writes.values() if not any(text in path for text in harmless)])
        == len(incident.withdrawn) + 3
    )
    files = "".join(file.read_text() for file in (incident.directory / "repair").iterdir())
    assert "WITHDRAWN AGAIN" in run.output
    assert "withdrawn again" in (incident.directory / "repair/lost-window.html").read_text()
    for secret in (VALUE, afternoon.reviewer.secret_id, *(one["client_token"] for one in afternoon.tokens.values())):
        assert secret not in files + run.output
