# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""`make pictures`: recreate the pictures in docs/images. It needs root, for the hosts of a cluster."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from itertools import chain
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.drill.history.report import render_html
from lab.alertmanager import Alertmanager
from lab.browser import Browser
from lab.debian import install_programs
from lab.drill_records import sample_records
from lab.lab import Lab
from lab.playbook import Playbook
from lab.processes import wait_for
from lab.prometheus import Prometheus
from lab.receiver import Receiver
from lab.sites import check
from lab.total_loss import RECOVER, World, start_world
from lab.watched import Watched, find_promtool, write_rules
from tools.checkout import ROOT

IMAGES, PAGES = ROOT / "docs" / "images", ROOT / "build" / "pictures"
LAST_ELEMENTS = {
    "assessment-page": "table",
    "monitoring-page": "ol[start] li",
    "hosts-page": "table:last-of-type",
    "recovery-page": "svg",
    "dr-drill-report": "svg",
}
"""The CSS selector of the element with which each picture ends."""
RULES = [
    {"alert": "InstanceDown", "expr": "up == 0", "for": "30s"},
    {"alert": "VaultSealed", "expr": "probe_http_status_code == 503", "for": "15m"},
]
"""A first set of alerts, with the usual gaps."""
INTRUSION = """
echo '*/10 * * * * root /var/tmp/.cache/update' > /etc/cron.d/update
systemctl start custodes-detection.service
"""

Pages = Iterator[tuple[str, str]]
"""The name of each picture, and its HTML."""


class WorldWithOutsideCa(World):
    """A cluster without its own PKI, whose findings would push the disasters out of the picture."""

    def _move_to_own_pki(self) -> None:
        """Keep the certificates of the outside CA."""


def assess_monitoring() -> Pages:
    """Yield the page of a real Prometheus and Alertmanager. `lab.watched` says which targets are simulated."""
    with Lab() as lab, ExitStack() as stack:
        watched = Watched(lab.directory, lab, stack)
        webhook = {"name": "webhook", "webhook_configs": [{"url": stack.enter_context(Receiver()).http}]}
        routing = {"route": {"receiver": "webhook", "group_by": ["..."]}, "receivers": [webhook]}
        alertmanager = Alertmanager(lab.directory, "", routing)
        prometheus = Prometheus(lab.directory)
        jobs = {name: watched.jobs[Watched.JOB_NAMES[name]] for name in ("vault", "vault-health", "fluent-bit")}
        jobs |= {"prometheus": [f"127.0.0.1:{prometheus.port}"], "alertmanager": [alertmanager.address]}
        rules = write_rules(lab.directory / "rules.yml", [{"name": "basic", "rules": RULES}])
        prometheus.configure(jobs, [rules], [alertmanager.address])
        for server in (alertmanager, prometheus):
            stack.callback(server.kill)
            server.start()
        wait_for("several scrapes of each target", lambda: prometheus.query("up offset 30s"), 120)
        variables = {"monitoring_prometheus": prometheus.url, "monitoring_rules_promtool": find_promtool()}
        playbook = Playbook(variables, lab.directory / "run", name="custodes.security_dr.assess_monitoring")
        check(playbook.run())
        yield "monitoring-page", (playbook.cwd / "monitoring-assessment.html").read_text()


def run(world: World, playbook: str, **variables: object) -> None:
    """Run a playbook in the operator's home directory. Raises LabError."""
    check(world.start("-i", "inventory", f"custodes.security_dr.{playbook}", cwd=world.home, **variables).finish())


def read_page(world: World, file: Path | str) -> str:
    """Return a page without the path of the operator's temporary home directory."""
    return (world.home / file).read_text().replace(f"{world.home}/", "")


def assess_hosts(world: World) -> Pages:
    """Yield the page of a clean host, a host with a finding, and a blind host."""
    _clean, intruded, blind = world.hosts
    run(world, "deploy_host_detection")
    world.run(intruded, INTRUSION)
    world.run(blind, "systemctl stop custodes-detection.timer")
    run(world, "assess_hosts")
    yield "hosts-page", read_page(world, "host-assessment.html")


def protect_and_recover() -> Pages:
    """Yield the pages of a cluster with real agents. The demo has none, so its recovery ends without backups."""
    with start_world("openbao", 3, kind=WorldWithOutsideCa) as world:
        yield from assess_hosts(world)
        run(world, "protect_vault", vault_key_shares=world.shares, **world.protection)
        yield "assessment-page", read_page(world, "vault-assessment.html")
        world.lose()
        world.blank(3)
        for host in world.hosts:
            world.issue(host)
        stem = world.lab.authority.directory / "{{ inventory_hostname }}"
        files = {"vault_server_tls_cert": f"{stem}.pem", "vault_server_tls_key": f"{stem}.key"}
        recovery = check(world.start(*RECOVER, **files, **world.takeover).finish())
        page = read_page(world, recovery.record_file.with_suffix(".html"))
        yield "recovery-page", page.replace(recovery.record["operator"], "operator@controller")


def draw() -> None:
    """Write the picture of each page in PAGES. To change only a crop, call this function without new runs."""
    with Browser() as browser:
        for name, last in LAST_ELEMENTS.items():
            browser.open(PAGES / f"{name}.html")
            # Chromium may leave a scrolling box empty if the box is outside of the window.
            browser.call(
                "Emulation.setDeviceMetricsOverride", width=1000, height=2000, deviceScaleFactor=1, mobile=False
            )
            height = browser.value(f"document.querySelector('{last}').getBoundingClientRect().bottom + 4")
            (IMAGES / f"{name}.png").write_bytes(browser.screenshot(int(height)))


def main() -> None:
    """Write all pictures. Raises LabError if a program is missing."""
    install_programs({"dot": "graphviz fonts-liberation"}, "The pictures")
    subprocess.run(["dot", "-Tpng", "-oarchitecture.png", "architecture.dot"], cwd=IMAGES, check=True)
    PAGES.mkdir(parents=True, exist_ok=True)
    (PAGES / "dr-drill-report.html").write_text(render_html(sample_records(8), [], "2026-12-01"))
    for name, html in chain(assess_monitoring(), protect_and_recover()):
        (PAGES / f"{name}.html").write_text(html)
    draw()
    print(f"pictures: wrote {IMAGES.relative_to(ROOT)}")


if __name__ == "__main__":
    main()
