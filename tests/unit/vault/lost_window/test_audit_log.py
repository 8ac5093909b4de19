# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read hostile, raw and paged audit logs. The Loki in this file is simulated."""

from __future__ import annotations

import gzip
import json
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError, ResponseTooLargeError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.backends import export
from ansible_collections.custodes.security_dr.plugins.module_utils.monitoring.canary import audit as canary_audit
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import sources
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.cluster import Mount
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.entries import (
    CutLineError,
    parse_entry,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.kinds import ADVICE, classify
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.scan import (
    Scan,
    Window,
    describe_coverage,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.spool import Spool, is_confirmed

TOKEN = "hvs." + "T" * 24
START = 1_795_485_600
"""2026-11-24T02:00:00Z."""
WINDOW = Window(START, START + 600, 300)


def build_entry(path: str = "auth/token/revoke", time: str = "02:01:00.5Z", **request: Any) -> dict[str, Any]:
    """Return a response of a device with log_raw."""
    request = {"id": path + time, "operation": "update", "path": path, "client_token": TOKEN, **request}
    request = {"client_token_accessor": "ACCESSOR", "data": {"token": TOKEN, "password": "hunter2"}, **request}
    response = {"data": {"password": "hunter2"}, "auth": {"client_token": TOKEN}}
    return {"time": f"2026-11-24T{time}", "type": "response", "request": request, "response": response}


def scan_files(directory: Path, *files: list[Any]) -> tuple[Scan, list[Any]]:
    mounts = {"auth/token/": Mount("token", ""), "kv/": Mount("kv1", "")}
    find = lambda path: next((name for name in mounts if path.startswith(name)), "")  # noqa: E731
    cluster: Any = SimpleNamespace(mounts=mounts, markers={}, find_mount=find, read_flag=lambda *_arguments: None)
    with closing(Spool()) as spool:
        scan = Scan(cluster, WINDOW, spool, lambda _text: None)
        for number, records in enumerate(files):
            (file := directory / str(number)).write_text("\n".join(map(json.dumps, records)))
            scan.read(sources.build_sources([{"name": str(number), "type": "file", "url": str(file)}])[0])
        spool.finish()
        dump = "".join(spool._database.iterdump())
        assert not [secret for secret in (TOKEN, "hunter2", "ACCESSOR") if secret in dump]
        return scan, list(spool.list_changes(list(ADVICE)))


def test_a_raw_log_is_reported_and_none_of_its_values_is_stored(tmp_path: Path) -> None:
    scan, changes = scan_files(tmp_path, [build_entry(), build_entry("kv/a"), build_entry(f"kv/{TOKEN}")])
    assert scan.coverage[0].is_raw
    assert sorted(change.event.path for change in changes) == ["********", "a", "revoke"]


def test_a_field_of_the_wrong_type_hides_no_other_entry(tmp_path: Path) -> None:
    hostile: list[Any] = []
    for value in (None, 1e308, -1, True, [], [[]], {}, {"path": []}, "", "\ud800\x00", "9" * 5000):
        hostile += [{**build_entry(), name: value} for name in ("time", "type", "auth", "request", "response", "error")]
        fields = ("id", "operation", "namespace", "mount_point", "mount_type", "mount_accessor", "data", "client_token")
        hostile += [build_entry(path, **{name: value}) for name in fields for path in ("kv/custodes-canary/x", "x/y")]
        for name in ("secret", "auth", "data", "warnings"):
            hostile.append({**build_entry(), "response": {name: value}})
    _scan, changes = scan_files(tmp_path, [*hostile, build_entry("kv/last")])
    assert "last" in [change.event.path for change in changes]


def test_a_user_of_the_journal_is_no_witness(tmp_path: Path) -> None:
    units = {"kv/real": "vault.service", "kv/forged": "session-1.scope"}
    records = [{"MESSAGE": json.dumps(build_entry(path)), "SYSTEMD_UNIT": unit} for path, unit in units.items()]
    records.append({"message": json.dumps(build_entry("kv/forged")), "_TRANSPORT": "", "SYSTEMD_UNIT": "vault.service"})
    _scan, changes = scan_files(tmp_path, records, records)
    assert {change.event.path: is_confirmed(change.witnesses) for change in changes} == {"real": True, "forged": False}


def test_only_the_canarys_successful_reads_cover_a_minute(tmp_path: Path) -> None:
    read: dict[str, Any] = {"path": "kv/custodes-canary/read", "operation": "read", "data": {"audit_marker": "x"}}
    records = [build_entry(time=time, **read) for time in ("02:00:01Z", "03:01:01+01:00", "02:05:01Z", "02:30:00Z")]
    records += [build_entry(time="02:03:00Z"), {**build_entry(time="02:04:00Z", **read), "error": "denied"}]
    coverage = scan_files(tmp_path, records)[0].coverage[0]
    assert describe_coverage(WINDOW, coverage.minutes)["not_covered"] == [
        "2026-11-24T02:02Z to 2026-11-24T02:05Z",
        "2026-11-24T02:06Z to 2026-11-24T02:11Z",
    ]
    assert coverage.devices == {"unknown"}


def test_cut_lines_are_told_from_other_lines() -> None:
    line = json.dumps(build_entry(), separators=(",", ":"))
    assert parse_entry('a disk operation {"a": 1}') is None
    assert parse_entry(line[:230] + line) == parse_entry(line)
    for cut in (line[:230], json.dumps({"log": line[:230]}), '{"auth":{"operation":' + "[" * 100_000):
        with pytest.raises(CutLineError):
            parse_entry(cut)


@pytest.mark.parametrize(
    ("mount_type", "request_line", "kind"),
    [
        ("database", "update rotate-root/pg", "root credential rotated"),
        ("database", "update rotate-role/app", "static credential rotated"),
        ("database", "read static-creds/app", None),
        ("kv1", "read creds/app", None),
        ("kv1", "update rotate-root/pg", "secret written"),
        ("new-plugin", "update anything", "other write"),
    ],
)
def test_kinds(mount_type: str, request_line: str, kind: str | None) -> None:
    operation, path = request_line.split()
    assert classify(mount_type, operation, path, is_auth=False) == kind


def test_a_damaged_file_is_reported_and_the_others_are_read(tmp_path: Path) -> None:
    (tmp_path / "a.gz").write_bytes(gzip.compress(b"first\n" + bytes(range(11, 256)) * 400)[:-20])
    (tmp_path / "b.zst").write_bytes(b"\x28\xb5\x2f\xfd")
    (tmp_path / "c").write_text(f'{{"data":"{"x" * 4 * 2**20}","path":"kv/padded"}}\nlast\n')
    problems: list[str] = []
    source = sources.build_sources([{"name": "a", "type": "audit_file", "url": str(tmp_path)}])[0]
    assert list(source.read(0, 0, problems.append)) == ["first\n", "last\n"]
    assert problems.pop().endswith("It names kv/padded.")
    assert [problem.split()[2].rstrip(":") for problem in problems] == [f"{tmp_path}/a.gz", f"{tmp_path}/b.zst"]


def test_one_backend_cannot_be_two_sources() -> None:
    with pytest.raises(LogsError, match="its own url"):
        sources.build_sources([{"name": name, "type": "loki", "url": f"http://loki{name}"} for name in ("", "/")])


def simulate_loki(monkeypatch: pytest.MonkeyPatch, rows: list[tuple[int, str]]) -> sources.Source:
    def query(_backend: Any, _method: str, path: str, **_options: Any) -> Any:
        start, end, limit = (int(parse_qs(urlsplit(path).query)[name][0]) for name in ("start", "end", "limit"))
        found = [[str(stamp), line] for stamp, line in rows if start <= stamp < end][:limit]
        if len(found) > 600:
            raise ResponseTooLargeError("too large")
        return {"data": {"result": [{"values": found[1::2]}, {"values": found[::2]}]}}

    monkeypatch.setattr(export, "call_api", query)
    return sources.build_sources([{"name": "loki", "type": "loki", "url": "http://loki"}])[0]


def test_pages_neither_lose_nor_repeat_a_line(monkeypatch: pytest.MonkeyPatch) -> None:
    rows = [((START + number // 7 * 200) * 10**9, str(number)) for number in range(7000)]
    problems: list[str] = []
    lines = simulate_loki(monkeypatch, rows).read(START, START + 300_000, problems.append)
    assert (sorted(map(str, lines)), problems) == (sorted(line for _stamp, line in rows), [])
    list(simulate_loki(monkeypatch, [(START * 10**9, "x")] * 999).read(START, START + 1, problems.append))
    assert "with one timestamp" in problems[0]


def test_the_canary_finds_only_its_own_entry(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(f"{canary_audit.__name__}.time.time", lambda: START)
    lines = [json.dumps(build_entry(id="real")), "query: operation mentioned"]
    source = simulate_loki(monkeypatch, [(START * 10**9, json.dumps({"log": line})) for line in lines])
    assert canary_audit.check_delivery([source], ["real"]) == {"loki": {"found": True, "log_raw": True, "problem": ""}}
    assert not canary_audit.check_delivery([source], ["mentioned"])["loki"]["found"]


# The rule key_value of version 1.5.0 also replaces an HMAC, so its label is no sign of log_raw.
@pytest.mark.parametrize(("rule", "is_raw"), [("vault_token", True), ("key_value", False)])
def test_the_canary_reports_log_raw_after_redaction(monkeypatch: pytest.MonkeyPatch, rule: str, is_raw: bool) -> None:
    monkeypatch.setattr(f"{canary_audit.__name__}.time.time", lambda: START)
    line = json.dumps(build_entry(id="real", client_token=f"[REDACTED:{rule}]"))
    source = simulate_loki(monkeypatch, [(START * 10**9, json.dumps({"log": line}))])
    assert canary_audit.check_delivery([source], ["real"])["loki"] == {"found": True, "log_raw": is_raw, "problem": ""}
