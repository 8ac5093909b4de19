# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a restore of everything, each service works, or the run has failed and named its object.

Only use is the judge, with real PostgreSQL and slapd. The first round has fixed mishaps. The second has those that
LAB_SEED selects, and is a repeated run for the services of the first.
"""

import base64
import json
import random
import re
from contextlib import nullcontext
from types import SimpleNamespace
from typing import NamedTuple

import pytest
from ansible.parsing.vault import VaultLib, VaultSecret
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.catalog.request import NEWEST
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects.secrets_compare import Selection
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.sandbox.node_options import NodeOptions
from integration.comparison import run_comparison
from integration.test_mount_recovery import SEED
from integration.test_snapshot_reader import connect
from integration.used_services import (
    Estate,
    InlineDatabase,
    Kind,
    LdapEngine,
    LdapMethod,
    Machine,
    Oidc,
    PasswordPolicy,
    Person,
    Pki,
    RotatedLdapEngine,
    TemplatedDatabase,
    UnsupportedError,
)
from lab.playbook import make_origin, take_snapshot
from lab.restored import node_options
from lab.slapd import Slapd
from lab.stores import open_store

pytestmark = pytest.mark.both_products

COPY_PASSWORD = "of-the-copies"
# The second form is base64, as in a stored entry.
PASSWORD_HASH = re.compile(r"\$2a\$\d\d\$[./\w]{53}|JDJhJ[+/\w]{75}")


class Case(NamedTuple):
    """`name` is that of the service's mounts and identities. No name begins with another."""

    name: str
    service: type
    mishaps: tuple[str, ...] = ()

    def __str__(self):
        return f"{self.name}-{self.service.__name__}-{'+'.join(self.mishaps)}"


def name_cases(prefix, rows):
    return [Case(f"{prefix}{number:02}", service, tuple(mishaps)) for number, (service, *mishaps) in enumerate(rows)]


def choose_mishaps(service, generator):
    """Return at most one rotation, two changes and one deletion."""

    def pick(count, *kinds):
        names = service.list_mishaps(*kinds)
        return generator.sample(names, min(generator.randint(0, count), len(names)))

    rotations = pick(1, Kind.ROTATION)
    deletions = (Kind.DELETION,) if rotations else (Kind.DELETION, Kind.LOSS)
    return [*rotations, *pick(2, Kind.CHANGE), *pick(1, *deletions)] or choose_mishaps(service, generator)


def choose_cases():
    generator = random.Random(SEED)  # noqa: S311 - test data
    services = [LdapMethod, LdapEngine, InlineDatabase, TemplatedDatabase, Person, Machine, Oidc, PasswordPolicy, Pki]
    services += [LdapMethod, Person, Person]
    return name_cases("seeded", [(service, *choose_mishaps(service, generator)) for service in services])


FIXED = name_cases(
    "fixed",
    [
        (LdapMethod, "rotate_root", "break_groupdn"),
        (LdapMethod, "new_password", "break_groupdn"),
        (LdapMethod, "new_account"),
        (LdapEngine, "delete_mount"),
        (LdapEngine, "rotate_root", "demand_starttls"),
        (RotatedLdapEngine, "delete_mount"),
        (InlineDatabase, "forbid_role"),
        (TemplatedDatabase, "rotate_root", "forbid_role"),
        (Person, "stranger_sets_password"),
        (Person, "drop_group_policy"),
        (Pki, "switch_default_issuer"),
        # These are the remains of a `terraform destroy`.
        (Person, "destroy"),
        (Machine, "delete_mount"),
        (Oidc, "destroy"),
        (PasswordPolicy, "delete"),
    ],
)
SEEDED = choose_cases()
DECIDED = name_cases("decided", [(Person,), (LdapMethod,), (Person,)])


class Run(NamedTuple):
    """`failures` has the open points and the error. `output` has the results and the files that are not encrypted."""

    failures: list[str]
    output: str

    def names(self, path):
        return any(re.search(rf"(?<![\w-]){re.escape(path)}(?![\w-])", text) for text in self.failures)


