# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tasks of prove_log_pipeline that write their result to a file on a host."""

import gzip

from ansible_collections.custodes.security_dr.plugins.module_utils.logs.proof import host
from unit.logs.account.simulated import PERIOD, Host, make_lines
from unit.modules.runner import Runner


def test_the_export_has_the_lines_of_the_period(tmp_path, capsys, monkeypatch):
    simulated = Host(tmp_path)
    simulated.write(make_lines(3))
    monkeypatch.setattr(host, "find_installed", lambda _service: simulated.installed)
    monkeypatch.setattr(host.time, "time_ns", lambda: PERIOD[1])
    result_file = tmp_path / "lines.gz"
    result_file.touch()
    result = Runner(capsys, "logs.proof.host.export")(period=list(PERIOD[:2]), result_file=str(result_file))
    assert result["answer"]
    assert len(gzip.decompress(result_file.read_bytes()).splitlines()) == 3


def test_a_search_masks_only_the_login(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(host, "search_backend", lambda backend, request, _file: {**request, "echo": backend.token})
    result_file = tmp_path / "keys"
    result_file.touch()
    backend = {"name": "primary", "type": "loki", "url": "http://127.0.0.1:1", "token": "s3cret-token", "user": None}
    search = Runner(capsys, "logs.proof.host.search", backend=backend, result_file=str(result_file))
    answer = search(request={"host_label": "web-server-1"})["answer"]
    assert answer["host_label"] == "web-server-1"
    assert "s3cret" not in search.output
