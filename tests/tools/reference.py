# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate the tables of the documentation, the copies of the defaults, and the files that derive from the alerts.

python -m tools.reference           # write them
python -m tools.reference --check   # list outdated files, and fail if there are any
"""

from __future__ import annotations

import re
import statistics
import sys
from pathlib import Path

import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.rules import RULES
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import privileges
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.locations import (
    TEMPORARY_DIRECTORIES,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.places import PLACES
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risk_kinds import BY_JOB, Rule
from lab.attacks import ATTACKS, Attack
from lab.situations import SITUATIONS
from tools import declared_alerts, defaults, field_tables, metric_tables
from tools.checkout import ROOT, find_plugins
from tools.stored_formats import stored_formats
from tools.variable_tables import playbook_variables, synonyms

LIST = ROOT / "docs" / "reference" / "contents.md"
DETECTION = ROOT / "docs" / "reference" / "host-detection-rules.md"
COVERAGE = ROOT / "docs" / "reference" / "host-detection-coverage.md"
ALERTS = ROOT / "docs" / "reference" / "alerts.md"
METRICS = ROOT / "docs" / "reference" / "metrics.md"
RISKS = ROOT / "docs" / "reference" / "risks.md"
VARIABLES = [ROOT / "docs" / "reference" / name for name in ("variables.md", "playbook-variables.md")]
FORMATS = [
    ROOT / "docs" / "development" / "stored-formats.md",
    *(ROOT / "docs" / "reference" / name for name in ("recovery-record.md", "passed-over.md", "snapshot-manifest.md")),
]
RUNBOOKS = ROOT / "docs" / "runbooks" / "README.md"
INTERNAL = "(Internal)"
GENERATED = re.compile(r"(<!-- generated: (\w+) -->\n).*?(<!-- end -->)", re.DOTALL)


def roles() -> str:
    """Return a link to the page of each role, with the internal roles apart."""
    for_users, internal = [], []
    for file in sorted(ROOT.glob("roles/*/meta/argument_specs.yml")):
        name, main = file.parts[-3], yaml.safe_load(file.read_text())["argument_specs"]["main"]
        links = internal if main["short_description"].startswith(INTERNAL) else for_users
        links.append(f"[`{name}`](../../roles/{name}/README.md)")
    return (
        f"For your own plays: {', '.join(for_users)}.\n\n"
        f"Internal, because only their playbooks can run them: {', '.join(internal)}.\n"
    )


def filters() -> str:
    """Return the names of the filters for users."""
    sources = {name: file.read_text() for name, file in find_plugins("filter").items()}
    names = [f"`{name}`" for name, source in sources.items() if f"short_description: {INTERNAL}" not in source]
    return f"For your own templates: {', '.join(names)}.\n"


def rules() -> str:
    """Return the table of host detection rules."""
    rows = ["| rule | severity | technique | detects | known false positives |", "| --- | --- | --- | --- | --- |"]
    rows += [
        f"| `{name}` | {rule.severity} | {rule.technique} | {rule.detects} | {rule.false_positives} |"
        for name, rule in RULES.items()
    ]
    return "\n".join(rows) + "\n"


def places() -> str:
    """Return the table of the locations that host detection scans."""
    locations = {f"`{rule}`": text.split() for rule, text in PLACES.items()}
    locations["`persistence.setuid`, with direct subdirectories"] = list(privileges.SETUID_DIRECTORIES)
    locations[f"`persistence.setuid`, the first {privileges.MAX_DATA_ENTRIES:,} entries"] = list(
        privileges.DATA_DIRECTORIES
    )
    locations["`process.temporary_executable`"] = list(TEMPORARY_DIRECTORIES)
    rows = ["| rule | locations |", "| --- | --- |"]
    rows += [f"| {rule} | {' '.join(f'`{path}`' for path in paths)} |" for rule, paths in locations.items()]
    return "\n".join(rows) + "\n"


def _count_reported(variants: list[Attack]) -> str:
    """Return how many of the variants are reported, and how many of those need the daily sweep."""
    reported = [attack for attack in variants if attack.rule]
    count = f"{len(reported)} of {len(variants)}"
    after_sweep = sum(attack.scan == "sweep" for attack in reported)
    if after_sweep:
        count += f" ({after_sweep} after the daily sweep)"
    return count


def coverage() -> str:
    """Return a table of the techniques with a missed or a late variant, and a list of the others."""
    rows = ["| technique | variants reported | not detected, and why |", "| --- | --- | --- |"]
    complete = []
    for technique in dict.fromkeys(attack.technique for attack in ATTACKS):
        variants = [attack for attack in ATTACKS if attack.technique == technique]
        missed = [f"**{attack.variant}.** {attack.out_of_scope}" for attack in variants if not attack.rule]
        needs_sweep = any(attack.scan == "sweep" for attack in variants)
        if missed or needs_sweep:
            rows.append(f"| {technique} | {_count_reported(variants)} | {' '.join(missed)} |")
        else:
            complete.append(technique)
    reported = sum(bool(attack.rule) for attack in ATTACKS)
    parts = [
        f"Of {len(ATTACKS)} variants, {reported} are reported, and {len(ATTACKS) - reported} are out of scope.",
        "\n".join(rows),
        f"The scan reports every tested variant of these techniques: {', '.join(complete)}.",
    ]
    return "\n\n".join(parts) + "\n"


def alerts() -> str:
    """Return the table of the rules."""
    rows = ["| alert | severity | `for` | threshold |", "| --- | --- | --- | --- |"]
    for rule in declared_alerts.DECLARED:
        link = f"[`{rule['alert']}`](../runbooks/alerts/{rule['runbook']}.md)"
        threshold = "`{default}`: {meaning}".format(**rule["threshold"]) if "threshold" in rule else ""
        rows.append(f"| {link} | {rule['labels']['severity']} | {rule.get('for', '')} | {threshold} |")
    return "\n".join(rows) + "\n"


def budgets() -> str:
    """Return the usual time budget of an alert, and a table of the alerts with another one."""
    usual = statistics.mode(case.budget for case in SITUATIONS)
    rows = ["| alert | tested situation | budget |", "| --- | --- | --- |"]
    rows += [f"| `{case.alert}` | {case.fault} | {case.budget} s |" for case in SITUATIONS if case.budget != usual]
    return f"The budget is {usual} s, except for these alerts:\n\n" + "\n".join(rows) + "\n"


def runbooks() -> str:
    """Return the list of the alert runbooks."""
    return "".join(f"- [{alert}](alerts/{page}.md)\n" for alert, page in declared_alerts.RUNBOOK_OF.items())


def risks() -> str:
    """Return the catalog of risks, with a table for each job."""
    parts = []
    for job, kinds in BY_JOB.items():
        rows = ["| risk | harm | remedy | also accepted by |", "| --- | --- | --- | --- |"]
        for kind in kinds:
            name = f"{kind.name}:{kind.subject}" if kind.subject else kind.name
            other = {Rule.STANDING: f"`{kind.name}`", Rule.REFUSED: "**refused**"}.get(kind.rule, "")
            if kind.variable:
                other = f"`{kind.variable}={kind.subject or 'true'}`"
            if kind.switch:
                other = f"`{kind.switch}=true`"
            remedy = re.sub(r"\b[a-z]+_[\w/]+", r"`\g<0>`", kind.remedy)
            rows.append(f"| `{name}` | {kind.harm} | {remedy} | {other} |")
        parts.append(f"## {job}\n\n" + "\n".join(rows) + "\n")
    return "\n".join(parts)


def regenerate(path: Path) -> str:
    """Return the text of a file with updated generated parts."""
    tables = [
        roles,
        filters,
        rules,
        places,
        coverage,
        alerts,
        budgets,
        runbooks,
        risks,
        playbook_variables,
        synonyms,
    ]
    tables += [stored_formats, *field_tables.TABLES, *metric_tables.TABLES.values()]
    generators = {table.__name__: table for table in tables}
    return GENERATED.sub(lambda part: f"{part[1]}\n{generators[part[2]]()}\n{part[3]}", path.read_text())


def main(arguments: list[str]) -> int:
    """Write the files, or check them. Returns the exit code."""
    # The tables read some of the copies, so those come first.
    has_outdated_defaults = _update(defaults.generate(), arguments)
    files = [LIST, DETECTION, COVERAGE, ALERTS, METRICS, RISKS, RUNBOOKS, *VARIABLES, *FORMATS]
    texts = {path: regenerate(path) for path in files} | declared_alerts.generate()
    has_outdated_tables = _update(texts, arguments)
    return int(arguments == ["--check"] and (has_outdated_defaults or has_outdated_tables))


def _update(texts: dict[Path, str], arguments: list[str]) -> bool:
    """Write or name the outdated files, and return whether there are any."""
    outdated = [path for path, text in texts.items() if path.read_text() != text]
    for path in outdated:
        if arguments == ["--check"]:
            print(f"{path.relative_to(ROOT)} is out of date: run `make format` and commit the result")
        else:
            path.write_text(texts[path])
            print(f"wrote {path.relative_to(ROOT)}")
    return bool(outdated)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
