# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Installing the configuration on a host: validation, restart, verification and rollback."""

from __future__ import annotations

import os
import re
import stat
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk import install as base_install
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import FileError, LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.logs import pipeline
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.host import ca_files, earlier_service, install
from ansible_collections.custodes.security_dr.plugins.module_utils.report.risks import ACCEPT, Consent, RiskError
from lab.pki import Authority
from unit.fake_systemd import RUNNING, FakeSystemd
from unit.notify.webserver import serving

SECRET = "s3cret-of-the-test"
UNIT = "[Service]\nExecStart=/bin/fluent-bit\n"
JOURNAL = [{"type": "journal"}]


class Host(FakeSystemd):
    """A simulated host: its files are real files in a directory, and its programs are stubbed."""

    def __init__(self, root: Path) -> None:
        super().__init__()
        self.root = root
        self.environment: Mapping[str, str] = {}
        self.dry_run = (0, "configuration test is successful")
        self.verify = (0, "")
        self.failing_commands: set[str] = set()
        self.state = {"ActiveState": "inactive", "UnitFileState": "disabled", "ActiveEnterTimestampMonotonic": "0"}
        self.ready = True
        self.consent = Consent()
        binary = root / "fluent-bit"
        binary.touch()
        self.options: dict[str, Any] = {
            "inputs": JOURNAL,
            "primary": {"type": "loki", "host": "10.0.0.1", "port": 3100, "token_env": "LOKI_TOKEN"},
            "secondary": {"type": "http", "host": "10.0.0.2", "port": "443", "tls": "yes"},
            "local_file": {},
            "queue_max_bytes": 10_000_000,
            "outage_seconds": 60,
            "bytes_per_second": 1000,
            "storage_path": "/var/lib/fluent-bit/storage",
            "metrics_listen": None,
            "metrics_port": 2020,
            "secrets": {"LOKI_TOKEN": SECRET},
            "format": "yaml",
            "config_directory": "/etc/fluent-bit",
            "binary": str(binary),
            "unit": UNIT,
            "manifest": None,
            "state": "present",
        }

    def run(self, command: Sequence[str], environment: Mapping[str, str] | None = None) -> Completed:
        assert not any(SECRET in word for word in command)
        return self(command, environment)

    def run_other(self, command: Sequence[str], environment: Mapping[str, str]) -> Completed:
        if "--dry-run" in command:
            self.environment = environment
            return Completed(*self.dry_run)
        status, text = self.verify if command[0] == "systemd-analyze" else (0, "")
        return Completed(status, "", text.format(unit=command[-1]))

    def describe(self, _name: str) -> dict[str, str]:
        return {"InvocationID": "this-run", **self.state}

    def control(self, verb: str, _names: Sequence[str]) -> Completed:
        if verb in self.failing_commands:
            return Completed(1, "", f"{verb} failed")
        if verb == "restart":
            start_time = str(int(time.clock_gettime(time.CLOCK_MONOTONIC) * 1e6) + 1_000_000)
            self.state = {**RUNNING, "ActiveEnterTimestampMonotonic": start_time}
        return Completed(0)

    def configure(self, *, check_mode: bool = False, **overrides: Any) -> dict[str, Any]:
        self.commands = []
        options = {**self.options, **overrides}
        return pipeline.configure(options, self.run, self.consent, check_mode=check_mode, root=str(self.root))

    def files(self) -> dict[str, str]:
        directories = (self.root / "etc",)
        return {
            f"/{file.relative_to(self.root)}": file.read_text()
            for directory in directories
            for file in directory.rglob("*")
            if file.is_file()
        }


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Host:
    fake_host = Host(tmp_path)
    monkeypatch.setattr(pipeline, "metrics_ready", lambda _url: fake_host.ready)
    monkeypatch.setattr(install, "STARTUP_TIMEOUT", 0.05)
    monkeypatch.setattr(install, "POLL_SECONDS", 0.01)
    monkeypatch.setattr(earlier_service, "SETTLE_SECONDS", 0)
    return fake_host


