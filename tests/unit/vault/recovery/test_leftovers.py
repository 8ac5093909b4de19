# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A successful recovery removes its downloads and the keys of its temporary clusters, and nothing else."""

from unittest import mock

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.common import end_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.report.record import CANARY_STEP
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore import data_steps
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.recovery.restore.observation import (
    archive_keys,
)


@pytest.fixture
def attempts(start, tmp_path, monkeypatch):
    """Return a function that starts a run in a directory with a download, our earlier keys and the operator's keys."""
    monkeypatch.setattr(data_steps.operator, "initialize", lambda *_arguments: {"root_token": "temporary"})

    def prepare(**options):
        context = start(**options)
        (tmp_path / "init.json").write_text('{"root_token": "real"}')
        for _attempt in range(2):
            archive_keys(tmp_path / "init.json")
            data_steps._create_cluster(context, mock.Mock(), 1)
        (tmp_path / "downloads").mkdir()
        (tmp_path / "downloads/prod.snap").touch()
        context.record(CANARY_STEP, {})
        return context

    return prepare


def list_leftovers(directory):
    return sorted(path.name for pattern in ("init*", "downloads/*") for path in directory.glob(pattern))


@pytest.mark.parametrize("end", [end_steps.finish, end_steps.discard])
def test_a_success_leaves_only_the_keys_of_the_operator(attempts, tmp_path, end):
    end(attempts())
    assert list_leftovers(tmp_path) == ["init.1.json"]
    assert "real" in (tmp_path / "init.1.json").read_text()


def test_a_snapshot_that_the_operator_has_named_stays(attempts, tmp_path):
    end_steps.finish(attempts(snapshot=str(tmp_path / "downloads/prod.snap")))
    assert list_leftovers(tmp_path) == ["init.1.json", "prod.snap"]


def test_a_failure_leaves_everything(attempts, tmp_path):
    end_steps.end_run(attempts(), "failed", "problem", "step")
    assert list_leftovers(tmp_path) == ["init.1.json", "init.2.json", "init.json", "prod.snap"]
