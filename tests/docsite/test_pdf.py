# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test `make runbooks` from the inventory to the text on the pages."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

import pytest
from tools import docs
from tools.checkout import ROOT, read_galaxy
from tools.runbooks import book
from tools.runbooks.__main__ import main
from tools.runbooks.addresses import Addresses, clean

INVENTORY = """
all:
  vars:
    log_pipeline_backends: [{type: loki, url: "https://reader:s3cr3t@loki.corp.test:3100", token: s3cr3t}]
vault:
  hosts: {kv-a: {ansible_host: 192.0.2.1}, kv-b: {}}
  vars:
    vault_api_addr: "https://{{ inventory_hostname }}.corp.test:8443"
    vault_snapshot_destinations: [{type: s3, bucket: corp-backups, secret_key: s3cr3t, access_key: "{{ unknown }}"}]
prometheus:
  hosts: {watch: {monitoring_rules_targets: {prometheus: {prod: ["watch:9090"]}}}}
"""
READ_PAGES = (
    "import pypdf, sys; print(*(page.extract_text() for page in pypdf.PdfReader(sys.argv[1]).pages), sep='\\f')"
)


def test_book_has_every_runbook_and_every_link_target() -> None:
    html = book.render(Addresses({}, {}, {}), "2026-12-01", "A4")
    assert html.count(">Symptom</h2>") == len(list(ROOT.glob("docs/runbooks/*/*.md"))) - len(book.POINTERS)
    assert set(re.findall(r'href="#?(.*?)"', html)) - set(re.findall(r' id="(.*?)"', html)) == set()


def test_pdf_works_on_paper(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # The layout of all pages takes a minute.
    runbooks = ("vault-lost", "vault-without-a-kit", "monitoring-lost", "vault-sealed", "prometheus-down")
    names = ("README", *runbooks, "install")
    monkeypatch.setattr(book, "PAGES", [page for page in book.PAGES if page.stem in names])
    (inventory := tmp_path / "inventory.yml").write_text(INVENTORY)
    pdf = tmp_path / "runbooks.pdf"
    assert main(["-i", str(inventory), "--output", str(pdf)]) == 0
    assert pdf.stat().st_mode & 0o777 == 0o600
    raw = subprocess.check_output([docs.VENV / "bin" / "python", "-c", READ_PAGES, pdf], text=True)
    # The extraction does not keep the spaces.
    pages = ["".join(page.split()) for page in raw.split("\f")]
    text = "".join(pages)

    assert all(re.search(rf"{read_galaxy()['version']},created\d{{4}}-\d\d-\d\d", page) for page in pages)
    assert "isrunningbutsealed" in pages[int(re.findall(r"VaultSealed\(page(\d+)", text)[0]) - 1]
    for value in (
        '"nodes":["https://kv-a.corp.test:8443","https://kv-b.corp.test:8443"]',
        "vault_store=s3://corp-backups",
        "kv-a(192.0.2.1)",
        "PROMETHEUS,useoneof:watch:9090",
        "https://loki.corp.test:3100",
    ):
        assert value in text
    assert "s3cr3t" not in text


def test_misspelled_inventory_keeps_the_previous_pdf(tmp_path: Path) -> None:
    (pdf := tmp_path / "runbooks.pdf").write_text("previous")
    assert main(["-i", str(tmp_path / "missing"), "--output", str(pdf)]) == 1
    assert pdf.read_text() == "previous"


@pytest.mark.parametrize(
    "value",
    [
        "https://a:s3cr3t/x@b",
        "https://b/s3cr3t",
        "https://b?k=s3cr3t",
        "a:s3cr3t@b:9090",
        "'$(s3cr3t)'",
        "a\ns3cr3t",
        "/ca.pem A=s3cr3t",
        "b:9093/s3cr3t",
    ],
)
def test_secrets_and_commands_in_an_address_are_not_printed(value: str) -> None:
    assert "s3cr3t" not in clean(value)
