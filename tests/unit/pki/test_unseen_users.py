# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Users of a root that a plain handshake or a chain does not show. The servers with STARTTLS are **simulated**."""

import base64
import hashlib
import os
import pwd
import socket
import ssl
import threading

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.issued import Issued
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.settings import HostSettings
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.state import Host
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.users import Handling, Kind, list_users
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users import listeners, services, starttls
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.found import Found, Listener, Service
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.health import Observer, Scope, Server
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.search import Request, search
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc
from cryptography.hazmat.primitives.asymmetric import rsa
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat
from lab.endpoint import TlsServer
from lab.pki import Authority
from unit.fake_systemd import FakeSystemd
from unit.pki.rotations import make_rotation, pem
from unit.pki.test_chain import make_cert

ROOT = make_cert("old", ca=True)
LEAF = make_cert("leaf", ROOT)


def search_files(tmp_path, directories):
    return search(Request(directories, [], [], []), None, Proc(str(tmp_path / "no proc")), FakeSystemd())


def serve(server, greeting, answers, context):
    with server.accept()[0] as connection:
        connection.sendall(greeting)
        for answer in answers:
            connection.recv(1024)
            connection.sendall(answer)
        if context:
            context.wrap_socket(connection, server_side=True).close()


@pytest.mark.parametrize(
    ("port", "greeting", "answers", "has_tls"),
    [
        (5432, b"", [b"S"], True),
        (5432, b"", [b"N"], False),
        (25, b"220 mail\r\n", [b"250-mail\r\n250 STARTTLS\r\n", b"220 Ready\r\n"], True),
        (25, b"220 mail\r\n", [b"250 mail\r\n", b"502 No\r\n"], False),
        (143, b"* OK ready\r\n", [b"a OK Begin\r\n"], True),
    ],
)
def test_a_listener_with_starttls_shows_its_chain(port, greeting, answers, has_tls, tmp_path, monkeypatch):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*Authority(tmp_path).issue("db", ["db"]))
    context.num_tickets = 0
    with socket.create_server(("127.0.0.1", 0)) as server:
        own = listeners.Port("127.0.0.1", server.getsockname()[1], "")
        monkeypatch.setitem(starttls._DIALOGUES, own.number, starttls._DIALOGUES[port])
        thread = threading.Thread(target=serve, args=(server, greeting, answers, has_tls and context))
        thread.start()
        found = listeners.contact({own: "db.service"}, {}, gaps := {})
        thread.join()
    assert ([bool(one.chain) for one in found], gaps) == ([True] * has_tls, {})


@pytest.mark.parametrize(("before", "after", "is_lost"), [(0o644, 0o600, True), (0o600, 0o644, False)])
def test_a_file_must_keep_its_readers(before, after, is_lost, tmp_path):
    (key := tmp_path / "client.key").touch()
    observer = Observer(Scope("host", "", saved=[str(key)]), FakeSystemd())
    key.chmod(before)
    recorded = observer.observe()
    key.chmod(after)
    assert bool(recorded.list_lost(observer.observe())) == is_lost


@pytest.mark.skipif(os.geteuid() != 0, reason="Only root can give a file away.")
def test_a_key_must_keep_its_owner(tmp_path):
    (key := tmp_path / "client.key").touch(0o600)
    observer = Observer(Scope("host", "", saved=[str(key)]), FakeSystemd())
    os.chown(key, 1234, 0)
    recorded = observer.observe()
    os.chown(key, 0, 0)
    assert "the user 1234" in "".join(recorded.list_lost(observer.observe()).values())


@pytest.mark.parametrize(("name", "start", "peers"), [("poll", "#!/bin/sh", 1), ("poll.py", "", 1), ("a.log", "", 0)])
def test_a_script_names_its_server(name, start, peers, tmp_path):
    (tmp_path / name).write_text(f"{start}\nget('https://web:8443/')\n")
    assert len(services._find_peers(services._read_script(str(tmp_path / name)))) == peers


