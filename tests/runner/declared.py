# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The layers of `make test`, `make ci` and `make test-all`. Each test belongs to one of them, see `ownership.py`."""

from __future__ import annotations

import sys
from functools import partial

from histories.generator import REGRESSIONS
from lab.binaries import OPENBAO_2_7, SANITY_PYTHON, VAULT_1_19, VAULT_2_0, missing_python, missing_vault
from lab.cache import cache_directory
from lab.debian import missing_sandbox
from lab.hosts import missing_hosts
from matrix.rows import ROWS

from .model import ROOT, Lane, Layer, Run, Step, Tests


def _list_files(directory: str, pattern: str = "test_*.py") -> list[str]:
    return sorted(f"{directory}/{file.name}" for file in (ROOT / "tests" / directory).glob(pattern))


def _name_file(file: str) -> str:
    """Return ``rebuild-old_kit`` for ``rebuild/test_old_kit.py``."""
    return file.replace("/test_", "-").removesuffix(".py")


HOSTS, SANDBOX = (missing_hosts,), (missing_sandbox,)
SLOW = ("slow", "hypothesis")
ON_VAULT = ("vault", "both_products")
"""The markers of the integration tests that run on HashiCorp Vault."""

FIRST_HALF = (
    *("unit/vault/backup", "unit/vault/catalog", "unit/vault/recovery", "unit/vault/stores"),
    *("unit/detection", "unit/modules", "unit/notify"),
)
"""About half of the time of the quick unit tests. Two runs are faster than xdist, whose workers each collect all."""

FAILOVER = "sites/test_smallest_estate.py"
SERVER_FILES = (
    *_list_files("integration", "test_recover_*.py"),
    *(f"integration/test_{name}.py" for name in ("quorum", "vault_restore", "snapshot_backup", "escrow")),
    *(f"integration/test_{name}.py" for name in ("snapshot_reader", "key_recovery", "written_cluster")),
)
"""Backup and recovery. The other versions of the servers run those tests of these files that depend on the server."""

SCENARIOS = {
    "default": "vault",
    "protect": "vault",
    "monitoring": "monitoring",
    "host_detection": "detection",
    "log_pipeline": "logs",
    "trust_store": "pki",
}
"""The job of each Molecule scenario."""


def _module(name: str, *arguments: str, **options) -> Run:
    return Run(name=name, command=(sys.executable, "-m", *arguments), **options)


def _unit(paths: tuple[str, ...], **options) -> Tests:
    # No unit test reads the log, and the plugin that captures it takes time in each of thousands of tests.
    return Tests(name="pytest", paths=paths, options=("-p", "no:logging", "--quiet", "--tb=short"), **options)


def _on_loopback(name: str, *paths: str, server: str = "openbao", **options) -> Tests:
    return Tests(name=name, paths=paths, server=server, needs=SANDBOX, **options)


def _on_hosts(name: str, *paths: str, **options) -> Tests:
    return Tests(name=name, paths=paths, needs=HOSTS + SANDBOX, **options)


def _scenario(name: str, **options) -> Run:
    job = SCENARIOS[name]
    server = "vault" if job == "vault" else ""
    return _module(name, "lab.molecule", "test", name, job=job, server=server, needs=HOSTS, **options)


def _row(name: str) -> Run:
    python = ROWS[name].python
    return _module(name, "matrix", name, needs=(partial(missing_python, python),) if python else ())


def _histories() -> list[Step]:
    play = partial(_module, job="vault", needs=SANDBOX)
    options = ("histories", "--shrink=0", "--jobs=3")
    names = list(REGRESSIONS)
    groups = [names[start : start + 6] for start in range(0, len(names), 6)]
    return [
        *(play(f"from-{group[0]}", *options, f"--only={','.join(group)}") for group in groups),
        *(play(f"generated-{part}", *options, f"--part={part}/4") for part in range(1, 5)),
    ]


SHORT, LONG = {"LAB_EXTRA": ""}, {"LAB_EXTRA": "1"}

RUFF = [
    Run(name="check", command=("ruff", "check", ".")),
    Run(name="format", command=("ruff", "format", "--check", ".")),
]
MYPY = Run(
    name="plugins",
    command=("mypy", "--package=ansible_collections.custodes.security_dr.plugins"),
    # mypy compares the content of each file with its cache, so all checkouts can share one.
    env={"MYPYPATH": str(ROOT / ".venv" / "collections"), "MYPY_CACHE_DIR": str(cache_directory() / "mypy")},
)
MODULES = Tests(
    name="openbao",
    paths=("integration",),
    marked=("quick",),
    unmarked=("slow",),
    server="openbao",
    options=("--verbose", "--tb=short"),
)

# The quickest results come first. The demo fails unless a real recovery has brought the secrets back.
TEST: list[Lane] = [
    [
        Layer("ruff", RUFF),
        Layer("unit-1", [_unit(FIRST_HALF, unmarked=SLOW)]),
        Layer("demo", [_module("demo", "demo")]),
    ],
    [
        Layer("unit-2", [_unit(("unit",), ignored=FIRST_HALF, unmarked=SLOW)]),
        Layer("mypy", [MYPY]),
        Layer("modules", [MODULES]),
    ],
]

