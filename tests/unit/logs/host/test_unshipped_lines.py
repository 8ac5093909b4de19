# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The settings of a host that lose lines stop a deployment."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import pipeline
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import default_inputs
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import Consent, RiskError

from .test_fluent_bit_install import Host

FILES = [{"type": "files", "path": "/l/*.log"}]
DEFAULTS = default_inputs.choose({}, []).inputs
RULES = "etc/logrotate.conf"
UNIT = "usr/lib/systemd/system/app.service"
XZ = "compress\ncompresscmd /usr/bin/xz\n"


@pytest.mark.parametrize(
    ("inputs", "files", "risks"),
    [
        (FILES, {RULES: "copytruncate\n/l/app.log {}"}, ["copytruncate"]),
        (FILES, {RULES: "/l/* {\ncopytruncate\n}"}, ["copytruncate"]),
        (FILES, {RULES: "copytruncate\n/l/app.log {\nnocopytruncate\n}"}, []),
        (FILES, {RULES: XZ + "/l/app.log {}"}, ["unreadable_rotation"]),
        (FILES, {RULES: XZ + "delaycompress\n/l/app.log {}"}, []),
        (DEFAULTS, {RULES: "/var/log/postgresql/*.log {\ncopytruncate\n}"}, []),
        (DEFAULTS, {UNIT: "[Service]\nLogNamespace=app\n"}, []),
    ],
)
def test_only_a_setting_that_affects_an_input_is_a_risk(tmp_path, inputs, files, risks):
    host = Host(tmp_path)
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch(0o644)
        (tmp_path / name).write_text(text)
    options = {**host.options, "unit": None, "inputs": inputs}
    raised = []
    try:
        pipeline.configure(options, host.run, Consent(), check_mode=False, root=str(tmp_path))
    except RiskError as error:
        raised = [risk.kind.name for risk in error.risks]
    assert raised == risks
