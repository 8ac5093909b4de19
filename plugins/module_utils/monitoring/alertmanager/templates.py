# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The Go templates for the notifications of Alertmanager's receivers.

Labels and annotations are text, but Slack reads <...> as a mention or a link, and Opsgenie renders HTML. PagerDuty and
webhooks get plain text, and Alertmanager escapes the HTML of a mail itself.

Sources: Alertmanager's documentation, "Notification template reference"; Opsgenie's "Alerts and alert fields".
"""

from __future__ import annotations

_ESCAPE = 'reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;"'


def _escape(pipeline: str) -> str:
    return "{{ " + pipeline + " | " + _ESCAPE + " }}"


def _with_escaped_subject(name: str) -> str:
    """Return a call of a default template. The operator's own definition of that template still takes effect."""
    return (
        '{{ define "__subject" }}[{{ .Status | toUpper }}{{ with .Alerts.Firing }}:{{ len . }}{{ end }}] '
        + _escape('.GroupLabels.Values | join " "')
        + " {{ with .CommonLabels.Remove .GroupLabels.Names }}("
        + _escape('.Values | join " "')
        + '){{ end }}{{ end }}{{ template "'
        + name
        + '" . }}'
    )


def _map_severity(critical: str, warning: str, info: str, other: str) -> str:
    """Return a template for the highest severity of the firing alerts in a notification."""
    return (
        '{{ $all := "" }}{{ range .Alerts.Firing }}{{ $all = printf "%s<%s>" $all .Labels.severity }}{{ end }}'
        + ('{{ if match "<critical>" $all }}' + critical)
        + ('{{ else if match "^(<info>)+$" $all }}' + info)
        + ('{{ else if match "^(<info>|<warning>)+$" $all }}' + warning)
        + ("{{ else }}" + other + "{{ end }}")
    )


_SUMMARY = _escape("or .Annotations.summary .Annotations.description .Annotations.message")
_PAIR = " - " + _escape('printf "%s = %s" .Name .Value') + "\n"

SLACK = {
    "title": _with_escaped_subject("slack.default.title"),
    "fallback": _with_escaped_subject("slack.default.fallback"),
    "text": "{{ range .Alerts }}" + _SUMMARY + " " + _escape(".Annotations.runbook_url") + "\n{{ end }}",
    # With an empty list, Alertmanager enables *bold* and _italic_ in the text.
    "mrkdwn_in": ["pretext"],
}
PAGERDUTY = {"severity": _map_severity("critical", "warning", "info", other="error")}
OPSGENIE = {
    "priority": _map_severity("P1", "P3", "P5", other="P3"),
    "message": _with_escaped_subject("opsgenie.default.message"),
    "description": (
        ("{{ range .Alerts }}[{{ .Status | toUpper }}] " + _SUMMARY + "\n")
        + ("Labels:\n{{ range .Labels.SortedPairs }}" + _PAIR + "{{ end }}")
        + ("Annotations:\n{{ range .Annotations.SortedPairs }}" + _PAIR + "{{ end }}")
        + ("Source: " + _escape(".GeneratorURL") + "\n{{ end }}")
    ),
}