class Round(NamedTuple):
    """`before` and `after` have the uses of each service, by the name of its case."""

    before: dict[str, dict[str, bool]]
    run: Run
    after: dict[str, dict[str, bool]]


def restore(world, selection):
    """Compare, and confirm all that is offered."""
    job = world.job
    comparison = run_comparison(job, NEWEST, selection, allow_other_cluster=False)
    result = {}
    if comparison["restorable"]:
        arguments = (comparison["comparison_id"], comparison["confirmation"], comparison["grants"], COPY_PASSWORD)
        result = single_secrets.run_restore(job, *arguments, check_mode=False)
    points = [one for one in comparison["remarks"] if one["kind"] == "open_point"]
    failures = [f"{one['text']} {one['advice']} {one['command']}" for one in points]
    failures += result.get("open_points", [])
    if result.get("failed"):
        failures.append(result["msg"])
    files = [file.read_text() for file in job.directory.rglob("*") if file.is_file()]
    return Run(failures, "\n".join([json.dumps([comparison, result]), *files]))


def list_broken(uses):
    return [name for name, works in uses.items() if not works]


def play(world, cases):
    """Cause the mishaps, and restore everything."""
    for case in cases:
        try:
            for name in case.mishaps if case.name in world.services else ():
                getattr(world.services[case.name], name)()
        except UnsupportedError as error:
            world.skipped[case.name] = str(error)
    services = world.services.items()
    held = {name: service.hold_credentials() for name, service in services}

    def use_all():
        return {
            name: service.use() | {use: bool(attempt()) for use, attempt in held[name].items()}
            for name, service in services
        }

    before = use_all()
    world.estate.secrets.update(world.estate.slapd.list_passwords())
    return Round(before, restore(world, Selection(["*"])), use_all())


@pytest.fixture(scope="module")
def world(lab, tmp_path_factory):
    """Provide a cluster whose services all work, before its snapshot and after it."""
    directory = tmp_path_factory.mktemp("use")
    slapd = Slapd(lab.directory / "slapd")
    lab.on_stop(slapd.stop)
    slapd.start()
    origin = make_origin(lab, "use", nodes=1, awskms=False, database=False)
    estate, services, skipped = Estate(origin.cluster, lab.postgres, slapd), {}, {}
    for case in (*FIXED, *SEEDED, *DECIDED):
        service = case.service(estate, case.name)
        try:
            service.create()
        except UnsupportedError as error:
            skipped[case.name] = str(error)
        else:
            services[case.name] = service
            assert list_broken(service.use()) == [], case
    estate.secrets.update(slapd.list_passwords(), origin.keys, [origin.root_token])
    take_snapshot(origin.cluster, directory / "store")
    assert not [name for name, service in services.items() if list_broken(service.use())]
    node = NodeOptions.from_options(node_options(lab, origin.cluster, directory / "work") | {"key_shares": origin.keys})
    stores = [open_store({"type": "filesystem", "path": str(directory / "store")})]
    job = single_secrets.Job(lambda: nullcontext(connect(origin)), stores, node, directory / "out", 0, {})
    yield SimpleNamespace(estate=estate, job=job, services=services, skipped=skipped)
    origin.cluster.stop()
    slapd.stop()


@pytest.fixture(scope="module")
def healthy(world):
    """Provide the run before any mishap."""
    return restore(world, Selection(["*"]))


@pytest.fixture(scope="module")
def first(world, healthy):
    return play(world, FIXED)


@pytest.fixture(scope="module")
def second(world, first):
    return play(world, SEEDED)


def get_service(world, case):
    if case.name in world.skipped:
        pytest.skip(world.skipped[case.name])
    return world.services[case.name]


def judge(service, played):
    before, after = played.before[service.name], played.after[service.name]
    context = f"LAB_SEED={SEED}, failures: {[text for text in played.run.failures if service.name in text]}"
    assert [use for use in list_broken(after) if before[use]] == [], f"The run has broken these uses. {context}"
    # A credential that a client has fetched during the mishap may never have been valid.
    required = [use for use in list_broken(after) if not use.startswith("fetched")]
    assert [use for use in required if use not in service.excused] == [], f"These uses have not returned. {context}"
    unnamed = [service.excused[use] for use in required if not played.run.names(service.excused[use])]
    assert unnamed == [], f"The run has not failed for these objects. {context}"


