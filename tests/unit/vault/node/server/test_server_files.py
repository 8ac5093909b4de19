# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that Vault and systemd validate the files of a Vault server before they are written."""

from __future__ import annotations

import os
import stat
from collections.abc import Sequence
from pathlib import Path

import pytest
import yaml
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import VaultConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server import files as server_files
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.server.files import (
    STAGE,
    Account,
    Certificate,
    DesiredState,
    Directory,
    Outcome,
    ServerFiles,
    account,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.start import check as start
from unit.fake_systemd import FakeSystemd

KEY = "-----BEGIN PRIVATE KEY-----\ns3cret-key\n"
SECRET = 'AWS_SECRET_ACCESS_KEY="s3cret"\n'


class Host(FakeSystemd):
    """Simulate a host in a directory, with configurable results of Vault and systemd."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.outcome, self.scopes = start.Outcome("passed", ""), []
        self.verified, self.has_creds = (0, "", ""), False
        super().__init__()
        self.staged: dict[str, tuple[str, int]] = {}
        (root / "vault").touch()
        self.user = Account("vault", os.geteuid(), os.getegid())

    def path(self, name: str) -> str:
        return str(self.root / name)

    def run_other(self, command: Sequence[str], _environment: object) -> Completed:
        if command[0] == "systemd-creds":
            assert "--with-key=host" in command
            return Completed(0, Path(command[-2]).read_bytes().hex()) if self.has_creds else Completed(127)
        assert Path(command[-1]).read_text() == "[Unit]\n"
        return Completed(*self.verified)

    def check_start(self, _service, scope):
        self.scopes.append(scope)
        stage = Path(scope.replacements[self.path("etc/vault.hcl")]).parent
        self.staged = {
            file.name: (file.read_text() if file.is_file() else "", stat.S_IMODE(file.stat().st_mode))
            for file in stage.iterdir()
        }
        return self.outcome

    def files(self, *, check: bool = False, **overrides: str) -> ServerFiles:
        desired = DesiredState(
            program=self.path("vault"),
            user=self.user.name,
            directories=[
                Directory(self.path("etc"), "0755"),
                Directory(self.path("etc/tls")),
                Directory(self.path("data"), "0700", user_owned=True),
            ],
            certificates=[
                Certificate(self.path("etc/ca.pem"), "ca.pem", "0644", overrides.get("ca", "authority\n")),
                Certificate(self.path("etc/tls/server.key"), "server.key", content=overrides.get("key", KEY)),
                Certificate(self.path("etc/tls/server.pem"), "server.pem", content=overrides.get("chain", "")),
            ],
            environment_file=self.path("etc/vault.env"),
            environment_content=overrides.get("environment", SECRET),
            config_file=self.path("etc/vault.hcl"),
            config=overrides.get("config", "ui = false\n"),
            validation_config=f'path = "{STAGE}/data"\n',
            unit_file=self.path("vault.service"),
            unit="[Unit]\n",
            backup_directory=overrides.get("backups", ""),
            former_environment_file=self.path("former.env"),
        )
        return ServerFiles(desired, self.user, self, (os.geteuid(), os.getegid()), check=check)

    def apply(self, *, check: bool = False, **overrides: str) -> Outcome:
        return self.files(check=check, **overrides).apply()

    def tree(self) -> dict[str, int]:
        paths = sorted(path for path in self.root.rglob("*") if path.name != "vault")
        return {str(path.relative_to(self.root)): stat.S_IMODE(path.stat().st_mode) for path in paths}


@pytest.fixture
def host(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Host:
    (tmp_path / "tmp").mkdir()
    (tmp_path / "host").mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "tmp"))
    return Host(tmp_path / "host")


def get_changed_paths(host: Host, outcome: Outcome) -> list[str]:
    return [os.path.relpath(path, host.root) for path in outcome.changed]


MANAGED_PATHS = ["etc", "etc/tls", "data", "etc/ca.pem", "etc/tls/server.key", "etc/vault.env", "etc/vault.hcl"]


def test_check_mode_predicts_the_changes_and_a_second_run_changes_nothing(host: Host) -> None:
    predicted = host.apply(check=True)
    assert host.tree() == {}
    result = host.apply()
    assert predicted == result
    assert get_changed_paths(host, result) == [*MANAGED_PATHS, "vault.service"]
    assert host.tree() == {
        "data": 0o700,
        "etc": 0o755,
        "etc/ca.pem": 0o644,
        "etc/tls": 0o750,
        "etc/tls/server.key": 0o640,
        "etc/vault.env": 0o600,
        "etc/vault.hcl": 0o640,
        "vault.service": 0o644,
    }
    for check in (True, False):
        assert host.apply(check=check) == Outcome([], [])


@pytest.fixture(autouse=True)
def _simulate_the_second_server(monkeypatch):
    monkeypatch.setattr(server_files, "check_start", lambda host, service, scope: host.check_start(service, scope))


def test_a_second_server_tries_all_files_and_leaves_no_copies(host: Host) -> None:
    host.apply(check=True)
    assert {name: mode for name, (_text, mode) in host.staged.items()} == {
        "ca.pem": 0o640,
        "server.key": 0o640,
        "vault.hcl": 0o640,
        "vault.env": 0o600,
        "unit": 0o600,
    }
    (verify,) = host.commands
    stage = str(Path(verify[-1]).parent)
    assert host.staged["vault.hcl"][0] == f'path = "{stage}/data"\n'
    assert host.staged["vault.env"][0] == SECRET
    assert not Path(stage).exists()


def test_validates_an_unchanged_config_because_the_binary_may_be_new(host: Host) -> None:
    host.apply()
    host.apply()
    assert len(host.scopes) == 2


@pytest.mark.parametrize(
    "outcome",
    [
        start.Outcome("failed", "The cause.", has_failed=True),
        start.Outcome("not checked", "The cause.", has_failed=True),
        start.Outcome("passed", "", ignored_options="The cause"),
    ],
)
def test_does_not_write_a_configuration_that_vault_refuses(host: Host, outcome) -> None:
    host.apply()
    before = host.tree()
    host.outcome = outcome
    with pytest.raises(VaultConfigError, match=r"vault\.hcl: The cause\. The current"):
        host.apply(config="ui = true\n", key="another key\n")
    assert host.tree() == before
    assert (host.root / "etc/vault.hcl").read_text() == "ui = false\n"
    assert list((host.root.parent / "tmp").iterdir()) == []


def test_keeps_a_private_copy_of_each_replaced_file(host, tmp_path):
    backups = tmp_path / "backups"
    host.apply(backups=str(backups))
    host.apply(backups=str(backups), config="ui = true\n", check=True)
    assert not backups.exists()
    host.apply(backups=str(backups), config="ui = true\n", key="another key\n")
    (directory,) = backups.iterdir()
    assert {file.read_text() for file in directory.iterdir()} == {"ui = false\n", KEY}
    assert {stat.S_IMODE(path.stat().st_mode) for path in (directory, *directory.iterdir())} == {0o700, 0o600}


def test_a_replaced_key_stays_only_encrypted_if_the_host_can_do_that(host, tmp_path):
    host.has_creds = True
    for key in (KEY, "another key\n"):
        host.apply(backups=str(tmp_path / "backups"), key=key)
    (copy,) = tmp_path.glob("backups/*/*")
    assert (copy.suffix, copy.read_text()) == (".cred", KEY.encode().hex())


def test_does_not_write_a_unit_that_systemd_refuses(host: Host) -> None:
    host.verified = (1, "", "vault.service: Unknown key")
    with pytest.raises(VaultConfigError, match=r"systemd rejects vault.service: .*Unknown key\sNothing was changed"):
        host.apply()
    assert host.tree() == {}


@pytest.mark.parametrize("absent", ["program", "user"])
def test_check_mode_skips_the_validation_before_the_installation(host: Host, absent: str) -> None:
    if absent == "program":
        (host.root / "vault").unlink()
    else:
        host.user = Account("vault", -1, -1)
    assert get_changed_paths(host, host.apply(check=True)) == [*MANAGED_PATHS, "vault.service"]
    assert host.commands == []


def test_diff_hides_secrets(host: Host) -> None:
    host.apply()
    result = host.apply(check=True, config="ui = true\n", key="another key\n")
    assert get_changed_paths(host, result) == ["etc/tls/server.key", "etc/vault.hcl"]
    assert [(diff["before"], diff["after"]) for diff in result.diff] == [
        ("(hidden)\n", "(hidden)\nnew\n"),
        ("ui = false\n", "ui = true\n"),
    ]


def test_diff_omits_a_configuration_that_the_role_did_not_write(host: Host) -> None:
    host.apply(config='storage "postgresql" { connection_url = "postgres://vault:s3cret@db" }\n')
    managed = "# Managed by Ansible (role custodes.security_dr.vault_server).\nui = true\n"
    (diff,) = host.apply(check=True, config=managed).diff
    assert "not shown" in diff["before"]
    assert diff["after"] == managed


def test_corrects_modes(host: Host) -> None:
    host.apply()
    (host.root / "data").chmod(0o755)
    (host.root / "etc/vault.env").chmod(0o644)
    assert get_changed_paths(host, host.apply()) == ["data", "etc/vault.env"]
    assert (host.tree()["data"], host.tree()["etc/vault.env"]) == (0o700, 0o600)


def test_refuses_a_link_instead_of_a_directory(host: Host, tmp_path: Path) -> None:
    (tmp_path / "elsewhere").mkdir(mode=0o711)
    (host.root / "data").symlink_to(tmp_path / "elsewhere")
    with pytest.raises(VaultConfigError, match=f"Cannot create the directory {host.path('data')}: "):
        host.apply()
    assert stat.S_IMODE((tmp_path / "elsewhere").stat().st_mode) == 0o711


@pytest.mark.parametrize("changed", ["vault", "etc/vault.env", "etc/vault.hcl", "vault.service"])
def test_detects_changes_since_the_start_of_vault(host: Host, changed: str) -> None:
    files = host.files()
    files.apply()
    started_file, file = host.root / "started", host.root / changed
    assert files.newer_than(str(started_file)), "Vault was never started"
    started_file.touch()
    latest_ctime = max(path.stat().st_ctime for path in host.root.rglob("*"))
    os.utime(started_file, (latest_ctime, latest_ctime))
    assert not files.newer_than(str(started_file))
    while file.stat().st_ctime <= latest_ctime:
        file.chmod(stat.S_IMODE(file.stat().st_mode))
    assert files.newer_than(str(started_file))


def test_ignores_a_start_time_that_the_vault_user_can_change(host: Host) -> None:
    files = host.files()
    files.apply()
    started_file = host.root / "started"
    started_file.touch()
    os.utime(started_file, (2**31, 2**31))
    assert not files.newer_than(str(started_file))
    files._root = (os.geteuid() + 1, 0)
    assert files.newer_than(str(started_file))


def test_private_key_is_not_written_to_a_public_file(host: Host) -> None:
    with pytest.raises(VaultConfigError, match=r"ca\.pem: the content includes a private key"):
        host.apply(ca=f"authority\n{KEY}")
    assert host.tree() == {}


def test_unit_records_the_start_time_as_root() -> None:
    role = Path(__file__).resolve().parents[5] / "roles/vault_server"
    unit = (role / "templates/vault.service.j2").read_text()
    started_file = yaml.safe_load((role / "vars/main.yml").read_text())["__vault_server_started_file"]
    assert "ExecStartPre=+/usr/bin/touch {{ __vault_server_started_file }}\n" in unit
    assert Path(started_file).parent == Path("/run")


def test_new_certificates_do_not_require_a_restart(host: Host) -> None:
    files = host.files()
    files.apply()
    started_file = host.root / "started"
    started_file.touch()
    now = max(path.stat().st_ctime for path in host.root.rglob("*")) + 10
    os.utime(started_file, (now, now))
    host.apply(key="another key\n")
    assert not files.newer_than(str(started_file))


def test_missing_account_fails_except_in_check_mode() -> None:
    assert account("no-such-user", check=True) == Account("no-such-user", -1, -1)
    with pytest.raises(VaultConfigError, match="The user no-such-user or the group no-such-user does not exist"):
        account("no-such-user")


def test_private_directory_with_other_files_is_not_opened(host: Host) -> None:
    (host.root / "etc").mkdir(0o750)
    (other := host.root / "etc/gcp.json").touch()
    other.chmod(0o644)
    with pytest.raises(VaultConfigError, match=r"every user could then read 'gcp\.json'"):
        host.apply()
    other.chmod(0o640)
    host.apply()


def test_file_that_is_replaced_during_the_validation_is_written_again(host: Host) -> None:
    host.apply()
    files, environment = host.files(), host.root / "etc/vault.env"

    def replace_environment(*_call: object):
        environment.write_text("LD_PRELOAD=x")
        return host.outcome

    host.check_start = replace_environment
    assert files.apply().changed == [str(environment)]
    assert environment.read_text() == SECRET


def test_the_unit_takes_no_environment_from_a_directory_that_a_package_gives_away() -> None:
    role = Path(__file__).resolve().parents[5] / "roles/vault_server"
    variables = yaml.safe_load((role / "vars/main.yml").read_text())
    directory = Path(variables["__vault_server_environment_file"]).parent
    assert directory.parent == Path("/etc")
    assert directory not in [Path(one["config_directory"]) for one in variables["__vault_server_products"].values()]


@pytest.mark.parametrize("is_ours", [False, True])
def test_the_former_environment_protects_the_seal_key_and_goes_if_it_is_ours(host: Host, is_ours: bool) -> None:
    seal = 'seal "static" { current_key_id = "1", current_key = "env://KEY" }\n'
    header = "# Managed by Ansible (role custodes.security_dr.vault_server).\n" if is_ours else ""
    host.apply(config=seal, environment=f'{header}KEY="first"\n')
    former = (host.root / "etc/vault.env").rename(host.root / "former.env")
    with pytest.raises(VaultConfigError, match="static seal key would be replaced"):
        host.files(config=seal, environment='KEY="second"\n').apply(protect_data=True)
    assert former.exists()
    files = host.files(config=seal, environment='KEY="first"\n', backups=host.path("backups"))
    assert "first" not in str(files.apply(protect_data=True).diff)
    assert (former.exists(), len(list(host.root.glob("backups/*/*former.env")))) == (not is_ours, is_ours)
    assert files.apply(protect_data=True) == Outcome([], [])


def test_a_key_file_may_change_only_in_a_rotation(host: Host) -> None:
    key, previous = host.root / "key", host.root / "previous"
    seal = f'seal "static" {{ current_key_id = "1", current_key = "file://{key}" }}\n'
    rotated = seal.replace('"1"', f'"2", previous_key_id = "1", previous_key = "file://{previous}"')
    key.write_text("s3cret-1\n")
    host.apply(config=seal)
    assert host.files(config=seal).apply(protect_data=True).changed == []

    key.write_text("s3cret-2\n")
    previous.write_text("typo\n")
    for config in (seal, rotated):
        with pytest.raises(VaultConfigError, match="seal key would be replaced"):
            host.files(config=config).apply(protect_data=True)

    previous.write_text("s3cret-1\n")
    assert host.path("etc/vault.hcl") in host.files(config=rotated).apply(protect_data=True).changed
    assert host.files(config=rotated).apply(protect_data=True).changed == []
    assert not any("s3cret-" in file.read_text() for file in host.root.glob("etc/seal*"))


def test_a_node_without_a_record_of_its_key_file_gets_one(host: Host) -> None:
    (host.root / "key").write_text("s3cret-1\n")
    seal = f'seal "static" {{ current_key_id = "1", current_key = "file://{host.root}/key" }}\n'
    host.apply(config=seal)
    (host.root / "etc/seal-keys.sha256").unlink()
    assert get_changed_paths(host, host.files(config=seal).apply(protect_data=True)) == ["etc/seal-keys.sha256"]
    assert host.tree()["etc/seal-keys.sha256"] == 0o600
