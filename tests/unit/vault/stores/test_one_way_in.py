# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Only the input layer and the agent parse a store. Every job takes a StoreSpec."""

import ast
import json
import re
from dataclasses import asdict, dataclass

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.stores.spec import StoreSpec, read_stores
from tools.checkout import ROOT

PARSERS = {"parse_store", "parse_stores", "read_stores", "locate_snapshot"}
INPUT_LAYER = {
    # The type, and the options of the modules.
    "module_utils/vault/stores/spec.py",
    # Variables.
    "module_utils/vault/protection/settings.py",
    "plugin_utils/inputs/conflicts.py",
    "plugin_utils/inputs/stores.py",
    "plugin_utils/recovery/stores.py",
    # A variable or an option that names a snapshot by its URL.
    "module_utils/vault/catalog/sources.py",
    # A kit.
    "module_utils/vault/kit/stores.py",
    # The agent's configuration and its command line.
    "module_utils/vault/stores/installed.py",
    "module_utils/agent/snapshot_tools.py",
}


def imports_a_parser(text):
    imports = [node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.ImportFrom)]
    names = {alias.name for node in imports for alias in node.names}
    modules = {alias.name for node in imports if (node.module or "").endswith("stores") for alias in node.names}
    return bool(names & PARSERS or modules & {"options", "spec"})


def test_only_the_input_layer_imports_a_parser():
    texts = {str(path.relative_to(ROOT / "plugins")): path.read_text() for path in ROOT.glob("plugins/**/*.py")}
    candidates = {name: text for name, text in texts.items() if re.search("|".join(PARSERS), text)}
    assert {name for name, text in candidates.items() if imports_a_parser(text)} == INPUT_LAYER


@dataclass
class Job:
    stores: list[StoreSpec]


def test_a_key_reaches_no_text_by_accident():
    job = Job(read_stores({"url": "s3://backups/prod", "access_key": "the-id", "secret_key": "the-secret"}))
    assert f"{job} {job.stores[0]} {asdict(job)}".count("s3://backups/prod") == 3
    assert "the-" not in f"{job} {job.stores[0]} {asdict(job)}"
    for write in (json.dumps, yaml.safe_dump):
        with pytest.raises((TypeError, yaml.YAMLError)) as refusal:
            write(asdict(job))
        assert "the-" not in str(refusal.value)
