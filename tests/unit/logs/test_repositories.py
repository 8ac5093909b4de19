# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The package repository that the role fluent_bit selects. The facts are simulated."""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.secrets import inline_secrets
from jinja2 import Environment, StrictUndefined, Template

ROLE = Path(__file__).parents[3] / "roles/fluent_bit"


@pytest.mark.parametrize(
    ("family", "distribution", "major", "expected"),
    [
        ("RedHat", "AlmaLinux", "9", "almalinux/9/"),
        ("RedHat", "Amazon", "2023", "amazonlinux/2023/"),
        ("RedHat", "CentOS", "9", "centos/9/"),
        ("RedHat", "Rocky", "10", "rockylinux/10/"),
        ("RedHat", "RedHat", "9", "rockylinux/9/"),
        ("RedHat", "OracleLinux", "8", "rockylinux/8/"),
        ("RedHat", "Fedora", "42", None),
        ("Debian", "Ubuntu", "24", "ubuntu/name"),
        ("Debian", "Linux Mint", "22", None),
        ("Suse", "SLES", "15", None),
    ],
)
def test_a_host_gets_its_own_repository_or_a_refusal_before_any_change(family, distribution, major, expected):
    facts = {"distribution": distribution, "distribution_major_version": major, "distribution_release": "name"}
    variables = yaml.safe_load((ROLE / "vars/main.yml").read_text())
    variables.update(ansible_facts={"os_family": family, **facts}, fluent_bit_repository="URL")

    def render(text):
        return Template(text, undefined=StrictUndefined).render(variables)

    for name in ("__fluent_bit_release", "__fluent_bit_repository_directory"):
        variables[name] = render(variables[name])
    _credentials, _facts, refusal, _python, apt, dnf, *_rest = yaml.safe_load((ROLE / "tasks/install.yml").read_text())
    assert "ansible.builtin.fail" in refusal
    assert render(f"{{{{ {refusal['when']} }}}}") == str(expected is None)
    urls = {
        "Debian": apt["ansible.builtin.deb822_repository"]["uris"],
        "RedHat": dnf["ansible.builtin.yum_repository"]["baseurl"],
    }
    assert expected is None or render(urls[family]) == f"URL/{expected}"


@pytest.mark.parametrize(
    ("url", "is_refused"),
    [
        ("", False),
        ("https://packages.fluentbit.io", False),
        ("https://mirror.example.com/artifactory/fluent-bit-remote-2027/20270108T000000Z", False),
        ("https://user:hunter2@mirror.example.com", True),
        (f"https://mirror.example.com/{'Zq7' * 8}/fluent-bit", True),
    ],
)
def test_a_repository_with_credentials_is_refused(url, is_refused):
    environment = Environment(autoescape=False)  # noqa: S701 - a condition, not HTML
    environment.filters["custodes.security_dr._call"] = lambda value, _name: inline_secrets(value)
    refusal = yaml.safe_load((ROLE / "tasks/install.yml").read_text())[0]
    assert environment.compile_expression(refusal["when"])(fluent_bit_repository=url) is is_refused
