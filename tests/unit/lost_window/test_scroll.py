# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The scroll through a simulated search server, whose second page fails."""

from __future__ import annotations

from queue import Queue

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.lost_window import sources

[SOURCE] = sources.build_sources([{"name": "search", "type": "opensearch", "url": "http://127.0.0.1:1"}])


@pytest.fixture
def calls(monkeypatch):
    seen = Queue()

    def call_api(_backend, method, path, _body):
        seen.put(call := "clear" if method == "DELETE" else "next" if path == "/_search/scroll" else "first")
        if call == "next":
            raise LogsError("no second page")
        return {"_scroll_id": "a", "hits": {"hits": [{"_source": {"n": 1}}, {"_source": {"n": 2}}]}}

    monkeypatch.setattr(sources, "call_api", call_api)
    return seen


def test_the_next_page_is_requested_early_and_its_failure_loses_no_line(calls):
    problems = []
    records = SOURCE.read(0, 1, problems.append)
    assert next(records) == {"n": 1}
    assert [calls.get(timeout=10), calls.get(timeout=10)] == ["first", "next"]
    assert list(records) == [{"n": 2}]
    assert (problems, list(calls.queue)) == (["no second page"], ["clear"])


def test_a_search_that_ends_at_its_first_result_requests_one_page(calls):
    records = SOURCE.read(0, 1, pytest.fail, ["ab"])
    next(records)
    records.close()
    assert list(calls.queue) == ["first", "clear"]
