# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The examples in docs/guides/logs.md are valid, and the module documentation names every option."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit, option_types
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.inputs import INPUTS
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config.outputs import (
    PRESETS,
    PRIMARY,
    SECONDARY,
    TYPES,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import preflight
from tools.checkout import role_defaults

ROOT = Path(__file__).resolve().parents[3]
GUIDE = (ROOT / "docs/guides/logs.md").read_text()
EXAMPLES: list[dict[str, Any]] = [yaml.safe_load(text) for text in re.findall(r"```yaml\n(.*?)```", GUIDE, re.DOTALL)]
DOCUMENTED = set(re.findall(r"[CV]\((\w+)\)", (ROOT / "roles/fluent_bit/meta/argument_specs.yml").read_text()))
SPECS = yaml.safe_load((ROOT / "roles/fluent_bit/meta/argument_specs.yml").read_text())["argument_specs"]["main"]
DEFAULTS = {**role_defaults("fluent_bit"), "fluent_bit_inputs": SPECS["options"]["fluent_bit_inputs"]["default"]}


@pytest.mark.parametrize("example", EXAMPLES, ids=",".join)
def test_an_example_is_valid(example: dict[str, Any]) -> None:
    assert set(example) <= {*SPECS["options"], "log_pipeline_search"}
    variables = {
        name.removeprefix("fluent_bit_"): value for name, value in {**DEFAULTS, **EXAMPLES[0], **example}.items()
    }
    options = {
        "inputs": variables["inputs"],
        "outputs": {name: variables[name] for name in (PRIMARY, SECONDARY)},
        "local_file": {"path": variables["local_directory"]},
        "queue_max_bytes": variables["queue_max_bytes"],
        "outage_seconds": variables["outage_hours"] * 3600,
        "bytes_per_second": variables["bytes_per_second"],
    }
    secrets = dict.fromkeys(re.findall(r"token_env: (\w+)", GUIDE), "x")
    assert preflight.problems(options, secrets, resolve=lambda _host: []) == []
    assert fluent_bit.render(options, variables["format"])


@pytest.mark.parametrize("names", [option_types.INPUT_OPTIONS, option_types.BACKEND_OPTIONS])
def test_the_role_documents_every_option(names: set[str]) -> None:
    assert {name for name in names if name not in DOCUMENTED} == set()


@pytest.mark.parametrize("names", [TYPES, INPUTS, tuple(PRESETS)])
def test_the_role_documents_every_type(names: tuple[str, ...]) -> None:
    assert {name for name in names if name not in DOCUMENTED} == set()
