# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""List the forms in which Prometheus sees a sealed node.

tests/integration/test_exported_forms.py checks these facts on Vault and OpenBao:

- A listener that needs a token for its metrics answers 503. Any other listener ignores the token, and answers 200.
- A sealed node sets vault_core_unsealed to 0 only once. The series ends after prometheus_retention_time.
- After a start, the node has no other gauge of its cluster. OpenBao then knows the cluster's name only from
  cluster_name. Vault 1.21 also remembers a generated name.
- A node that learns the name later keeps its series without the name, and never changes their values again.
"""

from __future__ import annotations

import math
import re
from collections.abc import Sequence
from typing import Optional
from urllib.parse import urlsplit

from ....base.errors import AlertingError
from ...prometheus.api import Http
from ...prometheus.matchers import Labels, Matcher, format_selector, require
from ..nodes import Estate, Node, View
from ..outcomes import NOBODY, Outcome
from .effects import change, end, freeze, set_to, stop
from .forms import Condition, Failure, Form, add_removal, needs_health, select_job
from .series import Effect, identify, query_bounded

UNSEALED = "vault_(.+_)?core_unsealed"
_ACTIVE = "vault_(.+_)?core_active"
_OF_THE_CLUSTER = "vault_(.+_)?(core_active|autopilot_.*|expire_.*|raft_.*)"
_TIMERS = Matcher("__name__", "=~", "vault_(barrier|core|policy|token)_.*_sum")
_GENERATED_NAME = re.compile("(vault|openbao)-cluster-[0-9a-f]{8}")
_LOGIN = re.compile(r"(?m)^  (authorization|bearer_token|http_headers|proxy_url)")
_SHORT_RETENTION = 30
"""Seconds, as in HashiCorp's examples. The default is a day."""
_RETENTIONS = (3600, 1200, 600, 300, 180, 120, 60)

_NEEDS_TOKEN = Condition("listener", "the listener needs the scrape's token, which could not be tested from here")
_IGNORES_TOKEN = Condition("listener", "the listener has unauthenticated_metrics_access, so that the metric up stays 1")
_WHILE_RUNNING = Condition("start", "the running node is sealed")
_AFTER_START = Condition("start", "the node restarts and stays sealed, so that it exports other series")
_WITHOUT_NAME = Condition("start", "the node restarts and stays sealed, so that its gauge lacks the label cluster")
_LONG = Condition("retention", "prometheus_retention_time is long, so that the node's series stay")


def describe_seal(estate: Estate, node: Node, now: float) -> Failure:
    """Return the seal of a node. Raises AlertingError."""
    failure = Failure(node.name, rule=f"probe_http_status_code{select_job(node.views[0])} == 503")
    for view in node.views:
        if view.is_probe and "/v1/sys/health" in view.target.probed_url:
            _add_probe(failure, view)
    if scrapes := [view for view in node.views if not view.is_probe]:
        job = select_job(scrapes[0])
        # Without disable_hostname, the gauge has another name on each node.
        failure.has_our_rule = bool(scrapes[0].monitor.api.query(f"vault_core_unsealed{job}"))
        failure.rule = _build_rule(scrapes[0])
        failure.forms = _list_forms(estate, scrapes, now)
    failure.forms = add_removal(failure.forms, list(filter(needs_health, node.views)))
    return failure


def _build_rule(view: View) -> str:
    """Return an expression that notices all forms. A series with the cluster's name overrules one without it."""
    gauge = Matcher("__name__", "=~", UNSEALED)
    named = format_selector([gauge, Matcher(view.get_exported_label("cluster"), "!=", "")])
    present = f"{named} or on (job, instance) {format_selector([gauge])}"
    return f"up{select_job(view)} unless on (job, instance) ({present}) == 1"


def _add_probe(failure: Failure, view: View) -> None:
    chosen = re.search(r"sealedcode=(\d{3})", view.target.probed_url)
    status = int(chosen[1]) if chosen else 503
    failure.effects += change(view, {"probe_http_status_code": set_to(status)})
    if status < 300:
        fix = "Remove sealedcode from the probed URL, and run deploy_monitoring."
        failure.unseen = Outcome(
            NOBODY, f"no rule fires, and the probe gets the status {status} from a sealed node", fix
        )
        return
    refusal = change(view, {"probe_success": set_to(0)})
    accepts_more = view.monitor.api.query(f"probe_success{select_job(view)} == 1 and probe_http_status_code >= 300")
    if view.get_parameter("module") in ("", "http_2xx") and not accepts_more:
        failure.effects += refusal
    else:
        failure.add_hope(refusal, f"the module of the probe rejects the status {status}")


