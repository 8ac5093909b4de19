# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the jobs, the units, the manifests and the kits of scenarios.yml with the files in expected/.

After an intended change, run this with RECORD=1, and read the diff.
"""

from __future__ import annotations

import json
import os
from datetime import UTC, datetime
from pathlib import Path

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup import objective
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection import preparation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.protection.destinations import store_key
from unit.vault.protection.estate import CA, Estate

HERE = Path(__file__).parent
SCENARIOS = yaml.safe_load((HERE / "scenarios.yml").read_text().replace("ca_cert: CA", f"ca_cert: {CA}"))


class Dumper(yaml.SafeDumper):
    """Writes a text with several lines as a block."""

    def represent_str(self, data):
        return self.represent_scalar("tag:yaml.org,2002:str", data, "|" if "\n" in data else None)


Dumper.add_representer(str, Dumper.represent_str)


def describe(estate):
    """Return the files without the parts that depend on the machine. The second node has those of the first."""
    files = {name: content for name, content in estate.files.items() if name != "b"}
    text = json.dumps({**files, "kit": estate.kit})
    for value, name in ((CA.read_text(), "CERTIFICATE"), (str(estate.directory), "DIRECTORY")):
        text = text.replace(json.dumps(value).strip('"'), name)
    return yaml.dump(json.loads(text), Dumper=Dumper, width=160)


@pytest.mark.parametrize("name", SCENARIOS)
def test_the_files_are_those_that_were_recorded(name, tmp_path, monkeypatch):
    monkeypatch.setattr(store_key.secrets, "token_hex", lambda size: "5a" * size)
    add_retention, moment = objective._add_retention, f"{datetime(2027, 1, 1, tzinfo=UTC):%FT%TZ}"
    monkeypatch.setattr(
        objective,
        "_add_retention",
        lambda store, default, *agents: add_retention(store, {**default, "keep_before": moment}, *agents),
    )
    monkeypatch.setattr(preparation, "format_utc", lambda _time: moment)
    estate = Estate(tmp_path, monkeypatch)
    for run in SCENARIOS[name]:
        (method, variables), *options = run.items()
        getattr(estate, method)(variables, **dict(options))
    file = HERE / "expected" / f"{name}.txt"
    if os.environ.get("RECORD"):
        file.write_text(describe(estate))
    assert describe(estate) == file.read_text()
