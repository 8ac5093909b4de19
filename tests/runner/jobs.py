# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Assign each test file to a job of the collection, for `make test-all JOB=NAME`."""

from __future__ import annotations

import re

_PATTERNS = {
    "drill": r"drill",
    "logs": r"/logs/|test_(log_|search_servers)",
    "detection": r"/(fleet|month)/|detection",
    "pki": r"/pki/|test_(ca_|pki_|chain_matrix|node_certificates|root_users|step_ca|tls_endpoints|trust_store)",
    "monitoring": r"monitoring|alert|test_(rules|awaited_|dashboard_|forecast|predicted_|prometheus_|receivers)"
    r"|test_(seeded_pages|vault_canary|watchdog)",
    "common": r"/(docsite|matrix)/|test_(door|lab|merged_defaults|misspelled_|module_payloads|piped_options)"
    r"|test_(playbook_limits|release\.|remarks|role_secrets|runbook_commands|secret_prompt|upgraded_roles)",
    "vault": r"",
}
"""The first pattern that occurs in the path decides, so `vault` gets the rest. `common` serves all jobs."""

JOBS = tuple(sorted(_PATTERNS))


def find_job(test: str) -> str:
    """Return the job of a test file, or of a node ID, such as ``tests/pki/test_acme.py``."""
    file = test.partition("::")[0]
    return next(job for job, pattern in _PATTERNS.items() if re.search(pattern, file))
