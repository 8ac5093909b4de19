# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real Fluent Bit compresses its local copy, and the limit applies to the archives that it writes."""

from __future__ import annotations

import gzip
import re
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import archives
from lab.log_files import Shipper
from lab.processes import wait_for

pytestmark = pytest.mark.usefixtures("fluent_bit_path")


def test_the_archives_have_each_line_once_and_can_be_limited(tmp_path: Path) -> None:
    log, local = tmp_path / "app.log", tmp_path / "local"
    spec = {"path": str(local), "max_bytes": 1000}
    inputs = [{"type": "files", "path": str(log)}]
    with Shipper(tmp_path, inputs, local_file=spec, dead_letter_max_bytes=1_000_000) as shipper:
        for _ in range(3):
            shipper.wait(shipper.write(log, 500), "primary")
        wait_for("the last line", lambda: shipper.written[-1] in shipper.lines(), 30)
        shipper.fluent_bit.stop()
    compressed = list(local.glob("all.log.*"))
    assert len(compressed) >= 2
    text = "".join(gzip.decompress(file.read_bytes()).decode() for file in compressed)
    assert sorted([*re.findall(r"line=\d{7}", text), *shipper.lines().elements()]) == shipper.written
    output = fluent_bit.build_sections(shipper.options)["outputs"][2]
    archives.prune({**output, "rotate_max_size": 1})
    assert list(local.iterdir()) == [shipper.local_file]