def judge_mishaps(world, case, played):
    service = get_service(world, case)
    is_harmless = not service.excused and all(getattr(service, name).kind is Kind.ROTATION for name in case.mishaps)
    assert bool(list_broken(played.before[case.name])) != is_harmless, "The mishap has not had its effect."
    judge(service, played)


def find_leaks(world, run):
    secrets = world.estate.secrets
    forms = [*secrets, *(base64.b64encode(one.encode()).decode() for one in secrets), "PRIVATE KEY"]
    return [form for form in forms if form in run.output] + PASSWORD_HASH.findall(run.output)


def test_a_healthy_cluster_in_use_has_no_open_point(healthy):
    assert healthy.failures == []


@pytest.mark.parametrize("case", FIXED, ids=str)
def test_a_service_works_after_a_known_mishap_or_is_named(world, first, case):
    judge_mishaps(world, case, first)


def test_a_deleted_ldap_engine_returns_without_a_failure_of_its_setting(world, first):
    cases = [case for case in FIXED if issubclass(case.service, LdapEngine) and case.mishaps == ("delete_mount",)]
    assert [case.name for case in cases if first.run.names(get_service(world, case).path)] == [], first.run.failures


def test_a_service_without_a_mishap_keeps_working_and_is_not_named(world, first):
    names = [case.name for case in (*SEEDED, *DECIDED) if case.name in world.services]
    assert [name for name in names if list_broken(first.after[name])] == []
    assert [text for text in first.run.failures if any(name in text for name in names)] == []


@pytest.mark.parametrize("case", SEEDED, ids=str)
def test_a_service_works_after_random_mishaps_or_is_named(world, second, case):
    judge_mishaps(world, case, second)


def test_a_repeated_run_breaks_nothing_and_names_a_strangers_password_again(world, second):
    for case in FIXED:
        if case.name in world.skipped:
            continue
        before, after = second.before[case.name], second.after[case.name]
        assert [use for use in list_broken(after) if before[use]] == [], case
        if "stranger_sets_password" in case.mishaps:
            assert second.run.names(world.services[case.name].path)


def test_no_secret_is_in_a_result_or_in_a_plain_file(world, healthy, first, second):
    assert [leak for run in (healthy, first.run, second.run) for leak in find_leaks(world, run)] == []


@pytest.mark.usefixtures("second")
def test_the_operator_chooses_between_the_old_and_the_live_secret(world):
    estate = world.estate
    robbed, method, changed = (get_service(world, case) for case in DECIDED)
    robbed.stranger_sets_password()
    changed.stranger_sets_password()
    wrong_password = estate.make_password()
    estate.write(method.path, bindpass=wrong_password)
    assert not method.use()["login"]
    earlier_copies = set(world.job.directory.rglob("*.vault"))
    old, live = [robbed.path, method.path], [changed.path]

    run = restore(world, Selection([*old, *live], old_secrets=old, live_secrets=live))

    assert run.failures == []
    assert not robbed.log_in(robbed.password)
    assert list_broken(robbed.use()) == list_broken(method.use()) == []
    assert changed.log_in(changed.password)
    assert list_broken(changed.use()) == ["own password"]
    assert find_leaks(world, run) == []
    vault = VaultLib([("default", VaultSecret(COPY_PASSWORD.encode()))])
    files = set(world.job.directory.rglob("*.vault")) - earlier_copies
    copies = "\n".join(vault.decrypt(file.read_bytes()).decode() for file in files)
    assert wrong_password in copies
    # The copy has the stranger's password if the hash in it lets the stranger in again.
    (kept,) = {one if one[0] == "$" else base64.b64decode(one).decode() for one in PASSWORD_HASH.findall(copies)}
    estate.write(robbed.path, password_hash=kept)
    assert robbed.log_in(robbed.password)