@pytest.mark.parametrize(("name", "is_copied"), [("ca.pem", True), ("/controller/ca.pem", True), ("/ca.pem", False)])
def test_a_ca_file_comes_from_the_controller_unless_the_host_has_its_absolute_path(host, name, is_copied):
    authority = Authority(host.root / "pki")
    certificate = authority.ca_file.read_text()
    _cert_file, key_file = authority.issue("loki", ["loki"])
    with_key = host.root / "ca.pem"
    with_key.write_text(certificate + key_file.read_text())
    outputs = {
        "primary": {**host.options["primary"], "ca_file": name},
        "s3": {"bucket": "logs", "region": "eu", "endpoint": "https://127.0.0.1", "ca_file": name},
    }
    options = {**outputs, "ca_certificates": ca_files.read_certificates(outputs, lambda _path: str(with_key))}
    assert host.configure(check_mode=True, **options)["changed_files"] == host.configure(**options)["changed_files"]
    sections = yaml.safe_load(host.files()["/etc/fluent-bit/custodes.yaml"])["pipeline"]["outputs"]
    used = [section["tls.ca_file"] for section in sections if section["alias"] in outputs]
    assert [host.files().get(path, path) for path in used] == [certificate if is_copied else name] * 2
    assert not host.configure(**options)["changed"]

    options["ca_certificates"]["primary"] = Authority(host.root / "next").ca_file.read_text()
    assert host.configure(**options)["restarted"] == is_copied
    host.configure()
    assert certificate not in host.files().values()


