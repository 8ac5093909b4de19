# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every ordinary form of an audit log gives the same result, or a report. All forms are simulated."""

from __future__ import annotations

import bz2
import csv
import gzip
import io
import json
import lzma
import tarfile
import tracemalloc
import zipfile
from contextlib import closing
from types import SimpleNamespace

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window import log_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.cluster import Mount
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.kinds import ADVICE
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.scan import Scan, Window
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.sources import build_sources
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.lost_window.spool import Spool, is_confirmed

WINDOW = Window(1_795_485_600, 1_795_486_200, 300)
TIME = "2026-11-24T02:01:00.5Z"
TOKEN = "hmac-sha256:" + "a" * 64
SERVER = f"{TIME} [INFO]  core: the operation has ended: config={{a b}}"


def compact(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


ENTRIES = [
    {
        "auth": {"client_token": TOKEN, "display_name": "zoë"},
        "request": {"id": path, "operation": operation, "path": f"kv/{path}", "client_token": TOKEN, "note": ""},
        **({"response": {"auth": {"client_token": TOKEN}}} if kind == "response" else {}),
        "time": TIME,
        "type": kind,
    }
    for operation, path in (("update", "é {x"), ("read", "b"), ("delete", "c"))
    for kind in ("request", "response")
]
LINES = [compact(entry) for entry in ENTRIES]


def join(lines, end="\n"):
    return "".join(f"{line}{end}" for line in lines)


TEXT = join(LINES)


def split(line):
    return [(line[start : start + 100], start + 100 >= len(line)) for start in range(0, len(line), 100)]


def journal(message, **fields):
    return {"__CURSOR": "s=1", "_SYSTEMD_UNIT": "vault.service", "_STREAM_ID": "1", "MESSAGE": message, **fields}


JOURNAL = [
    record
    for line in LINES
    for part, is_last in split(line)
    for record in (journal(part, **({} if is_last else {"_LINE_BREAK": "line-max"})), journal("x", _STREAM_ID="2"))
]


def export(record):
    text = "".join(f"{name}={value}\n" for name, value in record.items() if name != "MESSAGE").encode()
    message = record["MESSAGE"].encode()
    return text + (b"MESSAGE=" if message.isascii() else b"MESSAGE\n" + len(message).to_bytes(8, "little")) + message


def as_tar(*members):
    with tarfile.open(fileobj=(file := io.BytesIO()), mode="w:gz") as archive:
        for number, data in enumerate(members):
            (info := tarfile.TarInfo(str(number))).size = len(data)
            archive.addfile(info, io.BytesIO(data))
    return file.getvalue()


def as_zip(data):
    with zipfile.ZipFile(file := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("logs/", "")
        archive.writestr("logs/audit.log", data)
    return file.getvalue()


def as_csv(lines):
    csv.writer(file := io.StringIO()).writerows([("Time", "Line"), *((TIME, line) for line in lines)])
    return file.getvalue()


def review(directory, content):
    (file := directory / "audit[1].log").write_bytes(content.encode() if isinstance(content, str) else content)
    cluster = SimpleNamespace(mounts={"kv/": Mount("kv1", "")}, markers={}, find_mount=lambda _path: "kv/")
    with closing(Spool()) as spool:
        scan = Scan(cluster, WINDOW, spool, lambda _text: None)
        scan.read(build_sources([{"name": "a", "type": "audit_file", "url": str(file)}])[0])
        spool.finish()
        changes = list(spool.list_changes(list(ADVICE)))
    source = scan.coverage[0].describe(WINDOW)
    return source, [one.event for one in changes], {is_confirmed(one.witnesses) for one in changes}


OWN_FORMS = {
    "CRLF": join(LINES, "\r\n"),
    "CR CR LF": join(LINES, "\r\r\n"),
    "CR": join((f"{TIME} stdout F {line}" for line in LINES), "\r"),
    "trailing blanks": join(LINES, " \n\n"),
    "joined without a last newline": join(LINES[:3]).strip() + join(LINES[3:]).strip(),
    "BOM": "\ufeff" + join(LINES[:3]) + "\ufeff" + join(LINES[3:]),
    "UTF-16": join(LINES, "\r\n").encode("utf-16"),
    "UTF-16 without a BOM": TEXT.encode("utf-16-be"),
    "copytruncate": "\0" * 5 * 2**20 + TEXT,
    "overlap": join(LINES[:4] + LINES[1:] + LINES),
    "gzip twice": gzip.compress(gzip.compress(TEXT.encode("utf-16"))),
    "bzip2": bz2.compress(TEXT.encode()),
    "lzma": lzma.compress(TEXT.encode(), lzma.FORMAT_ALONE),
    "tar": as_tar(join(LINES[:3]).encode(), gzip.compress(join(LINES[3:]).encode())),
    "zip": as_zip(TEXT),
    "server log": join(x for line in LINES for x in (SERVER, "{", line, '{"@message":"x","operation":"y"}')),
    "path-help": TEXT + compact({**ENTRIES[1], "request": {"operation": "help", "path": "kv/"}}),
    "syslog": join(f"<30>Nov 24 02:01:00 node vault[7]: @cee: {line}" for line in LINES),
    "prefix with braces": join(f'{{prod}} {{"a":1}} {line}' for line in LINES),
    "kubectl": join(f"[pod/vault-0/vault] {TIME} {line}" for line in LINES),
    "CRI": join(
        f"{TIME} stdout {'PF'[is_last]} {part}\n{TIME} stderr F {SERVER}" for x in LINES for part, is_last in split(x)
    ),
    "Docker": join(
        compact({"log": text, "stream": stream, "time": TIME})
        for line in LINES
        for part, _is_last in split(f"{line}\n")
        for stream, text in (("stdout", part), ("stderr", f"{SERVER}\n"))
    ),
    "journal": join(map(compact, JOURNAL)),
    "journal with bytes": join(compact(journal(list(line.encode()))) for line in LINES),
    "journal json-seq": join(f"\x1e{compact(record)}" for record in JOURNAL),
    "journal json-pretty": join(json.dumps(record, indent="\t", separators=(",", " : ")) for record in JOURNAL),
    "journal export": b"".join(export(record) + b"\n\n" for record in JOURNAL),
    "spaces": join(map(json.dumps, ENTRIES)),
    "jq": join((json.dumps(entry, indent=2) for entry in ENTRIES), "\n").replace("\n", "\r\n"),
    "array": compact(ENTRIES),
    "indented array": json.dumps(ENTRIES, indent=4),
    "CSV": as_csv(LINES),
}
HITS = {"took": 1, "hits": {"hits": [{"_index": "logs", "_source": {"log": line}} for line in LINES]}}
SHIPPED_FORMS = {
    "search response": json.dumps(HITS, indent=2),
    "parsed hits": join(compact({"_source": {**entry, "@timestamp": TIME}}) for entry in ENTRIES),
    "Loki API": compact({"data": {"result": [{"stream": {}, "values": [["1", compact({"log": x})] for x in LINES]}]}}),
    "logcli": join(compact({"labels": {}, "line": line, "timestamp": TIME}) for line in LINES),
    "Splunk": join(compact({"preview": False, "result": {"_raw": line, "host": "node"}}) for line in LINES),
    "CloudWatch": json.dumps({"events": [{"timestamp": 1, "message": line} for line in LINES]}, indent=4),
    "Google": json.dumps([{"jsonPayload": entry, "timestamp": TIME} for entry in ENTRIES], indent=2),
}


@pytest.mark.parametrize("name", [*OWN_FORMS, *SHIPPED_FORMS])
def test_a_form_gives_the_same_result(tmp_path, name):
    source, events, _confirmed = review(tmp_path, TEXT)
    assert (source["entries"], source["cut_lines"], source["problems"], len(events)) == (5, 0, [], 2)
    assert review(tmp_path, {**OWN_FORMS, **SHIPPED_FORMS}[name]) == (source, events, {name in OWN_FORMS})


def test_a_message_that_journalctl_has_left_out_is_counted(tmp_path):
    lines = [compact(journal(None)), f"files: [1.0, {compact(journal(None))}]", "Nov 24 vault[7]: [4.2K blob data]"]
    source = review(tmp_path, TEXT + join(lines))[0]
    assert source["cut_lines"] == 3
    assert ["--all" in problem for problem in source["problems"]] == [True]


@pytest.mark.parametrize(
    "line", [LINES[1], compact(journal(LINES[1])), compact({"log": f"{LINES[1]}\n", "stream": "stdout", "time": TIME})]
)
def test_a_line_that_is_cut_anywhere_is_counted(tmp_path, line):
    cut = [line[:end] for end in range(line.index("client_token"), len(line))]
    assert review(tmp_path, join(cut))[0]["cut_lines"] == len(cut)


UNREADABLE = {
    "unknown field": TEXT + compact({"payload": LINES[1]}),
    "text from the client of another program": TEXT + compact({"log": compact({"message": LINES[1]})}),
    "object from the client of another program": TEXT + compact({"host": "web", "data": ENTRIES[1]}),
    "no ID": TEXT + LINES[1].replace('"id"', '"key"'),
    "cut before a read": TEXT + LINES[1][:60] + LINES[2],
    "cut indented": TEXT + json.dumps(ENTRIES[1], indent=2)[:-30],
    "last part is missing": f"{TEXT}{TIME} stdout P {LINES[1][:100]}\n",
    "gzip appended": TEXT.encode() + gzip.compress(str(list(range(999))).encode()),
    "UTF-16 appended": TEXT.encode() + TEXT.encode("utf-16"),
    "UTF-8 appended": TEXT.encode("utf-16") + TEXT.encode(),
    "tar with more data": gzip.decompress(as_tar(TEXT.encode())) + TEXT.encode(),
    "cut ZIP": as_zip(TEXT)[:-30],
    "cut journal export": export(journal(LINES[1]))[:-30],
    "binary journal": b"LPKSHHRH" + TEXT.encode(),
    "only the server log": "[INFO] core: vault is unsealed\n",
    "large export": compact({**HITS, "more": "x" * log_files.MAX_LINE}),
}


@pytest.mark.parametrize("name", UNREADABLE)
def test_what_cannot_be_read_is_reported(tmp_path, name):
    source = review(tmp_path, UNREADABLE[name])[0]
    assert source["cut_lines"] or source["problems"]


def test_another_program_cannot_continue_a_line_of_vault(tmp_path):
    first = journal(LINES[1][:100], _LINE_BREAK="line-max")
    records = [first, journal(LINES[1][100:], _SYSTEMD_UNIT="session-1.scope")]
    assert not review(tmp_path, join(map(compact, records)))[1]


@pytest.mark.parametrize(
    ("content", "count"),
    [
        (compact(ENTRIES * 2000), 12_000),
        (f"{TIME} stdout P {'x' * 999}\n" * 4000, 0),
        ("{\n" + f' "a": "{"x" * 999}",\n' * 4000, 0),
    ],
    ids=["array", "endless parts", "endless object"],
)
def test_memory_does_not_grow_with_the_file(tmp_path, monkeypatch, content, count):
    monkeypatch.setattr(log_files, "MAX_LINE", 2**16)
    (tmp_path / "log").write_text(content)
    tracemalloc.start()
    try:
        found = sum(record.count('"operation"') for record in log_files.read_files(str(tmp_path), print))
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert found == count
    assert peak < len(content) / 2


def test_an_instance_of_the_unit_counts_and_other_units_are_named(tmp_path):
    def read(unit):
        return review(tmp_path, join(compact(journal(line, _SYSTEMD_UNIT=unit)) for line in LINES))

    assert read("vault@prod.service") == read("vault.service")
    source, _changes, confirmed = read("user@1000.service")
    assert confirmed == {False}
    assert f"{source['entries']} from user@1000.service" in source["problems"][0]


@pytest.mark.parametrize("url", ["file:///var/audit%20log", "file://localhost/var/audit log"])
def test_a_source_can_be_a_file_url(url):
    assert build_sources([{"name": "a", "type": "file", "url": url}])[0].backend.url == "/var/audit log"
