# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test that trust store changes are atomic and never remove unlisted certificates or required roots."""

from __future__ import annotations

import datetime as dt
import os
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import keystore as java
from ansible_collections.custodes.security_dr.plugins.module_utils.pki import system_store
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.chain import Bundle, verify_chain
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.keystore import Keystore
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import (
    check_endpoint_scan,
    parse_roots,
    split_bundle,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.store_files import BundleFile
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.system_store import SystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.trust_store import TrustStore
from cryptography.hazmat.primitives import hashes
from hypothesis import given
from hypothesis import strategies as st
from unit.fake_systemd import answer
from unit.modules.runner import Runner
from unit.pki.test_chain import DAY, NOW, CertPair, make_cert, make_namesake_cross_certificates

OLD, NEW, DISTRIBUTION = (make_cert(name, ca=True) for name in ("Old", "New", "Distribution"))
REBUILT = make_cert("Old", ca=True)
EXPIRED = make_cert("Ended", ca=True, valid_from=-9 * DAY, valid_until=-DAY)
Options = dict[str, Any]


def make_root(name: str, cert: CertPair, state: str = "present") -> Options:
    return {"name": name, "content": cert.pem.decode(), "state": state}


def fingerprint(cert: CertPair) -> str:
    return next(iter(split_bundle(cert.pem, "test bundle")))


class Host:
    """The trust store of a Debian host in a directory, with a simplified update program."""

    def __init__(self, directory: Path) -> None:
        self.anchors = directory / "usr/local/share/ca-certificates"
        self.links = directory / "etc/ssl/certs"
        self.bundle = self.links / "ca-certificates.crt"
        for path in (self.anchors, self.links):
            path.mkdir(parents=True)
        self.commands_run: list[str] = []
        self.update_failures: list[Callable[[], int]] = []
        self.update()

    def update(self) -> None:
        for file in self.anchors.glob("*.crt"):
            link = self.links / f"{file.stem}.pem"
            if not link.is_symlink():
                link.symlink_to(file)
        self.bundle.write_bytes(
            DISTRIBUTION.pem + b"".join(file.read_bytes() for file in sorted(self.anchors.iterdir()))
        )

    def run(self, command: Sequence[str]) -> Completed:
        self.commands_run.append(command[0])
        if command[0] == "update-ca-certificates":
            if self.update_failures:
                return Completed(self.update_failures.pop(0)(), "no space left")
            self.update()
        return Completed(0, "")

    @property
    def system(self) -> SystemStore:
        return SystemStore(str(self.anchors), str(self.bundle), ("update-ca-certificates",), str(self.links))

    def store(self, *roots: Options, **overrides: Any) -> TrustStore:
        return TrustStore(parse_roots(roots, NOW), self.system, self.run, **overrides)

    def apply(self, *roots: Options, bundles: Sequence[BundleFile] = ()) -> None:
        store = self.store(*roots)
        store.apply(store.plan(bundles))

    @property
    def trusted_fingerprints(self) -> set[str]:
        return set(split_bundle(self.bundle.read_bytes(), "test bundle"))

    def state(self) -> dict[str, tuple[bytes, int]]:
        files = [*self.anchors.rglob("*"), *self.links.rglob("*")]
        return {str(path): (path.read_bytes(), path.stat().st_mode) for path in files}


@pytest.fixture
def host(tmp_path: Path) -> Host:
    return Host(tmp_path)


class TestRoots:
    def test_reads_a_root_certificate(self) -> None:
        (root,) = parse_roots([make_root("example-2026", OLD)], NOW)
        assert (root.subject, root.fingerprint) == ("CN=Old", OLD.certificate.fingerprint(hashes.SHA256()).hex())
        assert root.not_after == OLD.certificate.not_valid_after_utc
        assert root.pem == OLD.pem

    @pytest.mark.parametrize(
        ("content", "reason"),
        [
            (make_cert("leaf").pem, "is not a CA certificate"),
            (make_cert("leaf", OLD).pem, "is not a CA certificate"),
            (make_cert("intermediate", OLD, ca=True).pem, "is not a root: CN=Old signed it"),
            (make_cert("early", ca=True, valid_from=DAY).pem, "is not valid before"),
            (OLD.pem + NEW.pem, "but contains 2"),
            (OLD.pem + OLD.pem, "but contains 2"),
            (OLD.pem + OLD.key_pem, "includes a private key"),
            (b"", "but contains 0"),
            (b"https://example.com/ca.pem", "but contains 0"),
            (OLD.pem.replace(b"BEGIN CERT", b"BEGIN TRUSTED CERT"), "exactly one PEM certificate"),
            (OLD.pem.replace(b"MII", b"MI*", 1), "is damaged"),
            (OLD.pem.replace(b"MII", b"MAA", 1), "is damaged"),
        ],
    )
    def test_invalid_content_fails(self, content: bytes, reason: str) -> None:
        with pytest.raises(TlsError, match=reason) as caught:
            parse_roots([{"name": "x", "content": content.decode(), "state": "present"}], NOW)
        assert "PRIVATE" not in str(caught.value)

    def test_expired_root_can_be_removed(self) -> None:
        expired_root = make_cert("ended", ca=True, valid_from=-9 * DAY, valid_until=-DAY)
        assert not parse_roots([make_root("x", expired_root, "absent")], NOW)[0].present

    def test_pinned_server_certificate_can_be_removed(self) -> None:
        assert parse_roots([make_root("x", make_cert("pinned"), "absent")], NOW)[0].to_dict()["state"] == "absent"

    def test_expired_root_is_detected(self) -> None:
        assert [root.expired for root in parse_roots([make_root("x", EXPIRED), make_root("y", OLD)], NOW)] == [
            True,
            False,
        ]

    @pytest.mark.parametrize("name", ["", "../x", "a b", "-x", "a/b", "x\n", "ü", "x" * 101])
    def test_invalid_names_fail(self, name: str) -> None:
        with pytest.raises(TlsError, match="is not a valid root name"):
            parse_roots([make_root(name, OLD)], NOW)

    def test_duplicate_roots_fail(self) -> None:
        with pytest.raises(TlsError, match="Two roots have the name Old"):
            parse_roots([make_root("old", OLD), make_root("Old", NEW)], NOW)
        with pytest.raises(TlsError, match="old and new are the same certificate"):
            parse_roots([make_root("old", OLD), make_root("new", OLD, "absent")], NOW)

    @given(st.text() | st.text().map(lambda text: f"-----BEGIN CERTIFICATE-----\n{text}\n-----END CERTIFICATE-----\n"))
    def test_arbitrary_content_fails(self, content: str) -> None:
        with pytest.raises(TlsError):
            parse_roots([{"name": "x", "content": content, "state": "present"}], NOW)

    @given(st.binary(max_size=60), st.lists(st.sampled_from([OLD, NEW, DISTRIBUTION]), max_size=5))
    def test_text_around_certificates_is_ignored(self, noise: bytes, given: list[CertPair]) -> None:
        noise = noise.replace(b"-", b"")
        result = split_bundle(noise.join([b"", *(cert.pem for cert in given), b""]), "test bundle")
        assert result == {fingerprint(cert): cert.pem for cert in given}


class TestEndpointScan:
    roots_to_remove = parse_roots([make_root("old", OLD, "absent")], NOW)

    def make_scan_result(self, cert: CertPair | None, **overrides: Any) -> Options:
        anchor = {"subject": "CN=it", "fingerprint_sha256": fingerprint(cert)} if cert else None
        return {"name": "www:443", "anchor": anchor, "checked_at": NOW.isoformat(), "reason": "", **overrides}

    def check(self, *endpoint_scan: Options, max_age: float = 3600) -> None:
        check_endpoint_scan(self.roots_to_remove, endpoint_scan, max_age, NOW)

    def test_endpoint_scan_without_the_old_root_passes(self) -> None:
        self.check(self.make_scan_result(NEW), self.make_scan_result(DISTRIBUTION))

    def test_root_is_removed_if_a_listed_root_has_the_same_key(self) -> None:
        renewed = make_cert("Old", ca=True, key=OLD.key)
        for bundle in (OLD.pem + renewed.pem, renewed.pem + OLD.pem):
            verdict = verify_chain([make_cert("www", OLD).certificate], Bundle(bundle, "the bundle"))
            scan = [self.make_scan_result(None, **verdict.to_dict())]
            check_endpoint_scan(self.roots_to_remove, scan, 3600, NOW, parse_roots([make_root("new", renewed)], NOW))
            # The scan's bundle has the renewed root, but this host does not.
            with pytest.raises(TlsError, match="still chains to old"):
                check_endpoint_scan(self.roots_to_remove, scan, 3600, NOW, parse_roots([make_root("new", NEW)], NOW))

    def test_intermediate_is_removed_only_if_the_server_sends_it(self) -> None:
        intermediate = make_cert("Intermediate", NEW, ca=True)
        bundle, leaf = Bundle(NEW.pem + intermediate.pem, "the bundle"), make_cert("www", intermediate).certificate
        self.roots_to_remove = parse_roots([make_root("sub", intermediate, "absent")], NOW)
        self.check(self.make_scan_result(None, **verify_chain([leaf, intermediate.certificate], bundle).to_dict()))
        with pytest.raises(TlsError, match="does not send the intermediate sub"):
            self.check(self.make_scan_result(None, **verify_chain([leaf], bundle).to_dict()))

    def test_endpoint_scan_is_not_needed_without_a_removal(self) -> None:
        check_endpoint_scan([], [], 3600, NOW)

    @pytest.mark.parametrize(
        ("overrides", "reason"),
        [
            ({"anchor": {"fingerprint_sha256": fingerprint(OLD)}}, "www:443 still chains to old"),
            ({"anchor": None, "reason": "It cannot be reached."}, "chains to: It cannot be reached. old stays trusted"),
            ({"checked_at": (NOW - dt.timedelta(hours=2)).isoformat()}, "clock by 7200 s"),
            ({"checked_at": (NOW + dt.timedelta(hours=2)).isoformat()}, "clock by 7200 s"),
            ({"checked_at": "yesterday"}, "is not a tls_endpoint_info result"),
            ({"checked_at": "2026-11-27T09:00:00"}, "is not a tls_endpoint_info result"),
            ({"checked_at": None}, "is not a tls_endpoint_info result"),
            ({"anchor": {}, "reason": ""}, "chains to: no reason was given"),
            ({"anchor": {"subject": "x"}}, "is not a tls_endpoint_info result"),
            ({"anchor": "x"}, "is not a tls_endpoint_info result"),
        ],
    )
    def test_root_is_not_removed(self, overrides: Options, reason: str) -> None:
        with pytest.raises(TlsError, match=reason):
            self.check(self.make_scan_result(NEW), self.make_scan_result(NEW, **overrides))

    def test_empty_endpoint_scan_fails(self) -> None:
        with pytest.raises(TlsError, match="without an endpoint scan"):
            self.check()

    def test_endpoint_scan_without_times_fails(self) -> None:
        scan_result = self.make_scan_result(NEW)
        del scan_result["checked_at"]
        with pytest.raises(TlsError, match="checked_at"):
            self.check(scan_result)


class TestSystem:
    def test_trust_two_roots_then_remove_one(self, host: Host) -> None:
        host.apply(make_root("old", OLD))
        host.apply(make_root("old", OLD), make_root("new", NEW))
        assert host.trusted_fingerprints == {fingerprint(cert) for cert in (DISTRIBUTION, OLD, NEW)}
        host.apply(make_root("old", OLD, "absent"), make_root("new", NEW))
        assert host.trusted_fingerprints == {fingerprint(cert) for cert in (DISTRIBUTION, NEW)}
        assert not (host.links / "old.pem").is_symlink()
        assert host.commands_run[-1] == "openssl"
        assert not host.store(make_root("old", OLD, "absent"), make_root("new", NEW)).plan().changed

    def test_new_file_is_world_readable(self, host: Host) -> None:
        host.apply(make_root("old", OLD))
        assert (host.anchors / "old.crt").stat().st_mode & 0o777 == 0o644

    def test_plan_lists_removed_roots(self, host: Host) -> None:
        absent = make_root("old", OLD, "absent")
        assert host.store(absent).plan().roots_to_remove == []
        host.apply(make_root("old", OLD))
        assert [root.name for root in host.store(absent).plan().roots_to_remove] == ["old"]
        # Interrupted before the update.
        (host.anchors / "old.crt").unlink()
        assert [root.name for root in host.store(absent).plan().roots_to_remove] == ["old"]

    @pytest.mark.parametrize("state", ["present", "absent"])
    def test_next_run_completes_an_interrupted_update(self, host: Host, state: str) -> None:
        if state == "present":
            (host.anchors / "old.crt").write_bytes(OLD.pem)
        else:
            host.apply(make_root("old", OLD))
            (host.anchors / "old.crt").unlink()
        plan = host.store(make_root("old", OLD, state)).plan()
        assert (plan.changed, plan.needs_update) == (True, True)
        host.apply(make_root("old", OLD, state))
        assert (fingerprint(OLD) in host.trusted_fingerprints) is (state == "present")
        assert not host.store(make_root("old", OLD, state)).plan().changed

    def test_next_run_removes_stale_links(self, host: Host) -> None:
        host.apply(make_root("old", OLD))
        (host.anchors / "old.crt").unlink()
        host.update()
        host.apply(make_root("old", OLD, "absent"))
        assert host.commands_run[-1] == "openssl"

    def test_hash_link_of_a_removed_root_does_not_hide_a_root_with_its_subject(self, host: Host) -> None:
        host.apply(make_root("old", OLD), make_root("rebuilt", REBUILT))
        for number, name in enumerate(("old", "rebuilt")):
            (host.links / f"0a1b2c3d.{number}").symlink_to(f"{name}.pem")
        host.apply(make_root("old", OLD, "absent"), make_root("rebuilt", REBUILT))
        assert [link.name for link in host.links.iterdir() if link.stem == "0a1b2c3d"] == ["0a1b2c3d.1"]

    @pytest.mark.parametrize("state", ["present", "absent"])
    def test_other_certificate_with_the_same_name_is_kept(self, host: Host, state: str) -> None:
        host.apply(make_root("root", OLD))
        with pytest.raises(TlsError, match=f"fingerprint {fingerprint(REBUILT)}|fingerprint {fingerprint(OLD)}"):
            host.store(make_root("root", REBUILT, state)).plan()

    @pytest.mark.parametrize("rollback_succeeds", [True, False])
    def test_failed_update_is_rolled_back(self, host: Host, rollback_succeeds: bool) -> None:
        host.apply(make_root("old", OLD))
        before = host.state()

        def fail_halfway() -> int:
            host.bundle.write_bytes(b"")
            return 1

        host.update_failures = [fail_halfway] if rollback_succeeds else [fail_halfway, fail_halfway]
        with pytest.raises(TlsError, match="exited with 1: no space left All changes were rolled back") as caught:
            host.apply(make_root("old", OLD), make_root("new", NEW))
        assert ("again during the rollback" in str(caught.value)) is not rollback_succeeds
        assert host.state() == before

    def test_failed_removal_is_rolled_back(self, host: Host) -> None:
        host.apply(make_root("old", OLD))
        before = host.state()
        host.update_failures = [lambda: 1]
        with pytest.raises(TlsError, match="All changes were rolled back"):
            host.apply(make_root("old", OLD, "absent"))
        assert host.state() == before

    def test_update_without_effect_fails(self, host: Host) -> None:
        before = host.state()
        host.update_failures = [lambda: 0]
        with pytest.raises(TlsError, match=r"succeeded, but .* does not contain new. All changes were rolled back"):
            host.apply(make_root("new", NEW))
        assert host.state() == before

    def test_search_for_other_files_follows_no_link(self, tmp_path: Path) -> None:
        for name in ("anchors/kept/a.crt", "anchors/replaced/b.crt", "private/secret"):
            (tmp_path / name).parent.mkdir(parents=True)
            (tmp_path / name).touch()
        anchors = tmp_path / "anchors"
        anchors.chmod(0o777)
        (anchors / "link").symlink_to(tmp_path / "private")
        assert not list(system_store._list_files(str(anchors / "link")))
        paths = iter(system_store._list_files(str(anchors)))
        assert next(paths) == str(anchors / "kept/a.crt")
        (anchors / "replaced").rename(tmp_path / "moved")
        (anchors / "replaced").symlink_to(tmp_path / "private")
        assert not any(path.endswith("secret") for path in paths)

    def test_root_in_another_file_fails_and_names_the_file(self, host: Host) -> None:
        (host.anchors / "theirs.crt").write_bytes(OLD.pem)
        host.update()
        with pytest.raises(TlsError, match=r"still trusts old: .*theirs\.crt also contains it"):
            host.apply(make_root("old", OLD, "absent"))
        with pytest.raises(TlsError, match="still trusts x: the distribution ships it"):
            host.apply(make_root("x", DISTRIBUTION, "absent"))

    def test_missing_update_program_fails(self, host: Host) -> None:
        host.update_failures = [lambda: 127, lambda: 127]
        with pytest.raises(TlsError, match="Cannot find update-ca-certificates on this host: install it"):
            host.apply(make_root("new", NEW))
        assert not list(host.anchors.iterdir())

    @pytest.mark.parametrize("number", [0, 1, 2])
    def test_update_command_identifies_the_distribution(self, tmp_path: Path, number: int) -> None:
        expected = system_store.SYSTEM_STORES[number]
        for store in system_store.SYSTEM_STORES:
            Path(f"{tmp_path}{store.anchors}").mkdir(parents=True)
        Path(f"{tmp_path}{expected.bundle}").parent.mkdir(parents=True)
        Path(f"{tmp_path}{expected.bundle}").touch()
        assert system_store.find_system_store(lambda _name: None, str(tmp_path)) is None
        for programs in ([expected.update[0]], ["update-ca-trust", "update-ca-certificates"]):
            result = system_store.find_system_store({name: name for name in programs}.get, str(tmp_path))
            assert result
            assert (result.anchors, result.update) == (f"{tmp_path}{expected.anchors}", expected.update)

    def test_missing_system_trust_store_fails(self, host: Host) -> None:
        with pytest.raises(TlsError, match="no system trust store"):
            TrustStore([], None, host.run)


class TestExpired:
    """An expired root is never added. If it is already installed, it stays until its state is set to `absent`."""

    def test_system(self, host: Host) -> None:
        with pytest.raises(TlsError, match=r"The root x expired on .* not added to .*local/share/ca-certificates"):
            host.store(make_root("x", EXPIRED)).plan()
        (host.anchors / "x.crt").write_bytes(EXPIRED.pem)
        host.update()
        assert not host.store(make_root("x", EXPIRED)).plan().changed
        host.apply(make_root("x", EXPIRED), make_root("new", NEW))
        assert {fingerprint(EXPIRED), fingerprint(NEW)} < host.trusted_fingerprints
        host.apply(make_root("x", EXPIRED, "absent"), make_root("new", NEW))
        assert fingerprint(EXPIRED) not in host.trusted_fingerprints

    def test_bundle(self, host: Host, tmp_path: Path) -> None:
        file = BundleFile(str(tmp_path / "app.pem"))
        store = TrustStore(
            parse_roots([make_root("x", EXPIRED), make_root("new", NEW)], NOW), None, host.run, manage_system=False
        )
        with pytest.raises(TlsError, match=r"not added to .*app\.pem"):
            store.plan([file])
        Path(file.path).write_bytes(EXPIRED.pem)
        store.apply(store.plan([file]))
        assert list(split_bundle(Path(file.path).read_bytes(), "test bundle")) == [
            fingerprint(EXPIRED),
            fingerprint(NEW),
        ]

    def test_keystore(self, tmp_path: Path) -> None:
        (tmp_path / "password").write_text("changeit\n")
        keystore = Keystore(str(tmp_path / "trust.p12"), str(tmp_path / "password"), Keytool().run)
        store = TrustStore(parse_roots([make_root("x", EXPIRED)], NOW), None, Keytool().run, manage_system=False)
        with pytest.raises(TlsError, match=r"not added to .*trust\.p12"):
            store.plan((), [keystore])
        Path(keystore.path).write_text(f"Alias name: x\n\n{EXPIRED.pem.decode()}\n")
        assert not store.plan((), [keystore]).changed


class TestBundles:
    def test_bundle_contains_the_roots(self, host: Host, tmp_path: Path) -> None:
        file = BundleFile(str(tmp_path / "app.pem"), mode=0o640)
        host.apply(make_root("old", OLD), make_root("new", NEW), bundles=[file])
        bundle_path = Path(file.path)
        assert list(split_bundle(bundle_path.read_bytes(), "test bundle")) == [fingerprint(OLD), fingerprint(NEW)]
        assert bundle_path.stat().st_mode & 0o777 == 0o640
        assert not host.store(make_root("old", OLD), make_root("new", NEW)).plan([file]).changed

    def test_bundle_with_the_roots_of_the_system(self, host: Host, tmp_path: Path) -> None:
        file = BundleFile(str(tmp_path / "app.pem"), system=True)
        predicted = host.store(make_root("old", OLD)).plan([file]).bundles[0].after
        host.apply(make_root("old", OLD), bundles=[file])
        assert predicted
        assert predicted.data == Path(file.path).read_bytes()
        assert set(split_bundle(predicted.data, "test bundle")) == {fingerprint(OLD), fingerprint(DISTRIBUTION)}
        assert not host.store(make_root("old", OLD)).plan([file]).changed
        # The distribution removes a root.
        host.bundle.write_bytes(OLD.pem)
        host.apply(make_root("old", OLD), bundles=[file])
        assert set(split_bundle(Path(file.path).read_bytes(), "test bundle")) == {fingerprint(OLD)}

    def test_bundle_with_an_unlisted_certificate_fails(self, host: Host, tmp_path: Path) -> None:
        file = BundleFile(str(tmp_path / "app.pem"))
        Path(file.path).write_bytes(OLD.pem)
        for bundle in (file, file._replace(system=True)):
            with pytest.raises(
                TlsError, match=f"removed but is not listed in roots [(]fingerprint {fingerprint(OLD)}[)]"
            ):
                host.store(make_root("new", NEW)).plan([bundle])
        assert [root.name for root in host.store(make_root("x", OLD, "absent")).plan([file]).roots_to_remove] == ["x"]

    def test_empty_bundle_is_removed(self, host: Host, tmp_path: Path) -> None:
        file = BundleFile(str(tmp_path / "app.pem"))
        host.apply(make_root("old", OLD), bundles=[file])
        host.apply(make_root("old", OLD, "absent"), bundles=[file])
        assert not Path(file.path).exists()

    def test_link_is_followed(self, host: Host, tmp_path: Path) -> None:
        (tmp_path / "link.pem").symlink_to(tmp_path / "app.pem")
        host.apply(make_root("old", OLD), bundles=[BundleFile(str(tmp_path / "link.pem"))])
        assert (tmp_path / "link.pem").is_symlink()
        assert b"# old\n" in (tmp_path / "app.pem").read_bytes()

    def test_failed_write_is_rolled_back(self, host: Host, tmp_path: Path) -> None:
        before = host.state()
        with pytest.raises(TlsError, match=r"Create the directory.* All changes were rolled back"):
            host.apply(
                make_root("old", OLD),
                bundles=[BundleFile(str(tmp_path / "a.pem")), BundleFile(str(tmp_path / "no/b.pem"))],
            )
        assert host.state() == before
        assert not (tmp_path / "a.pem").exists()

    def test_managing_only_a_bundle_leaves_the_system_trust_store_unchanged(self, host: Host, tmp_path: Path) -> None:
        store = TrustStore(parse_roots([make_root("old", OLD)], NOW), host.system, host.run, manage_system=False)
        store.apply(store.plan([BundleFile(str(tmp_path / "app.pem"))]))
        assert host.commands_run == []
        assert fingerprint(OLD) not in host.trusted_fingerprints

    @pytest.mark.parametrize(("mode", "expected"), [("0640", 0o640), ("640", 0o640), (0o640, 0o640)])
    def test_permissions(self, mode: Any, expected: int) -> None:
        options = {"path": "x", "system": False, "owner": None, "group": None, "mode": mode}
        assert BundleFile.from_options(options).mode == expected

    @pytest.mark.parametrize(
        ("overrides", "reason"),
        [
            ({"mode": "rw"}, "not an octal"),
            ({"owner": "no-such"}, "does not exist"),
            ({"group": "no-such"}, "does not exist"),
        ],
    )
    def test_invalid_permissions_fail(self, overrides: Options, reason: str) -> None:
        with pytest.raises(TlsError, match=reason):
            BundleFile.from_options(
                {"path": "x", "system": False, "owner": None, "group": None, "mode": "0644", **overrides}
            )


class Keytool:
    """Simulated keytool that stores a keystore as lines with alias and PEM."""

    def __init__(self) -> None:
        self.commands: list[Sequence[str]] = []
        self.response: tuple[int, str] | None = None

    def run(self, command: Sequence[str]) -> Completed:
        self.commands.append(command)
        if self.response:
            return Completed(*self.response)
        options = dict(zip(command, command[1:], strict=False))
        path = Path(options["-keystore"])
        text = path.read_text() if path.exists() else ""
        if "-importcert" in command:
            pem = Path(options["-file"]).read_text()
            text += f"Alias name: {options['-alias'].lower()}\nEntry type: trustedCertEntry\n\n{pem}\n"
        elif "-delete" in command:
            text = "".join(
                f"Alias name: {part}"
                for part in text.split("Alias name: ")[1:]
                if not part.startswith(options["-alias"].lower())
            )
        else:
            return Completed(0, f"Your keystore contains entries\n\n{text}")
        path.write_text(text)
        return Completed(0, "")


class TestKeystores:
    @pytest.fixture
    def keytool(self) -> Keytool:
        return Keytool()

    @pytest.fixture
    def keystore(self, keytool: Keytool, tmp_path: Path) -> Keystore:
        (tmp_path / "password").write_text("changeit\n")
        return Keystore(str(tmp_path / "trust.p12"), str(tmp_path / "password"), keytool.run)

    def store(self, *roots: Options) -> TrustStore:
        return TrustStore(parse_roots(roots, NOW), None, answer(127, ""), manage_system=False)

    def apply(self, keystore: Keystore, *roots: Options) -> None:
        store = self.store(*roots)
        store.apply(store.plan((), [keystore]))

    def test_add_and_remove_roots(self, keystore: Keystore, keytool: Keytool) -> None:
        self.apply(keystore, make_root("Old", OLD))
        self.apply(keystore, make_root("Old", OLD), make_root("new", NEW))
        assert keystore.entries() == {"old": fingerprint(OLD), "new": fingerprint(NEW)}
        plan = self.store(make_root("Old", OLD, "absent"), make_root("new", NEW)).plan((), [keystore])
        assert [root.name for root in plan.roots_to_remove] == ["Old"]
        assert plan.diff()[0]["before"].startswith(f"Old {fingerprint(OLD)}\n")
        self.apply(keystore, make_root("Old", OLD, "absent"), make_root("new", NEW))
        assert keystore.entries() == {"new": fingerprint(NEW)}
        assert not self.store(make_root("Old", OLD, "absent"), make_root("new", NEW)).plan((), [keystore]).changed
        assert not any("changeit" in part for command in keytool.commands for part in command)

    def test_keytool_only_changes_a_copy(self, keystore: Keystore, keytool: Keytool) -> None:
        Path(keystore.path).write_text("")
        Path(keystore.path).chmod(0o640)
        self.apply(keystore, make_root("old", OLD))
        for command in keytool.commands:
            assert ("-list" in command) or keystore.path not in command
            # An application user may own the directory and could replace a root-owned file with a link.
            working_copy = Path(command[command.index("-keystore") + 1])
            assert "-list" in command or working_copy.parent.parent != Path(keystore.path).parent
        assert Path(keystore.path).stat().st_mode & 0o777 == 0o640
        assert sorted(file.name for file in Path(keystore.path).parent.iterdir()) == ["password", "trust.p12"]

    def test_other_entries_are_kept(self, keystore: Keystore) -> None:
        Path(keystore.path).write_text(f"Alias name: theirs\n\n{DISTRIBUTION.pem.decode()}\n")
        self.apply(keystore, make_root("old", OLD))
        self.apply(keystore, make_root("old", OLD, "absent"))
        assert keystore.entries() == {"theirs": fingerprint(DISTRIBUTION)}

    def test_other_certificate_with_the_same_alias_is_kept(self, keystore: Keystore) -> None:
        self.apply(keystore, make_root("root", OLD))
        with pytest.raises(TlsError, match=r"Alias root of .* removed but is not listed in roots"):
            self.store(make_root("root", NEW)).plan((), [keystore])

    def test_root_is_removed_under_every_alias(self, keystore: Keystore) -> None:
        entries = {"debian:old.pem": OLD, "theirs": OLD, "other": NEW}
        Path(keystore.path).write_text("".join(f"Alias name: {k}\n\n{v.pem.decode()}\n" for k, v in entries.items()))
        absent_root = make_root("old", OLD, "absent")
        assert [root.name for root in self.store(absent_root).plan((), [keystore]).roots_to_remove] == ["old"]
        self.apply(keystore, absent_root)
        assert keystore.entries() == {"other": fingerprint(NEW)}

    def test_private_key_of_a_root_is_never_removed(self, keystore: Keystore) -> None:
        Path(keystore.path).write_text(f"Alias name: old\nEntry type: PrivateKeyEntry\n{OLD.pem.decode()}\n")
        with pytest.raises(TlsError, match="also contains the private key"):
            self.store(make_root("old", OLD, "absent")).plan((), [keystore])

    @pytest.mark.parametrize("has_root", [False, True])
    def test_change_by_the_update_is_kept(self, keystore: Keystore, host: Host, has_root: bool) -> None:
        if has_root:
            self.apply(keystore, make_root("old", OLD))

        def update() -> int:
            Path(keystore.path).write_text(f"Alias name: debian:theirs.pem\n\n{NEW.pem.decode()}\n")
            host.update()
            return 0

        host.update_failures = [update]
        store = host.store(make_root("old", OLD))
        store.apply(store.plan((), [keystore]))
        assert keystore.entries() == {"debian:theirs.pem": fingerprint(NEW), "old": fingerprint(OLD)}

    def test_keytool_error(self, keystore: Keystore, keytool: Keytool) -> None:
        Path(keystore.path).write_text("")
        keytool.response = (1, "keytool error: java.io.IOException: keystore password was incorrect")
        with pytest.raises(TlsError, match="password was incorrect Nothing was changed"):
            self.store(make_root("old", OLD)).plan((), [keystore])

    def test_missing_keytool_fails(self, keystore: Keystore, keytool: Keytool) -> None:
        keytool.response = (127, "")
        with pytest.raises(TlsError, match="Cannot find keytool"):
            self.apply(keystore, make_root("old", OLD))
        assert not Path(keystore.path).exists()

    def test_keytool_without_effect_fails(self, keystore: Keystore, keytool: Keytool) -> None:
        Path(keystore.path).write_text("")
        keytool.response = (0, "")
        with pytest.raises(TlsError, match="succeeded, but old is not present"):
            self.apply(keystore, make_root("old", OLD))

    def test_missing_password_file_fails(self, keytool: Keytool, tmp_path: Path) -> None:
        with pytest.raises(TlsError, match=r"password_file .* does not exist"):
            Keystore(str(tmp_path / "x"), str(tmp_path / "none"), keytool.run)

    def test_listing_with_private_keys(self) -> None:
        chain = (OLD.pem + NEW.pem).decode()
        result = java.parse_listing(f"Alias name: Key\nEntry type: PrivateKeyEntry\n{chain}\nAlias name: s\nEntry\n")
        assert result == {"key": fingerprint(OLD), "s": ""}


class TestModule:
    @pytest.fixture
    def module(
        self, host: Host, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
    ) -> Runner:
        (tmp_path / "bin").mkdir()
        program = tmp_path / "bin/update-ca-certificates"
        program.write_text(f"#!/bin/sh\ncat {host.anchors}/*.crt > {host.bundle} 2>/dev/null\nexit 0\n")
        program.chmod(0o755)
        monkeypatch.setenv("PATH", f"{program.parent}:{os.environ['PATH']}")
        runner = Runner(capsys, "trust_store")
        monkeypatch.setattr(runner.module, "ROOT", str(tmp_path))
        return runner

    def test_check_mode_and_idempotence(self, module: Runner, host: Host, tmp_path: Path) -> None:
        bundles = [{"path": str(tmp_path / "app.pem"), "mode": "0600"}]
        _check, applied, _again, _last = module.check_and_apply_twice(roots=[make_root("old", OLD)], bundles=bundles)
        assert applied["changed_files"] == [str(host.anchors / "old.crt"), str(tmp_path / "app.pem")]
        assert applied["roots"][0]["fingerprint_sha256"] == fingerprint(OLD)
        assert (applied["diff"][0]["before"], applied["diff"][0]["after"]) == ("", OLD.pem.decode())

    def test_cross_certificate_cannot_be_added_but_can_be_removed(self, module: Runner, host: Host) -> None:
        for cross in make_namesake_cross_certificates():
            assert "does not verify with its own key" in module.fails(roots=[make_root("cross", cross)])["msg"]
            assert not list(host.anchors.iterdir())
            assert not module(roots=[make_root("cross", cross, "absent")]).get("failed")

    def test_reload_marker_stays_until_it_is_removed(self, module: Runner, tmp_path: Path) -> None:
        marker = tmp_path / "reload"
        options = {"roots": [make_root("old", OLD)], "reload_marker": str(marker)}
        assert module(**options, check=True)["reload_pending"]
        assert not marker.exists()
        assert module(**options)["reload_pending"]
        assert (marker.read_bytes(), marker.stat().st_mode & 0o777) == (b"", 0o600)
        second_run = module(**options)
        assert (second_run["changed"], second_run["reload_pending"]) == (False, True)
        assert module(**options, check=True)["reload_pending"]
        marker.unlink()
        assert not module(**options)["reload_pending"]
        assert not marker.exists()
        assert not module(roots=[make_root("old", OLD, "present"), make_root("new", NEW)])["reload_pending"]

    def test_reload_marker_is_created_before_the_first_change(self, module: Runner, host: Host, tmp_path: Path) -> None:
        result = module.fails(roots=[make_root("old", OLD)], reload_marker=str(tmp_path / "none/reload"))
        assert "none" in result["msg"]
        assert not list(host.anchors.iterdir())
        broken = [{"path": str(tmp_path / "no/b.pem")}]
        module.fails(roots=[make_root("old", OLD)], bundles=broken, reload_marker=str(tmp_path / "reload"))
        assert (tmp_path / "reload").exists()

    def test_removal_requires_an_endpoint_scan(self, module: Runner, host: Host) -> None:
        module(roots=[make_root("old", OLD)])
        result = module.fails(roots=[make_root("old", OLD, "absent")], check=True)
        assert "without an endpoint scan" in result["msg"]
        now = dt.datetime.now(dt.timezone.utc).isoformat()
        scan_result = {"name": "www:443", "anchor": {"fingerprint_sha256": fingerprint(NEW)}, "checked_at": now}
        module.check_and_apply_twice(roots=[make_root("old", OLD, "absent")], endpoint_scan=[scan_result])
        # The root is already removed, so no scan is required.
        assert not module(roots=[make_root("old", OLD, "absent")])["changed"]
        assert not list(host.anchors.iterdir())
