# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the trust stores with Debian's real update-ca-certificates, openssl and keytool, in directories."""

from __future__ import annotations

import shutil
import socket
import ssl
import subprocess
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime, timezone
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import Completed, run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.keystore import Keystore
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.roots import parse_roots, split_bundle
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.system_store import SystemStore
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.trust_store import TrustStore
from lab.pki import Authority
from lab.receiver import Receiver

UPDATE = shutil.which("update-ca-certificates", path="/usr/sbin:/usr/bin")
KEYTOOL = shutil.which("keytool")

needs_update = pytest.mark.skipif(UPDATE is None, reason="there is no update-ca-certificates: install ca-certificates")
needs_keytool = pytest.mark.skipif(KEYTOOL is None, reason="there is no keytool: install default-jre-headless")

RootSpec = tuple[str, Authority, str]


# Without these options, keytool spends half of its CPU time on optimizing code that runs only once, and half
# of the rest on deriving keys from the password.
JVM_OPTIONS = (
    "-J-XX:TieredStopAtLevel=1",
    "-J-XX:CompileThresholdScaling=8",
    "-J-XX:+UseSerialGC",
    "-J-XX:-UsePerfData",
    "-J-Djava.locale.providers=COMPAT",
    "-J-Dkeystore.pkcs12.macIterationCount=2",
    "-J-Dkeystore.pkcs12.certPbeIterationCount=2",
)


def run(command: Sequence[str]) -> Completed:
    program, *arguments = command
    jvm_options = JVM_OPTIONS if program == "keytool" else ()
    return run_program([program, *jvm_options, *arguments])


@pytest.fixture(scope="module")
def pki(tmp_path_factory: pytest.TempPathFactory) -> Callable[[str], Authority]:
    """Return a function that creates a new CA with the given name."""
    return lambda name: Authority(tmp_path_factory.mktemp("pki"), name)


class Debian:
    """The trust store of a Debian host in a directory, with one root of the distribution."""

    def __init__(self, directory: Path, distribution: Authority) -> None:
        for name in ("local", "share", "etc", "hooks"):
            (directory / name).mkdir()
        shutil.copy(distribution.ca_file, directory / "share/theirs.crt")
        conf = directory / "ca-certificates.conf"
        conf.write_text("theirs.crt\n")
        self.links = directory / "etc"
        self.open_points: list[str] = []
        command = (
            *(str(UPDATE), "--certsconf", str(conf), "--certsdir", str(directory / "share")),
            *("--localcertsdir", str(directory / "local"), "--etccertsdir", str(self.links)),
            *("--hooksdir", str(directory / "hooks")),
        )
        self.bundle = self.links / "ca-certificates.crt"
        self.system = SystemStore(
            str(directory / "local"), str(self.bundle), command, str(self.links), str(directory / "hooks")
        )
        assert run(command)[0] == 0

    def apply(self, *specs: RootSpec) -> bool:
        """Apply the roots and return whether that is a change. Check that a second run changes nothing."""
        roots = parse_roots(
            [
                {"name": name, "content": authority.ca_file.read_text(), "state": state}
                for name, authority, state in specs
            ],
            datetime.now(timezone.utc),
        )
        store = TrustStore(roots, self.system, run)
        plan = store.plan()
        if plan.changed:
            store.apply(plan)
        assert not store.plan().changed
        self.open_points += map(str, store.list_open_points())
        return plan.changed


@pytest.fixture
def debian(tmp_path: Path, pki: Callable[[str], Authority]) -> Debian:
    return Debian(tmp_path, pki("the distribution's"))


@pytest.fixture
def start_server(pki: Callable[[str], Authority]) -> Iterator[Callable[[Authority], int]]:
    """Return a function that starts an endpoint with a certificate of the given CA and returns its port."""
    receivers = []

    def serve(authority: Authority) -> int:
        receivers.append(Receiver(certificate=authority.issue("www")))
        return int(receivers[-1].__enter__().https.rpartition(":")[2])

    yield serve
    for receiver in receivers:
        receiver.__exit__(None, None, None)


