# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The tests of test_search_servers.py with a real Elasticsearch. The lab's Elasticsearch has no data streams."""

from __future__ import annotations

from collections.abc import Iterator

import pytest
from integration.run_ansible import Ansible, task
from integration.test_search_servers import (  # noqa: F401
    test_a_line_that_is_not_indexed_is_found_by_its_time,
    test_a_search_that_cannot_be_complete_is_reported,
    test_an_existing_index_is_reported_and_not_changed,
    test_other_templates_are_respected,
    test_retention_without_ism_or_ilm_changes_nothing,
    test_the_line_is_found_with_any_mapping,
    test_the_slow_log_is_not_the_line,
    test_the_template_accepts_what_the_default_mapping_rejects,
)
from lab.search import SearchServer


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SearchServer]:
    # The server checks credentials, but a request without credentials may do anything.
    security = ("xpack.security.enabled=true", "xpack.security.authc.anonymous.roles=superuser")
    node = SearchServer(tmp_path_factory.mktemp("elasticsearch"), "elasticsearch", settings=security)
    node.start()
    yield node
    node.kill()


def test_a_wrong_password_is_reported(server: SearchServer, ansible: Ansible) -> None:
    (result,) = ansible.run(
        [
            task(
                "_call",
                on_host="logs.backends.tasks.ensure_index",
                url=server.url,
                user="admin",
                password="the-wrong-one",
            )
        ]
    )
    assert result["msg"].endswith("returned HTTP 401. Check its credentials. Nothing was changed.")