# The smallest real test of each job. Backup and recovery have the story.
SMALLEST_ON_HOSTS = [_on_hosts("failover", FAILOVER, server="openbao"), _scenario("host_detection", env=SHORT)]
SMALLEST_ON_LOOPBACK = [
    _on_loopback(
        "openbao",
        "integration/test_secrets_recovery.py::test_the_chosen_objects_come_back_and_nothing_else_changes",
        "integration/test_watchdog.py::test_notifies_the_webhook_of_failures_silences_and_recoveries",
        "integration/test_ca_rotation.py::test_a_root_is_rotated",
        "integration/test_dr_drill.py::test_drill_runs_all_parts",
        "integration/test_log_markers.py::test_the_playbook_fails_for_the_backend_without_the_line",
    ),
    _on_loopback("fluent-bit", "logs/test_outages.py::test_a_line_of_every_host_reaches_both_backends"),
    _on_loopback("vault", "integration/test_recover_vault.py::test_total_loss_on_vault", server="vault"),
]
LINT = [
    Run(
        name="ansible-lint", command=("ansible-lint",), env={"ANSIBLE_ACTION_PLUGINS": str(ROOT / "tests/lab/actions")}
    ),
    _module("alert-rules", "tools.alert_rules"),
    _module("reference", "tools.reference", "--check"),
    _module("ownership", "runner.ownership"),
]
SANITY = _module("sanity", "matrix", "sanity", needs=(partial(missing_python, SANITY_PYTHON),))

# There are more lanes than cores, because a lane often waits for its servers. The story has time limits, so nothing
# comes before it.
CI: list[Lane] = [
    [Layer("story", [_on_hosts("openbao", "story", server="openbao", env=SHORT)], port_ranges=2)],
    [Layer("jobs-on-loopback", SMALLEST_ON_LOOPBACK)],
    [Layer("unit-slow", [_unit(("unit",), marked=SLOW, env=SHORT)]), Layer("jobs-on-hosts", SMALLEST_ON_HOSTS)],
    [Layer("lint", LINT, is_low_priority=True), Layer("sanity", [SANITY], is_low_priority=True)],
]

YEARS = [_on_hosts(server, "story", server=server, env=LONG) for server in ("openbao", "vault")]
INTEGRATION = [
    _on_loopback("openbao", "integration", unmarked=("quick",), workers=3),
    _on_loopback("modules", "integration/test_vault_modules.py", marked=("slow",)),
    _on_loopback("vault", "integration", server="vault", marked=ON_VAULT, workers=3),
]
ON_HOSTS = [
    # Each of these files chooses its server for the whole process.
    *(
        _on_hosts(_name_file(file), file, server="openbao" if "drill" in file else "")
        for file in _list_files("rebuild")
    ),
    _on_hosts("sites-openbao", "sites", ignored=(FAILOVER,), server="openbao", is_independent=True),
    _on_hosts("sites-vault", "sites", ignored=(FAILOVER,), server="vault", is_independent=True),
    _on_hosts("drills", "drills", server="openbao", is_independent=True),
    _on_hosts("controllers", "controllers"),
    _on_hosts("detection", "fleet", "month"),
]
OTHER_SERVERS = [
    _on_loopback(program.name, *SERVER_FILES, server=server, program=program, marked=("both_products",), workers=3)
    for server, program in (("vault", VAULT_1_19), ("vault", VAULT_2_0), ("openbao", OPENBAO_2_7))
]
# These tests choose their own servers. Those with many cases mostly wait, so three workers share them.
MANY_CASES = ("compat/test_kills.py", "compat/test_dependencies.py")
COMPAT = [
    Tests(
        name=_name_file(file),
        paths=(file,),
        needs=(missing_sandbox, missing_vault),
        env={"VAULT_BIN": "", "BAO_BIN": "", "LAB_SERVER": ""},
        workers=3 if file in MANY_CASES else 1,
        is_independent=file in MANY_CASES,
        options=("--verbose", "--tb=short", "-rfEsP", "--show-capture=stdout"),
    )
    for file in _list_files("compat")
]
LOGS = Tests(name="pytest", paths=("logs",), workers=2, options=("--verbose", "-rfEsP"))
DOCS = [_module("artifact", "tools.artefact"), _module("site", "tools.docs"), Tests(name="pytest", paths=("docsite",))]

ALL: list[Lane] = [
    [
        Layer("years", YEARS, port_ranges=2),
        Layer("scenarios", [_scenario(name, env=LONG) for name in SCENARIOS]),
        Layer("pki", [_on_hosts("pytest", "pki", server="openbao")]),
        Layer("kubernetes", [_on_loopback("pytest", "k8s")]),
    ],
    [Layer("hosts", ON_HOSTS), Layer("logs", [LOGS])],
    [
        Layer("integration", INTEGRATION),
        Layer("servers", [*OTHER_SERVERS, *COMPAT]),
        Layer("histories", _histories(), port_ranges=3),
    ],
    [
        Layer("newest", [_row("newest")]),
        Layer("matrix", [_row(name) for name in ROWS if name not in ("newest", "sanity")], port_ranges=2),
        # `make ci` has run the same examples each time. These are random.
        Layer("properties", [_unit(("unit",), marked=("hypothesis",), env=LONG)], is_low_priority=True),
        Layer("docs", DOCS, is_low_priority=True),
    ],
]

COMMANDS = {"test": TEST, "ci": CI, "test-all": ALL}

MOLECULE = Layer("molecule", [_scenario(name) for name in SCENARIOS])
"""The layer of `make molecule`."""

LAYERS = {layer.name: layer for lanes in (*COMMANDS.values(), [[MOLECULE]]) for lane in lanes for layer in lane}
STEPS = {layer.name_step(step): step for layer in LAYERS.values() for step in layer.steps}