@pytest.mark.parametrize("pem", ["", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"])
def test_a_damaged_ca_file_of_the_controller_changes_nothing(host, pem):
    with pytest.raises(LogsError, match=r"ca\.pem on the controller"):
        host.configure(primary={**host.options["primary"], "ca_file": "ca.pem"}, ca_certificates={"primary": pem})
    assert host.files() == {}


def test_check_install_and_remove(host: Host) -> None:
    preview = host.configure(check_mode=True)
    assert (preview["changed"], preview["validated"], preview["restarted"]) == (True, True, True)
    assert host.files() == {}
    assert set(host.list_verbs()) == {"show"}
    result = host.configure()
    assert result["changed_files"] == preview["changed_files"]
    assert set(host.files()) == {
        "/etc/fluent-bit/custodes-rotated.sh",
        "/etc/fluent-bit/custodes.yaml",
        "/etc/fluent-bit/custodes.env",
        "/etc/systemd/system/fluent-bit.service",
    }
    assert host.list_verbs() == [*["show"] * 3, "daemon-reload", "enable", "restart", "show"]
    for rerun in (host.configure(check_mode=True), host.configure()):
        assert (rerun["changed"], rerun["changed_files"], rerun["restarted"]) == (False, [], False)
    assert "restart" not in host.list_verbs()
    assert host.configure(state="absent", primary=None, secondary=None, inputs=[])["changed"]
    assert host.files() == {}
    assert host.list_verbs() == ["disable", "daemon-reload"]
    assert not host.configure(state="absent")["changed"]


def test_only_one_file_has_the_secret(host: Host) -> None:
    result = host.configure()
    (file,) = [name for name, text in host.files().items() if SECRET in text]
    assert stat.S_IMODE((host.root / file.lstrip("/")).stat().st_mode) == 0o600
    assert host.environment == {"LOKI_TOKEN": SECRET}
    assert SECRET not in str(result)
    update = host.configure(secrets={"LOKI_TOKEN": "another-s3cret"})
    assert update["changed_files"] == ["/etc/fluent-bit/custodes.env", "/etc/fluent-bit/custodes.yaml"]
    assert update["restarted"]
    diff, _of_deployment_number = update["diff"]
    assert diff["before"] == "LOKI_TOKEN=(hidden)\n"
    assert diff["after"] == "LOKI_TOKEN=(hidden)\n# A value has changed.\n"


def test_the_mode_of_a_readable_secret_is_corrected(host: Host) -> None:
    host.configure()
    file = host.root / "etc/fluent-bit/custodes.env"
    file.chmod(0o644)
    assert "/etc/fluent-bit/custodes.env" in host.configure()["changed_files"]
    assert stat.S_IMODE(file.stat().st_mode) == 0o600


@pytest.mark.parametrize(("config_format", "name"), [("yaml", "custodes.yaml"), ("classic", "custodes.conf")])
def test_each_run_that_changes_a_file_is_a_new_deployment(host: Host, config_format: str, name: str) -> None:
    other_secret = {"secrets": {"LOKI_TOKEN": "other"}}
    numbers = []
    for changes in ({}, {}, {**other_secret, "check_mode": True}, other_secret, other_secret, {"metrics_port": 2021}):
        host.configure(format=config_format, **changes)
        numbers += re.findall(r"deployment\.(\d+)", host.files()[f"/etc/fluent-bit/{name}"])
    assert numbers == ["1", "1", "1", "2", "2", "3"]


def test_values_are_quoted_for_systemd() -> None:
    assert install.environment_file({"B": 'a"b\\c$d`e', "A": "x y'z#"}) == 'A="x y\'z#"\nB="a\\"b\\\\c\\$d\\`e"\n'


def test_a_multiline_secret_is_fully_masked() -> None:
    secrets = {"A": "one", "KEY": '-----BEGIN "x\\" KEY-----\nMII=abc\n-----END-----\n', "Z": "last"}
    mask_values = install.mask_values(install.environment_file(secrets) + "PLAIN=word\n")
    assert mask_values == "".join(f"{name}={install.MASK}\n" for name in (*secrets, "PLAIN"))


@pytest.mark.parametrize(
    ("dry_run", "message"),
    [
        ((1, "[2026] [error] [config] loki: unknown configuration property 'x'"), "unknown configuration property 'x'"),
        ((0, "[ warn] [config] invalid retry_limit. set default.\nconfiguration test is successful"), "set default"),
        ((1, "[error] [config] file: unknown configuration property 'rotate'"), "needs Fluent Bit 5.1 or newer"),
        ((139, "Segmentation fault"), "Segmentation fault"),
    ],
)
def test_a_configuration_that_fluent_bit_rejects_changes_nothing(
    host: Host, dry_run: tuple[int, str], message: str
) -> None:
    host.configure()
    before = host.files()
    host.dry_run = dry_run
    for check_mode in (True, False):
        with pytest.raises(LogsError, match=message) as raised:
            host.configure(check_mode=check_mode, metrics_port=2021)
        assert "Nothing was changed." in str(raised.value)
    assert host.files() == before
    assert host.list_verbs() == []


@pytest.mark.parametrize("verify", [(1, "bad"), (0, "{unit}:2: Failed to parse MemoryMax, ignoring: x")])
def test_a_unit_that_systemd_rejects_changes_nothing(host: Host, verify: tuple[int, str]) -> None:
    host.verify = verify
    with pytest.raises(LogsError, match="systemd rejects fluent-bit"):
        host.configure()
    assert host.files() == {}


def test_a_configuration_that_does_not_start_is_rolled_back(host: Host) -> None:
    host.configure()
    before = host.files()
    host.ready = False
    with pytest.raises(LogsError, match="does not serve metrics for both outputs") as raised:
        host.configure(secrets={"LOKI_TOKEN": "another"}, metrics_port=2021)
    assert "previous files were restored, and the service was restarted with them" in str(raised.value)
    assert host.files() == before
    assert host.list_verbs().count("restart") == 2
    journal = next(command for command in host.commands if command[0] == "journalctl")
    assert "_SYSTEMD_INVOCATION_ID=this-run" in journal


@pytest.mark.parametrize("fails", [{"restart"}, {"enable"}, set()])
def test_a_failed_first_installation_leaves_nothing(host: Host, fails: set[str]) -> None:
    host.failing_commands, host.ready = fails, False
    with pytest.raises(
        LogsError, match="files were restored, and the service, which was not running before, was stopped"
    ):
        host.configure()
    assert host.files() == {}
    # The service is disabled while its unit file still exists. Then systemd reloads without the file.
    assert host.list_verbs()[-3:] == ["stop", "disable", "daemon-reload"]


def test_the_rollback_restarts_a_previous_fluent_bit_with_its_own_unit(host: Host) -> None:
    host.consent = Consent(read={ACCEPT: "replace_fluent_bit"}.get)
    host.ready = False
    host.state = {"ActiveState": "active", "UnitFileState": "enabled", "ActiveEnterTimestampMonotonic": "0"}
    with pytest.raises(LogsError, match="files were restored, and the service was restarted with them"):
        host.configure()
    assert host.files() == {}
    assert host.list_verbs()[-3:] == ["daemon-reload", "reenable", "restart"]
    assert "disable" not in host.list_verbs()


def test_a_service_that_does_not_start_after_the_rollback_is_reported(host: Host) -> None:
    host.configure()
    host.failing_commands = {"restart"}
    with pytest.raises(LogsError, match=r"does not start with them either\. Repair it: restart failed"):
        host.configure(metrics_port=2021)


def test_the_rollback_restarts_nothing_if_there_is_no_unit(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    host.configure(unit=None)
    before = host.files()
    put = base_install.put

    def fail_once(path: str, content: Any, **options: Any) -> None:
        if path.endswith(".yaml") and b"2021" in content.data:
            raise FileError("Cannot write the file.")
        put(path, content, **options)

    monkeypatch.setattr(base_install, "put", fail_once)
    with pytest.raises(LogsError, match="files were restored, and nothing was restarted"):
        host.configure(unit=None, metrics_port=2021)
    assert host.files() == before
    assert host.list_verbs() == []


def test_the_next_run_restarts_the_service_if_a_run_was_interrupted_before_the_restart(host: Host) -> None:
    host.configure()
    later = time.time() + 60
    os.utime(host.root / "etc/fluent-bit/custodes.env", (later, later))
    result = host.configure()
    assert (result["changed"], result["changed_files"], result["restarted"]) == (True, [], True)
    assert "restart" in host.list_verbs()


def test_a_stopped_or_disabled_service_is_started(host: Host) -> None:
    host.configure()
    host.state["ActiveState"] = "failed"
    assert host.configure()["restarted"]
    host.state["UnitFileState"] = "disabled"
    assert host.configure()["restarted"]


def test_the_files_of_the_other_format_are_removed(host: Host) -> None:
    host.configure()
    result = host.configure(format="classic")
    assert "/etc/fluent-bit/custodes.yaml" in result["changed_files"]
    assert "/etc/fluent-bit/custodes.yaml" not in host.files()
    assert "/etc/fluent-bit/custodes.conf" in host.files()


def test_nothing_is_restarted_if_there_is_no_unit(host: Host) -> None:
    result = host.configure(unit=None)
    assert (result["changed"], result["restarted"]) == (True, False)
    assert host.list_verbs() == []


def test_a_missing_fluent_bit_binary_is_refused_except_in_check_mode(host: Host) -> None:
    host.verify = (1, "Command /nowhere is not executable: No such file or directory")
    result = host.configure(binary="/nowhere", check_mode=True)
    assert (result["changed"], result["validated"]) == (True, False)
    with pytest.raises(LogsError, match=r"/nowhere does not exist, .* fluent_bit_install.* Nothing was changed\."):
        host.configure(binary="/nowhere")
    assert {command[1] for command in host.commands} == {"show"}
    assert host.files() == {}


def test_read_from_tail_can_be_a_string(host: Host) -> None:
    for text, expected in (("true", "'on'"), ("False", "'off'")):
        host.configure(inputs=[{"type": "journal", "read_from_tail": text}])
        assert f"read_from_tail: {expected}" in host.files()["/etc/fluent-bit/custodes.yaml"]


def test_notes_about_accepted_options(host: Host) -> None:
    assert host.configure(check_mode=True)["remarks"] == []
    assert host.configure(state="absent", primary=None, secondary=None, inputs=[])["remarks"] == []


def test_an_option_stays_a_risk_after_its_installation(host: Host) -> None:
    s3 = {"bucket": "logs", "region": "eu-central-1"}
    with pytest.raises(RiskError, match="custodes_accept_risks=unverified_s3_copy"):
        host.configure(s3=s3)
    assert not host.files()
    host.consent = Consent(read={ACCEPT: "unverified_s3_copy"}.get)
    host.configure(s3=s3)
    host.consent = Consent()
    with pytest.raises(RiskError, match="custodes_accept_risks=unverified_s3_copy"):
        host.configure(s3=s3)


def test_the_configuration_is_not_validated_if_fluent_bit_is_missing(host: Host) -> None:
    result = host.configure(binary="/nowhere", unit=None)
    assert (result["changed"], result["validated"]) == (True, False)


@pytest.mark.parametrize(("name", "count"), [("HOME", 1), ("TEAM", 0), ("PW", 0), ("NODE_NAME", 0), ("HOSTNAME", 0)])
def test_manifest_notes_a_variable_that_is_not_provided(host: Host, name: str, count: int) -> None:
    user = f"a${{{name}}}b"
    output = {"type": "opensearch", "host": "10.0.0.2", "port": 9200, "index": "logs", "user": user, "token_env": "PW"}
    result = host.configure(unit=None, manifest="/out.yaml", secrets={"TEAM": "blue"}, secondary=output)
    assert user in result["config_map"]
    assert sum(f"http_user contains ${{{name}}}" in note.text for note in result["remarks"]) == count


def test_only_the_manifest_is_written(host: Host, tmp_path: Path) -> None:
    manifest = "/out.yaml"
    options: dict[str, Any] = {"unit": None, "manifest": manifest, "secrets": {}}
    assert [host.configure(check_mode=check_mode, **options)["changed"] for check_mode in (True, False, False)] == [
        True,
        True,
        False,
    ]
    assert yaml.safe_load((tmp_path / "out.yaml").read_text())["metadata"]["namespace"] == "logging"
    assert host.files() == {}
    assert host.environment["LOKI_TOKEN"]
    assert host.configure(state="absent", **options)["changed"]
    assert not (tmp_path / "out.yaml").exists()


@pytest.mark.parametrize(
    ("changed", "message"),
    [
        (
            {"inputs": [{"type": "journal", "tag": "x"}]},
            "Input 0 has unknown options: tag. Valid options: cert_file, ",
        ),
        ({"inputs": [{"type": "journal", "read_from_tail": "perhaps"}]}, "read_from_tail is not a boolean"),
        ({"inputs": [{"type": "files", "path": "/x", "read_from_tail": True}]}, "which only the journal type supports"),
        ({"primary": {"type": "loki", "token": SECRET}}, "The primary output has unknown options: token."),
        ({"secondary": {"type": "http", "host": "x", "port": "https"}}, "port is not a number: 'https'"),
        ({"secondary": {"type": "http", "host": "x", "port": 1, "tls": "maybe"}}, "tls is not a boolean"),
        ({"primary": {"type": "loki", "token_env": "eyJ-x.y"}}, "must be the name of an environment variable"),
        ({"primary": {"type": "loki", "labels": ["a"]}}, "labels are not a dictionary"),
        ({"secrets": {"LOKI TOKEN": SECRET}}, "The name of a secret is not a valid variable name"),
        ({"secrets": {}}, "LOKI_TOKEN, which is not set"),
        ({"secondary": {"type": "kafka", "host": "x", "port": 1}}, "has the unknown type 'kafka'"),
        ({"local_file": {"size": 1}}, "local_file has unknown options: size"),
    ],
)
def test_invalid_options_change_nothing(host: Host, changed: dict[str, Any], message: str) -> None:
    host.configure()
    before = host.files()
    with pytest.raises(LogsError, match=message) as raised:
        host.configure(**changed)
    assert SECRET not in str(raised.value)
    assert host.files() == before
    assert host.commands == []


@pytest.mark.parametrize(
    "response", [b"SSH-2.0-OpenSSH_9.2\r\n", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nx", b""]
)
def test_another_service_on_the_metrics_port_does_not_count_as_ready(response: bytes) -> None:
    with serving(response) as server:
        assert not install.metrics_ready(f"http://127.0.0.1:{server.port}/api/v2/metrics/prometheus")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to another user")
def test_diff_shows_neither_a_file_of_another_user_nor_the_target_of_a_link(host: Host) -> None:
    host.configure()
    config, private = host.root / "etc/fluent-bit/custodes.yaml", host.root / "private"
    config.write_text("of another user")
    os.chown(config, 65533, 65533)
    (diff,) = host.configure()["diff"]
    assert "not shown" in diff["before"]
    private.write_text("of root")
    config.unlink()
    config.symlink_to(private)
    os.lchown(config, 65533, 65533)
    with pytest.raises(LogsError, match="is a link, which is not followed"):
        host.configure()


def test_diff_does_not_show_a_unit_that_the_operator_wrote(host: Host) -> None:
    host.configure()
    (host.root / "etc/systemd/system/fluent-bit.service").write_text("[Unit]\nEnvironment=LICENSE=sesame\n")
    assert "sesame" not in str(host.configure()["diff"])


def test_rollback_restores_the_previous_mode(host: Host) -> None:
    unit = host.root / "etc/systemd/system/fluent-bit.service"
    unit.parent.mkdir(parents=True)
    unit.touch(0o600)
    host.failing_commands = {"restart"}
    with pytest.raises(LogsError, match="previous files were restored"):
        host.configure()
    assert stat.S_IMODE(unit.stat().st_mode) == 0o600