def check_clients(debian: Debian, port: int) -> dict[str, bool]:
    """Return which clients accept the certificate: Python with the bundle, Python and openssl with the links."""
    handshakes = {}
    for name, path in (("cafile", debian.bundle), ("capath", debian.links)):
        context = ssl.create_default_context(**{name: str(path)})  # type: ignore[arg-type]
        try:
            with (
                socket.create_connection(("127.0.0.1", port)) as raw,
                context.wrap_socket(raw, server_hostname="localhost"),
            ):
                handshakes[name] = True
        except ssl.SSLCertVerificationError:
            handshakes[name] = False
    command = [
        "openssl",
        "s_client",
        "-connect",
        f"127.0.0.1:{port}",
        "-CApath",
        str(debian.links),
        "-verify_return_error",
    ]
    result = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=False)
    return {**handshakes, "openssl": result.returncode == 0}


ALL_ACCEPT = {"cafile": True, "capath": True, "openssl": True}
ALL_REJECT = dict.fromkeys(ALL_ACCEPT, False)


@needs_update
def test_trust_two_roots_then_remove_one(
    debian: Debian, pki: Callable[[str], Authority], start_server: Callable[[Authority], int]
) -> None:
    old, new = pki("Old"), pki("New")
    old_port, new_port = start_server(old), start_server(new)
    assert (check_clients(debian, old_port), check_clients(debian, new_port)) == (ALL_REJECT, ALL_REJECT)
    assert debian.apply(("old", old, "present"))
    assert debian.apply(("old", old, "present"), ("new", new, "present"))
    assert (check_clients(debian, old_port), check_clients(debian, new_port)) == (ALL_ACCEPT, ALL_ACCEPT)
    assert debian.apply(("old", old, "absent"), ("new", new, "present"))
    assert (check_clients(debian, old_port), check_clients(debian, new_port)) == (ALL_REJECT, ALL_ACCEPT)
    assert len(split_bundle(debian.bundle.read_bytes(), "test bundle")) == 2


@needs_update
@pytest.mark.parametrize("remove_first", [True, False])
def test_new_root_of_a_rebuilt_ca_is_found_after_removal_of_the_old_root(
    debian: Debian, pki: Callable[[str], Authority], start_server: Callable[[Authority], int], remove_first: bool
) -> None:
    roots = [pki("The CA"), pki("The CA")]
    names = ["a", "b"]
    debian.apply(*((name, root, "present") for name, root in zip(names, roots, strict=True)))
    removed_index, kept_index = (0, 1) if remove_first else (1, 0)
    ports = [start_server(root) for root in roots]
    assert [check_clients(debian, port) for port in ports] == [ALL_ACCEPT, ALL_ACCEPT]
    debian.apply(
        (names[removed_index], roots[removed_index], "absent"), (names[kept_index], roots[kept_index], "present")
    )
    assert (check_clients(debian, ports[removed_index]), check_clients(debian, ports[kept_index])) == (
        ALL_REJECT,
        ALL_ACCEPT,
    )
    # The removed root can be added again.
    debian.apply((names[removed_index], roots[removed_index], "present"))
    assert [check_clients(debian, port) for port in ports] == [ALL_ACCEPT, ALL_ACCEPT]


@needs_update
def test_failed_update_is_rolled_back(
    debian: Debian, pki: Callable[[str], Authority], start_server: Callable[[Authority], int], tmp_path: Path
) -> None:
    old, new = pki("Old"), pki("New")
    debian.apply(("old", old, "present"))
    old_port, new_port = start_server(old), start_server(new)
    # The update fails while it writes the bundle, as on a full disk.
    broken = tmp_path / "broken"
    broken.write_text(f"#!/bin/sh\n: > {debian.bundle}\nexit 1\n")
    broken.chmod(0o755)
    working = debian.system
    debian.system = working._replace(update=(str(broken),))
    with pytest.raises(TlsError, match="All changes were rolled back"):
        debian.apply(("old", old, "present"), ("new", new, "present"))
    with pytest.raises(TlsError, match="All changes were rolled back"):
        debian.apply(("old", old, "absent"))
    assert (check_clients(debian, old_port), check_clients(debian, new_port)) == (ALL_ACCEPT, ALL_REJECT)
    debian.system = working
    assert debian.apply(("old", old, "present"), ("new", new, "present"))
    assert (check_clients(debian, old_port), check_clients(debian, new_port)) == (ALL_ACCEPT, ALL_ACCEPT)


