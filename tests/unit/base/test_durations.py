# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every time span takes a duration, and a number keeps the unit of its option."""

import copy
import re

import pytest
import yaml
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.custodes.security_dr.plugins.module_utils.base import durations, settings
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door import signature
from ansible_collections.custodes.security_dr.plugins.module_utils.base.door.marks import Place
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError, RecoveryError
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.backup.settings import Settings
from ansible_collections.custodes.security_dr.plugins.plugin_utils.door import functions
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.texts import duration
from lab.recovery_settings import read_recovery
from tools.checkout import ROOT
from tools.public_api import read_api
from unit.door.marked import list_marked
from unit.modules.test_empty_options import get_argument_spec
from unit.planted_secrets import MODULES

NOT_TIME_SPANS = (
    r"\w*(bytes|port|percent(age)?|per_second|mib|keep|candidates|limit|every)|retries|attempts|min_count|"
    r"hourly|daily|weekly|monthly|"
    r"(logins_)?since|priority|[pug]id|logged_at|parallel|key_shares|\w*threshold|through|maximum|at_most|measured|spool_max|"
    r"network_namespaces|index|\w+_(open_files|nice)"
)
"""Every other option that is a number must take a duration. ``since`` and ``logged_at`` are points in time."""


@pytest.mark.parametrize(
    ("value", "unit", "expected"),
    [
        *[("90s", "s", 90), ("15m", "s", 900), ("26h", "s", 93600), ("30d", "s", 2592000), ("2w", "d", 14)],
        *[("1h30m", "s", 5400), ("1.5h", "s", 5400), ("500ms", "s", 0.5), ("1.1h", "s", 3960), ("30m", "h", 0.5)],
        *[(" 1h 30min\n", "s", 5400), ("26H", "h", 26), ("2 days", "h", 48)],
        *[(4, "h", 4), ("4", "h", 4), ("1.5", "d", 1.5), (0, "s", 0), ("-1", "s", -1), (1e-05, "s", 1e-05)],
    ],
)
def test_values(value, unit, expected):
    assert duration(value, unit=unit) == copy.deepcopy(durations.Duration(unit))(value) == expected


@pytest.mark.parametrize(
    "value", ["", "m", "1h30", "1M", "1,5h", "-1h", "15x", "1.2.3s", "nan", "inf", True, None, [1]]
)
def test_nothing_is_guessed(value):
    with pytest.raises(ValueError, match="my_variable"):
        duration(value, "my_variable")


@pytest.mark.parametrize(
    ("value", "syntax", "expected"),
    [
        *[("15m", "vault", "15m"), ("1d", "vault", "1d"), ("1d1h", "vault", "90000s"), ("1d", "go", "86400s")],
        *[("2min", "systemd", "2min"), ("infinity", "systemd", "infinity"), ("2H", "systemd", "7200s")],
    ],
)
def test_another_program_gets_its_own_syntax(value, syntax, expected):
    assert duration(value, syntax=syntax) == expected


def test_a_fraction_is_not_rounded_to_zero():
    with pytest.raises(ValueError, match="whole number of days"):
        durations.WHOLE_DAYS("12h")


def test_no_documented_time_span_is_a_plain_number():
    numbers = [
        path
        for path, item in read_api().items()
        if re.match(r"(module/\w+/option|role/\w+/variable)/", path) and item.get("type") in ("int", "float")
    ]
    assert numbers
    assert [path for path in numbers if not re.fullmatch(NOT_TIME_SPANS, path.rpartition("/")[2])] == []


def walk(spec):
    for name, rule in spec.items():
        yield name, rule.get("type")
        yield from walk(rule.get("options", {}))


@pytest.mark.parametrize("module", MODULES)
def test_modules_and_functions_on_hosts_convert_to_the_unit_of_the_option(module):
    check_units(get_argument_spec(module))


@pytest.mark.parametrize("name", sorted(name for name, place in list_marked() if place is Place.CONTROLLER))
def test_functions_on_the_controller_convert_to_the_unit_of_the_option(name):
    check_units(signature.read_spec(functions.load(name, Place.CONTROLLER)))


def check_units(spec):
    for name, kind in walk(spec):
        assert kind not in ("int", "float") or re.fullmatch(NOT_TIME_SPANS, name)
        if isinstance(kind, durations.Duration):
            validate = ArgumentSpecValidator({name: {"type": kind}}).validate
            expected = 2 if name.endswith("days") else 48 if name.endswith("hours") else 172800
            assert [validate({name: x}).validated_parameters[name] for x in ("2d", "7")] == [expected, 7]


def test_the_agent_has_no_time_span_that_is_a_plain_number():
    source = "".join(file.read_text() for file in ROOT.glob("plugins/module_utils/**/*.py"))
    names = re.findall(r'"(\w+)": \((?:int|float), ', source)
    assert names
    assert [name for name in names if not re.fullmatch(NOT_TIME_SPANS, name)] == []


def test_no_role_reads_a_raw_variable_as_a_number():
    """The filters int and float turn 15m into 0."""
    names = {
        name
        for file in ROOT.glob("roles/*/meta/argument_specs.yml")
        for entry in yaml.safe_load(file.read_text())["argument_specs"].values()
        for name, option in entry["options"].items()
        if option.get("type") == "raw"
    }
    pattern = (
        rf"\b({'|'.join(names)})\b( \| default\([^)]*\))? (\| (int|float)\b|[*/+<>-]=? \d)|Sec=\{{\{{ [a-z]\w+ \}}"
    )
    files = [*ROOT.glob("roles/*/[tvh]*/*"), *ROOT.glob("playbooks/**/*.yml")]
    assert [(file.name, match[0]) for file in files for match in re.finditer(pattern, file.read_text())] == []


def test_a_section_of_the_agent():
    spec = {"reminder_hours": (durations.HOURS, 1.0)}
    assert settings.read({"reminder_hours": "30m"}, "", spec) == {"reminder_hours": 0.5}
    for value in ("soon", "0s"):
        with pytest.raises(ConfigError, match="reminder_hours"):
            settings.read({"reminder_hours": value}, "", spec)


def test_the_backup():
    slow = {"url": "/b", "interval_hours": "1d", "retention": {"max_age_days": "2w", "min_count": 1}}
    config = {"vault": {"url": "https://127.0.0.1:1", "timeout": "2m"}, "state_directory": "/x", "min_interval": "26h"}
    found = Settings.from_config({**config, "destinations": ["/a", slow]}, {})
    assert (found.connection.timeout, found.min_interval) == (120, 93600)
    assert (found.destinations[1].interval, found.destinations[1].retention.max_age_days) == (86400, 14)


def test_the_recovery():
    found = read_recovery(rto="15m", rpo="26h", wait_timeout="30")
    assert (found.rto, found.rpo, found.wait_timeout) == (900, 93600, 30)
    with pytest.raises(RecoveryError, match="vault_recovery_rto"):
        read_recovery(rto="soon")