def _list_forms(estate: Estate, scrapes: Sequence[View], now: float) -> list[Form]:
    refused = Form(stop(scrapes), [_NEEDS_TOKEN])
    needs_token = _ask_listener(estate, scrapes[0]) if all(map(_may_send_token, scrapes)) else False
    if needs_token:
        return [refused]
    retention = _find_least_retention(scrapes[0], now)
    short = Condition("retention", f"vault_core_unsealed vanishes after a prometheus_retention_time of {retention} s")
    moments = [(_WHILE_RUNNING, _seal_running), (_AFTER_START, _start_sealed)]
    if any(map(_has_generated_name, scrapes)):
        moments.append((_WITHOUT_NAME, _start_without_name))
    forms = []
    for moment, seal in moments:
        for length, seconds in ((_LONG, math.inf), (short, retention)):
            effects = [effect._replace(lasts=seconds) for view in scrapes for effect in seal(view)]
            forms.append(Form(effects, [_IGNORES_TOKEN, moment, length]))
    return [*forms, refused] if needs_token is None else forms


def _seal_running(view: View) -> list[Effect]:
    effects = change(view, {UNSEALED: set_to(0), _ACTIVE: set_to(0), _OF_THE_CLUSTER: freeze})
    gauge, label = effects[0].selector, view.get_exported_label("cluster")
    if view.monitor.api.query(format_selector([*gauge, Matcher(label, "!=", "")])):
        left_over = effects[0]._replace(selector=(*gauge, Matcher(label, "=", "")), after=freeze)
        return [left_over, *effects]
    return effects


def _start_sealed(view: View) -> list[Effect]:
    return change(view, {UNSEALED: set_to(0), _OF_THE_CLUSTER: end})


def _has_generated_name(view: View) -> bool:
    unsealed, _others = _start_sealed(view)
    name = Matcher(view.get_exported_label("cluster"), "=~", _GENERATED_NAME.pattern)
    return bool(view.monitor.api.query(format_selector([*unsealed.selector, name])))


def _start_without_name(view: View) -> list[Effect]:
    def forget_name(labels: Labels) -> Labels:
        label = view.get_exported_label("cluster")
        is_generated = _GENERATED_NAME.fullmatch(labels.get(label, ""))
        return {name: value for name, value in labels.items() if name != label} if is_generated else labels

    unsealed, others = _start_sealed(view)
    return [unsealed._replace(relabel=forget_name), others]


def _may_send_token(view: View) -> bool:
    # The configuration does not show the jobs of scrape_config_files.
    job = view.monitor.pools.get(view.target.pool)
    return job is None or bool(_LOGIN.search(job))


def _ask_listener(estate: Estate, view: View) -> Optional[bool]:
    """Return whether the listener refuses a scrape without a token, or None if it does not answer from here."""
    if estate.stack.pods or view.target.discovery == "kubernetes":
        return None
    url = urlsplit(view.monitor.resolve(view.target.url))
    try:
        http = Http(f"{url.scheme}://{url.netloc}", timeout=2, server_name="Vault", context=estate.stack.context)
        status, body = http("GET", f"{url.path}?format=prometheus")
    except AlertingError:
        return None
    if "core_unsealed" in body:
        return False
    # Only for an authenticated path does a standby redirect to its leader.
    return True if status == 307 or "permission denied" in body else None


def _find_least_retention(view: View, now: float) -> int:
    """Return seconds for which the node has kept exporting a timer without a new measurement, or else the usual 30."""
    selector = format_selector([_TIMERS, *require({"job": view.target.job, "instance": view.target.instance})])

    def read(moment: float) -> set[object]:
        # A whole number can return after an expiry. A sum of measured times does not.
        samples = query_bounded(view.monitor, f"{selector} > 0", moment)
        return {(identify(labels), value) for labels, value in samples if not value.is_integer()}

    present = read(now)
    proven = (seconds for seconds in _RETENTIONS if present & read(now - seconds - view.target.interval))
    return next(proven, _SHORT_RETENTION)