def test_a_listener_must_keep_its_clients_with_tls_12(tmp_path):
    with_rsa = make_cert("leaf", ROOT, key=rsa.generate_private_key(65537, 2048))
    (file := tmp_path / "server.pem").write_bytes(with_rsa.key_pem + with_rsa.pem)
    server = TlsServer(file, ciphers="ECDHE-RSA-AES128-GCM-SHA256")
    try:
        observer = Observer(Scope("host", "", servers=[Server("127.0.0.1", server.port)]), FakeSystemd())
        recorded = observer.observe()
        file.write_bytes(LEAF.key_pem + LEAF.pem)
        (check,) = recorded.list_lost(observer.observe())
    finally:
        server.stop()
    assert "TLS 1.2" in check


def test_a_client_keeps_its_root_in_a_home_directory(tmp_path, monkeypatch):
    (file := tmp_path / ".postgresql/root.crt").parent.mkdir()
    file.write_bytes(ROOT.pem)
    monkeypatch.setattr(pwd, "getpwall", lambda: [pwd.struct_passwd(("app", "", 1, 1, "", str(tmp_path), ""))])
    assert [one.path for one in search_files(tmp_path, []).files] == [str(file)]


def format_key(pair, form):
    der, text = (
        pair.certificate.public_key().public_bytes(encoding, PublicFormat.SubjectPublicKeyInfo)
        for encoding in (Encoding.DER, Encoding.PEM)
    )
    digest = base64.b64encode(hashlib.sha256(der).digest()).decode()
    return form.format(digest=digest, pem=text.decode())


def judge_pins(directory):
    client = Host("app", HostSettings(), Found.from_dict(search_files(directory, [str(directory)]).to_dict()))
    listener = Listener("127.0.0.1", 443, chain=[pem(LEAF)])
    server = Host("web", HostSettings(has_renewal=True), Found(listeners=[listener]))
    users = list_users(make_rotation(ROOT), [client, server], [], Issued({}, 0))
    return {user.subject: user.handling for user in users if user.place == "app" and user.kind is Kind.PIN}


@pytest.mark.parametrize("form", ["curl --pinnedpubkey 'sha256//{digest}'", 'pin-sha256="{digest}"', "pin='{pem}'"])
@pytest.mark.parametrize(("pinned", "is_open"), [(LEAF, True), (ROOT, True), (make_cert("other"), False)])
def test_a_file_that_pins_a_key_of_the_ca_is_open(form, pinned, is_open, tmp_path):
    (file := tmp_path / "job").write_text(format_key(pinned, form))
    assert judge_pins(tmp_path) == ({str(file): Handling.OPEN} if is_open else {})


@pytest.mark.parametrize(
    ("job", "handling"),
    [
        ("curl --pinnedpubkey {file} https://web/", Handling.OPEN),
        ('wget --pinnedpubkey="$KEYS/web.pub" https://web/', Handling.OPEN),
        ("curl --pinnedpubkey other-web.pub https://web/", Handling.HANDLED),
        ("", Handling.HANDLED),
    ],
)
def test_a_public_key_file_is_a_pin_only_if_another_file_names_it(job, handling, tmp_path):
    (file := tmp_path / "web.pub").write_text(format_key(LEAF, "{pem}"))
    (tmp_path / "job").write_text(job.format(file=file))
    assert judge_pins(tmp_path) == {str(file): handling}


def test_a_public_key_file_that_a_service_names_is_a_pin(tmp_path, monkeypatch):
    (file := tmp_path / "web.pub").write_text(format_key(LEAF, "{pem}"))
    simulated = services.Running(Service("app.service"), files={str(file)})
    monkeypatch.setitem(search.__globals__, "find_services", lambda *_arguments: [simulated])
    assert judge_pins(tmp_path) == {str(file): Handling.OPEN}
