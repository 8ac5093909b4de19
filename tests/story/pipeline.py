# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The team's pipeline runs protect_vault after each deployment, in a workspace that has no kit."""

import shutil
import tempfile

from lab.handmade import CONFIG
from lab.pki import Authority
from story.clock import DAYS

MARK = "default_max_request_duration"


def run_pipeline(year):
    workspace = tempfile.mkdtemp(prefix="pipeline-", dir=year.estate.lab.directory)
    year.operator.protect(f"-e vault_kit_directory={workspace}/vault-kit")
    shutil.rmtree(workspace)


def deployment(year):
    """The change is a setting in the servers' configuration, which no copy of the kit has."""
    year.last_deployment = f'{MARK} = "{90 + year.estate.clock.day}s"'
    for host in year.estate.hosts:
        year.estate.run(host, f"""sed -i '/^{MARK}/d' {CONFIG}; echo "$1" >> {CONFIG}""", year.last_deployment)
    run_pipeline(year)


def new_ca(year):
    """Everything first trusts both CAs. The new one then signs the nodes' certificates, also in a recovery."""
    estate = year.estate
    authority = Authority(estate.lab.directory / "next-pki", "next CA", days=3650, days_behind=DAYS)
    estate.ca_file.write_text(estate.ca_file.read_text() + authority.ca_file.read_text())
    shutil.copy(estate.ca_file, estate.environment["VAULT_CACERT"])
    year.judge.client.trust(str(authority.ca_file))
    for host in estate.hosts:
        estate.renew_certificate(host)
    estate.lab.authority = authority
    estate.write_project()
    year.operator.deploy_scanner()
    year.operator.deploy_monitoring()
    run_pipeline(year)
    for host in estate.hosts:
        estate.renew_certificate(host)
    run_pipeline(year)


FEW = (deployment,)
ALL = (new_ca, *[deployment] * 8)
"""These are ten runs of the pipeline."""
