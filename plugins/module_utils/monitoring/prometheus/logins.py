# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read where a Prometheus sends a login, from the configuration that its API shows."""

from __future__ import annotations

import re

from ..alertmanager.routing import select_sections
from ..login.files import USERNAME


def get_alerting(config: str) -> str:
    """Return the text of the section alerting."""
    return select_sections(config, "alerting")


def split_pools(config: str) -> dict[str, str]:
    """Return the text of each scrape job. The jobs of scrape_config_files are missing."""
    jobs = select_sections(config, "scrape_configs").split("\n- job_name: ")[1:]
    return {job.partition("\n")[0].strip("'\""): job for job in jobs}


def has_login(section: str) -> bool:
    """Return whether a section has any kind of credentials."""
    return bool(re.search(r"(?m)^[ -]+(basic_auth|authorization|oauth2|sigv4|http_headers|cert_file):", section))


def has_generated_login(section: str) -> bool:
    """Return whether the servers of a section get the login of the roles, so that they already know its password."""
    return bool(re.search(rf"(?m)^ +username: {USERNAME}$", section))
