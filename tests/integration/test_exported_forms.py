# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Record what a real server exports when it is sealed, restarted and stopped. The assessment plays these forms."""

from __future__ import annotations

import re
from contextlib import ExitStack

import pytest
import requests
from lab.processes import wait_for
from lab.scraped_vault import ScrapedVault

pytestmark = pytest.mark.both_products


def test_exported_forms(lab):
    with ExitStack() as stack, requests.Session() as session:
        vault = ScrapedVault(lab, stack, "exporting", "15s", nodes=1)
        (node,), (closed,) = vault.cluster.nodes, vault.closed_ports
        session.trust_env, session.verify = False, str(vault.cluster.ca_file)

        def scrape(port, token=vault.cluster.root_token):
            url = f"https://127.0.0.1:{port}/v1/sys/metrics?format=prometheus"
            return session.get(url, headers={"X-Vault-Token": token}, timeout=30)

        def read_gauges():
            response = scrape(node.port)
            assert response.status_code == 200
            text = re.sub("vault-cluster-[0-9a-f]{8}", "GENERATED", response.text)
            return set(re.findall(r'(?m)^vault_core_(unsealed|active)\{cluster="(.*)"\} (\d)', text))

        healthy = {("unsealed", "GENERATED", "1"), ("active", "GENERATED", "1")}
        wait_for("the gauges of a leader", lambda: read_gauges() == healthy)
        assert scrape(closed).status_code == 200
        assert "permission denied" in scrape(closed, token="").text

        vault.fail("seal")
        assert read_gauges() == {("unsealed", "GENERATED", "0"), ("active", "GENERATED", "0")}
        assert scrape(closed).status_code == 503
        wait_for("the end of the gauges", lambda: not read_gauges())

        node.stop()
        with pytest.raises(requests.ConnectionError):
            scrape(node.port)

        node.start()
        remembers_name = vault.cluster.server.product == "Vault"
        assert read_gauges() == {("unsealed", "GENERATED" if remembers_name else "", "0")}
        assert scrape(closed).status_code == 503
        wait_for("the end of the gauges", lambda: not read_gauges())

        node.stop()
        vault.cluster.configure(telemetry={"prometheus_retention_time": "24h", "disable_hostname": True})
        node.start()
        vault.unseal()
        wait_for("the gauges of a leader", lambda: read_gauges() >= healthy)
        left_over = read_gauges() - healthy
        assert bool(left_over) is not remembers_name
        vault.fail("seal")
        assert left_over < read_gauges()
