# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that no destination of the trust_store module loses content. systemctl and containerd are simulated.

tests/pki/test_trust_store_clients.py tests the real programs.
"""

from __future__ import annotations

import os
import subprocess
from datetime import datetime, timezone
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import split_bundle
from cryptography.hazmat.primitives.serialization import Encoding
from unit.modules.runner import Runner
from unit.pki.test_trust_store import DISTRIBUTION, NEW, OLD, Host, fingerprint, make_root

pytestmark = pytest.mark.slow

SECRET = b"s3cr3t"
BOTH = [make_root("old", OLD), make_root("new", NEW)]
WITHOUT_OLD = [make_root("old", OLD, "absent"), make_root("new", NEW)]
UNIT = "Id=app.service\nLoadState=loaded\n"
DOCKER = {"name": "registry:5000", "runtime": "docker"}
CONTAINERD = {**DOCKER, "runtime": "containerd"}
DROP_IN = "etc/systemd/system/app.service.d/custodes-trust-store.conf"
FOREIGN = {
    "trusted": OLD.pem.replace(b" CERT", b" TRUSTED CERT"),
    "x509": OLD.pem.replace(b" CERT", b" X509 CERT"),
    "crl": OLD.pem + NEW.pem.replace(b"CERTIFICATE", b"X509 CRL"),
    "der": OLD.certificate.public_bytes(Encoding.DER),
    "utf-16": OLD.pem.decode().encode("utf-16"),
    "key": OLD.pem + OLD.key_pem,
    "key in a comment": b"".join(b"# " + line for line in OLD.key_pem.splitlines(True)) + OLD.pem,
    "key in a dump": b"Certificate:\n    Data:\n " + OLD.key_pem.replace(b"\n", b"\n ") + b"\n" + OLD.pem,
    "dump without certificate": OLD.pem + b"Certificate:\n    Data:\n        " + SECRET,
    "truncated": OLD.pem + NEW.pem[:100],
    "text": b"password=" + SECRET + b"\n" + OLD.pem,
    "only comments": b"#" + SECRET,
}


@pytest.fixture
def host(tmp_path: Path) -> Host:
    return Host(tmp_path)


@pytest.fixture
def module(host: Host, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> Runner:
    programs = {
        "update-ca-certificates": f"cat {tmp_path}/distribution {host.anchors}/*.crt > {host.bundle}; true",
        "systemctl": f"cat {tmp_path}/unit",
        "containerd": f"cat {tmp_path}/config",
    }
    for name, command in programs.items():
        write(tmp_path / "bin" / name, f"#!/bin/sh\n{command}\n".encode()).chmod(0o755)
    write(tmp_path / "distribution", DISTRIBUTION.pem)
    write(tmp_path / "unit", UNIT.encode())
    write(
        tmp_path / "config", f'[plugins.cri.registry]\n config_path = "/x:{tmp_path}/etc/containerd//certs.d"'.encode()
    )
    monkeypatch.setenv("PATH", f"{tmp_path / 'bin'}:{os.environ['PATH']}")
    now = datetime.now(timezone.utc).isoformat()
    scan = [{"name": "www:443", "anchor": {"fingerprint_sha256": fingerprint(NEW)}, "checked_at": now}]
    runner = Runner(capsys, "trust_store", roots=BOTH, endpoint_scan=scan)
    monkeypatch.setattr(runner.module, "ROOT", str(tmp_path))
    monkeypatch.setattr(runner.module, "check_signatures", lambda *_arguments: None)
    return runner


def write(path: Path, data: bytes) -> Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(data)
    return path


def read_roots(path: Path) -> set[str]:
    return set(split_bundle(path.read_bytes(), "test bundle"))


@pytest.mark.parametrize("kind", FOREIGN)
def test_foreign_content_is_neither_replaced_nor_shown(module: Runner, tmp_path: Path, kind: str) -> None:
    destinations = {
        "app.pem": {"bundles": [{"path": str(tmp_path / "app.pem")}]},
        "usr/local/share/ca-certificates/old.crt": {},
        "etc/docker/certs.d/registry:5000/custodes.crt": {"registries": [DOCKER]},
        "etc/ssl/custodes/app.service.pem": {"environment_services": ["app"]},
        DROP_IN: {"environment_services": ["app"]},
    }
    for name, options in destinations.items():
        path = write(tmp_path / name, FOREIGN[kind])
        for roots in (BOTH, WITHOUT_OLD[:1]):
            assert f" {path}: " in module.fails(roots=roots, **options)["msg"]
        assert path.read_bytes() == FOREIGN[kind]
        path.unlink()
    assert SECRET.decode() not in module.output
    assert OLD.key_pem.splitlines()[1].decode() not in module.output


def test_comments_and_descriptions_are_replaced(module: Runner, tmp_path: Path) -> None:
    command = ["openssl", "x509", "-text", "-subject", "-issuer", "-fingerprint"]
    dump = subprocess.run(command, input=OLD.pem, capture_output=True, check=True).stdout
    for data in (
        b"",
        dump,
        b"\xef\xbb\xbf" + OLD.pem.replace(b"\n", b"\r\n") + b"\xef\xbb\xbf" + NEW.pem.rstrip(),
        b"# \xe4 " + SECRET + b"\n\nOld root\n========\n" + OLD.pem + b"# The end",
        b"Bag Attributes\n    friendlyName: old\nsubject=CN = Old\n" + OLD.pem,
    ):
        path = write(tmp_path / "app.pem", data)
        assert module(bundles=[{"path": str(path)}], system=False)["changed"]
        assert read_roots(path) == {fingerprint(OLD), fingerprint(NEW)}
    assert SECRET.decode() not in module.output


def test_certificate_appended_to_a_bundle_with_system_roots_is_kept(module: Runner, tmp_path: Path) -> None:
    path = tmp_path / "app.pem"
    options = {"roots": BOTH[:1], "bundles": [{"path": str(path), "system": True}]}
    module(**options)
    write(path, path.read_bytes() + NEW.pem)
    assert fingerprint(NEW) in module.fails(**options)["msg"]


def test_bundle_gets_the_system_roots_after_the_update(module: Runner, host: Host, tmp_path: Path) -> None:
    write(host.anchors / "theirs.crt", NEW.pem)
    module.check_and_apply_twice(roots=BOTH[:1], bundles=[{"path": str(tmp_path / "app.pem"), "system": True}])
    assert fingerprint(NEW) in read_roots(tmp_path / "app.pem")


def test_link_of_another_root_with_the_same_name_is_kept(module: Runner, host: Host, tmp_path: Path) -> None:
    (host.links / "old.pem").symlink_to(tmp_path / "distribution")
    assert "old.pem has a certificate that would be removed" in module.fails()["msg"]
    assert not module(roots=WITHOUT_OLD[:1])["changed"]


@pytest.mark.parametrize("damaged", [NEW.pem[:100] + b"\n", *(NEW.pem.replace(b"MII", x, 1) for x in (b"M*I", b"MAA"))])
def test_damaged_system_root_hides_no_other(module: Runner, host: Host, tmp_path: Path, damaged: bytes) -> None:
    write(host.anchors / "a.crt", damaged)
    result = module.fails(roots=BOTH[:1], bundles=[{"path": str(tmp_path / "app.pem"), "system": True}])
    assert "1 damaged certificate" in result["remarks"][0]["text"]
    assert read_roots(tmp_path / "app.pem") == {fingerprint(OLD), fingerprint(DISTRIBUTION)}


def test_removal_finds_a_root_with_trust_settings(module: Runner, host: Host) -> None:
    module()
    command = ["openssl", "x509", "-addtrust", "serverAuth"]
    write(host.anchors / "theirs.crt", subprocess.run(command, input=OLD.pem, capture_output=True, check=True).stdout)
    assert "theirs.crt also contains it" in module.fails(roots=WITHOUT_OLD)["msg"]


def test_directory_of_another_distribution_is_ignored(module: Runner, host: Host, tmp_path: Path) -> None:
    for name in ("ca-trust/source/anchors", "trust/anchors"):
        (tmp_path / "etc/pki" / name).mkdir(parents=True)
    host.anchors.rmdir()
    assert module().get("system_bundle") == str(host.bundle)
    assert fingerprint(OLD) in host.trusted_fingerprints


@pytest.mark.parametrize("other", ["/app.pem", "etc/../app.pem", "link"])
def test_two_paths_of_one_file(module: Runner, tmp_path: Path, other: str) -> None:
    (tmp_path / "link").symlink_to("app.pem")
    first, second = {"path": f"{tmp_path}/app.pem"}, {"path": f"{tmp_path}/{other}"}
    assert "has other options" in module.fails(bundles=[first, {**second, "system": True}])["msg"]
    assert module(bundles=[first, second], system=False)["changed_files"] == [first["path"]]


@pytest.mark.parametrize("name", ["link", "etc/ssl//certs/old.pem", "usr/local/share/ca-certificates/app.crt"])
def test_bundle_in_the_system_trust_store_fails(module: Runner, host: Host, tmp_path: Path, name: str) -> None:
    (tmp_path / "link").symlink_to(host.bundle)
    assert "that would change" in module.fails(bundles=[{"path": f"{tmp_path}/{name}", "system": True}])["msg"]


def test_service_needs_a_restart_until_its_marker_is_removed(module: Runner, tmp_path: Path) -> None:
    module.options |= {"environment_services": ["app", "app.service"], "reload_marker": str(tmp_path / "marker")}
    assert [result["restart_pending"] for result in module.check_and_apply_twice()] == [["app.service"]] * 4
    bundle = tmp_path / "etc/ssl/custodes/app.service.pem"
    assert f"Environment=NODE_EXTRA_CA_CERTS={bundle}\n" in (tmp_path / DROP_IN).read_text()
    (tmp_path / "marker.app.service").unlink()
    write(tmp_path / "unit", f"{UNIT}Environment=REQUESTS_CA_BUNDLE={bundle} A=b".encode())
    assert module(registries=[DOCKER])["restart_pending"] == []
    assert module(roots=WITHOUT_OLD)["restart_pending"] == ["app.service"]
    assert read_roots(bundle) == {fingerprint(NEW), fingerprint(DISTRIBUTION)}


@pytest.mark.parametrize(
    ("setting", "reason"),
    [
        ("LoadState=not-found", "as not-found"),
        ('Environment=TOKEN=s3cr3t "REQUESTS_CA_BUNDLE=/their roots"', "configures it in Environment="),
        ("EnvironmentFiles={}/*.env (ignore_errors=yes)", "app.env"),
        ("UnsetEnvironment=NODE_EXTRA_CA_CERTS", "UnsetEnvironment="),
    ],
)
def test_service_with_other_settings_fails(module: Runner, tmp_path: Path, setting: str, reason: str) -> None:
    write(tmp_path / "app.env", b"TOKEN=s3cr3t\nNODE_EXTRA_CA_CERTS='/theirs.pem'\n")
    unit = "Id=app.service\n" if "LoadState" in setting else UNIT
    write(tmp_path / "unit", (unit + setting.format(tmp_path)).encode())
    assert reason in module.fails(environment_services=["app"], check=True)["msg"]
    assert SECRET.decode() not in module.output


def test_root_in_another_file_of_a_registry_is_not_reported_as_removed(module: Runner, tmp_path: Path) -> None:
    theirs = write(tmp_path / "etc/docker/certs.d/registry:5000/ca.crt", OLD.pem)
    module.options |= {"roots": WITHOUT_OLD, "registries": [DOCKER]}
    assert "ca.crt also contains it" in module.fails(check=True)["msg"]
    module.check_and_apply_twice(bundles=[{"path": str(theirs)}])


def test_settings_of_containerd_are_respected(module: Runner, tmp_path: Path) -> None:
    module.options |= {"system": False, "registries": [CONTAINERD]}
    base = tmp_path / "etc/containerd/certs.d"
    (base / "_default").mkdir(parents=True)
    assert "would stop using the settings" in module.fails()["msg"]
    hosts = write(base / "registry_5000_/hosts.toml", b'# ca = "custodes.crt"\nca = "theirs.crt" # "custodes.crt"')
    assert "would ignore" in module.fails()["msg"]
    write(hosts, b"ca = [\n 'theirs.crt',\n './custodes.crt',\n]")
    assert module()["changed_files"] == [str(hosts.with_name("custodes.crt"))]
    assert "would have no roots" in module.fails(roots=[{**root, "state": "absent"} for root in BOTH])["msg"]
    write(tmp_path / "config", b'[plugins.cri.registry]\n config_path = ""')
    assert "shows config_path = ''" in module.fails()["msg"]
    assert not module(registries=[{**CONTAINERD, "directory": str(base)}]).get("failed")
    assert "invalid name" in module.fails(registries=[{**DOCKER, "name": "../x"}])["msg"]


def test_root_is_not_removed_if_a_neighbor_cannot_be_read(module: Runner, tmp_path: Path) -> None:
    module(registries=[DOCKER])
    os.mkfifo(tmp_path / "etc/docker/certs.d/registry:5000/ca.crt")
    assert "ca.crt" in module.fails(roots=WITHOUT_OLD, registries=[DOCKER])["msg"]


def test_oversized_files_are_refused_before_they_are_parsed(module: Runner, tmp_path: Path) -> None:
    bundle = write(tmp_path / "app.pem", b"\n" * (4 * 2**20 + 1))
    assert str(bundle) in module.fails(bundles=[{"path": str(bundle)}])["msg"]