@needs_update
def test_hooks_learn_of_a_removal(debian: Debian, pki: Callable[[str], Authority], tmp_path: Path) -> None:
    hook, log, old = tmp_path / "hooks/java", tmp_path / "log", pki("Old")
    hook.write_text(f"#!/bin/sh\ncat >> {log}\n")
    hook.chmod(0o755)
    debian.apply(("old", old, "present"))
    debian.apply(("old", old, "absent"))
    assert log.read_text().split() == [f"+{debian.links}/old.pem", f"-{debian.links}/old.pem"]
    hook.write_text("#!/bin/sh\ncat > /dev/null; exit 3\n")
    debian.apply(("old", old, "present"))
    assert "hooks/java exited with code 3" in debian.open_points[0]
    with pytest.raises(TlsError, match=r"hooks/java exited with 3.*rolled back"):
        debian.apply(("old", old, "absent"))


@needs_keytool
@pytest.mark.parametrize("kind", ["PKCS12", "JKS"])
def test_manages_roots_in_a_java_keystore(tmp_path: Path, pki: Callable[[str], Authority], kind: str) -> None:
    password, path = tmp_path / "password", tmp_path / "trust"
    password.write_text("changeit\n")
    password.chmod(0o600)
    third_party, old, new = pki("Theirs"), pki("Old"), pki("New")
    import_command = [
        "keytool",
        "-importcert",
        "-noprompt",
        "-alias",
        "theirs",
        "-storetype",
        kind,
        "-keystore",
        str(path),
    ]
    assert run([*import_command, "-file", str(third_party.ca_file), "-storepass:file", str(password)])[0] == 0

    def apply(*specs: RootSpec) -> bool:
        roots = parse_roots(
            [
                {"name": name, "content": authority.ca_file.read_text(), "state": state}
                for name, authority, state in specs
            ],
            datetime.now(timezone.utc),
        )
        store = TrustStore(roots, None, run, manage_system=False)
        plan = store.plan((), [Keystore(str(path), str(password), run)])
        if plan.changed:
            store.apply(plan)
        return plan.changed

    assert apply(("Old", old, "present"), ("new", new, "present"))
    assert not apply(("Old", old, "present"), ("new", new, "present"))
    assert apply(("Old", old, "absent"))
    entries = Keystore(str(path), str(password), run).entries()
    expected = {"theirs": third_party, "new": new}
    assert entries == {
        name: next(iter(split_bundle(authority.ca_file.read_bytes(), name))) for name, authority in expected.items()
    }
    before = path.read_bytes()
    password.write_text("another\n")
    with pytest.raises(TlsError, match="password was incorrect"):
        apply(("Old", old, "present"))
    assert path.read_bytes() == before


@needs_keytool
def test_certificates_that_keytool_does_not_list_are_kept(tmp_path: Path, pki: Callable[[str], Authority]) -> None:
    password, path = tmp_path / "password", tmp_path / "trust.p12"
    password.write_text("changeit\n")
    export = ["openssl", "pkcs12", "-export", "-nokeys", "-passout", f"file:{password}", "-out", str(path)]
    assert run([*export, "-in", str(pki("Theirs").ca_file)])[0] == 0
    options = {"name": "new", "content": pki("New").ca_file.read_text(), "state": "present"}
    store = TrustStore(parse_roots([options], datetime.now(timezone.utc)), None, run, manage_system=False)
    with pytest.raises(TlsError, match="does not list and would drop"):
        store.plan((), [Keystore(str(path), str(password), run)])
