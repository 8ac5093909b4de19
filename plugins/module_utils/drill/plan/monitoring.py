# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive the parts alerting and monitoring from the Prometheus servers, their Alertmanagers and the routes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from urllib.parse import urlsplit

from ...monitoring.assessment.outcomes import NO_RULE, UNWATCHED
from ...monitoring.assessment.unrouted import URGENT
from ...net.addresses import format_host_port, split_host_port
from .hosts import Host, Json, Survey
from .proposal import NFT, CaFiles, Proposal, describe_fault

RECEIVER = ("dr_drill_receiver", '{type: pagerduty, token: "{{ vaulted_pagerduty_key }}"}')

_LOOPBACK = ("localhost", "127.0.0.1", "0.0.0.0", "::1")  # noqa: S104 - nothing listens here
_CRITICAL = {"severity": "critical"}


def list_alertmanagers(survey: Survey) -> list[str]:
    """Return the addresses at which the controller and the other hosts reach the Alertmanagers."""
    return list(dict.fromkeys(_make_public(url, survey) for url in survey.forecast.get("alertmanagers", ())))


def list_senders(survey: Survey) -> dict[str, str]:
    """Return each Prometheus server with the reason why its alerts reach no Alertmanager, or ""."""
    return {_make_public(one["url"], survey): one["problem"] for one in survey.forecast.get("monitors", ())}


def list_rows(survey: Survey) -> list[Json]:
    """Return the worst case of each row of the assessment, for the systems that Prometheus knows."""
    rows = [row for row in survey.forecast.get("rows", ()) if row["is_found"]]
    if len(survey.forecast.get("alertmanagers", ())) < 2:
        # The assessment cannot see the watchdog, which reports the loss of a single Alertmanager.
        rows = [row for row in rows if row["id"] != "alertmanager_down"]
    has_peers = len(survey.forecast.get("monitors", ())) > 1
    listed = []
    for row in rows:
        cases = [{**case, "id": row["id"], "title": row["title"]} for case in row["cases"]]
        if row["id"] == "prometheus_down":
            listed.append({**cases[0], "parts": ["monitoring"]})
            # If a server's alert about its peer is lost, its other alerts may be lost too. The lack of such an alert
            # says nothing about them, and the watchdog may watch both servers.
            cases = [case for case in cases if has_peers and case["reason"] not in (UNWATCHED, NO_RULE)]
        listed += [{**worst, "parts": ["alerting"]} for worst in cases[:1]]
    return listed


def describe_stop_condition(survey: Survey, ca_files: CaFiles) -> Json:
    """Return the values that all parts share."""
    forecast, urls = survey.forecast, list_alertmanagers(survey)
    if not urls:
        return {}
    options = {"url_username": forecast["username"]} if forecast["username"] else {}
    if forecast["ca_pem"]:
        options["ca_cert"] = ca_files.add(forecast["ca_pem"])
    values: Json = {"alertmanagers": urls, **({"alertmanager_options": options} if options else {})}
    abort_labels = _choose_abort_labels(forecast)
    return values if abort_labels == _CRITICAL else {**values, "abort_labels": abort_labels}


def _choose_abort_labels(forecast: Json) -> Json:
    """Return the labels that make an alert a page. If no rule has such labels, every alert must abort the drill."""
    paging = forecast["paging_labels"] or _CRITICAL
    urgent = {name: value for name, value in paging.items() if name == "severity" or URGENT.search(f"{name}={value}")}
    return urgent if any(urgent.items() <= labels.items() for labels in forecast["rule_labels"]) else {}


def list_real_labels(survey: Survey) -> list[Json]:
    """Return the labels of which a test alert must have a subset, so that it takes the route of a real alert."""
    rule_labels = survey.forecast.get("rule_labels")
    return [survey.forecast["paging_labels"], *rule_labels] if rule_labels else []


def propose_alerting(survey: Survey) -> Proposal:
    """Return the part that sends a test alert through each Alertmanager."""
    if lack := _find_missing_monitoring(survey):
        return lack
    urls = list_alertmanagers(survey)
    defects = {url: problem for url, problem in list_senders(survey).items() if problem}
    if not urls:
        return Proposal(lacks="an Alertmanager in the configuration of Prometheus", defects=defects)
    proposal = Proposal(found=urls, defects=defects, to_type=RECEIVER)
    # Without a route that notifies, the part runs too, because its failure is the finding.
    proposal.values = {"labels": survey.forecast["paging_labels"] or _CRITICAL}
    proposal.covers = f"{len(urls)} of {len(urls)} Alertmanagers"
    proposal.notes = [f"Each of {', '.join(urls)} sends the alert DR_DRILL_TEST, which pages the on-call engineer."]
    return proposal


def propose_monitoring(survey: Survey, uses: Mapping[str, Sequence[str]]) -> Proposal:
    """Return the part in which one Prometheus server loses sight of another."""
    if lack := _find_missing_monitoring(survey):
        return lack
    proposal = Proposal(found=list(list_senders(survey)), to_type=RECEIVER)
    watches = [(watch, _find_watcher(watch, survey)) for watch in survey.forecast["watches"]]
    usable = [(watch, host) for watch, host in watches if host and host.has_nft]
    if len(proposal.found) < 2:
        proposal.lacks = "a second Prometheus server that scrapes the first"
    elif survey.forecast["gap"]:
        proposal.lacks = f"a prediction of its alerts: {survey.forecast['gap'].rstrip('.')}"
    elif not watches:
        proposal.lacks = "an alert that reaches a receiver if a Prometheus server is down (see assess_monitoring)"
    elif not usable:
        proposal.lacks = NFT if any(host for _watch, host in watches) else "the hosts of Prometheus in the inventory"
    else:
        watch, host = usable[0]
        fault = {"host": host.name, "unreachable": [watch["address"]], "expected_alerts": watch["expected_alerts"]}
        proposal.values = {"labels": {"alertname": watch["alert"]}, "fault": fault}
        proposal.covers = f"1 of {len(proposal.found)} Prometheus servers"
        proposal.notes = [*describe_fault([watch["address"]], [host], uses), f"The alert {watch['alert']} pages."]
    return proposal


def _find_missing_monitoring(survey: Survey) -> Proposal | None:
    """Return the proposal for both parts if no Prometheus was read."""
    if survey.forecast_problem:
        return Proposal(lacks=f"a Prometheus server that answers: {survey.forecast_problem.rstrip('.')}")
    if survey.forecast:
        return None
    servers = ("prometheus.", "prometheus-alertmanager", "alertmanager", "vmalert")
    if names := [host.name for host in survey.hosts if host.runs_any(*servers)]:
        return Proposal(lacks=f"the inventory group prometheus, probably with {', '.join(names)}")
    return Proposal()


def _find_watcher(watch: Json, survey: Survey) -> Host | None:
    name = urlsplit(watch["watcher"]).hostname or ""
    return survey.find_host(survey.forecast_host if name in _LOOPBACK else name, survey.hosts)


def _make_public(url: str, survey: Survey) -> str:
    """Replace the loopback address, by which the host of the forecast knows its own servers."""
    name, port = split_host_port(url)
    host = next((host for host in survey.hosts if host.name == survey.forecast_host), None)
    if name not in _LOOPBACK or host is None:
        return url
    return urlsplit(url)._replace(netloc=format_host_port(host.address, port)).geturl()
