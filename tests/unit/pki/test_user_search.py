# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The search of a host for certificates, and the changes to the files that it finds."""

import base64
import json
import os
import random
import socket
import subprocess
import sys
import textwrap
import tracemalloc
from contextlib import suppress
from pathlib import Path

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import TlsError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.host.commands import run_program
from ansible_collections.custodes.security_dr.plugins.module_utils.formats.pem import to_der
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.ca_files import CaFiles
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.distinguished_names import (
    normalize_name,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.family import is_ca, is_root
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.state import (
    Host,
    HostSettings,
    select_port_patterns,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.rotation.users import (
    Handling,
    Kind,
    list_host_users,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users import (
    connections,
    files,
    follow,
    listeners,
    search,
    services,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.pki.users.found import Found
from ansible_collections.custodes.security_dr.plugins.module_utils.proc.procfs import Proc
from cryptography import x509
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.serialization import pkcs12
from lab.mutual_tls import MutualTlsServer
from unit.fake_systemd import FakeSystemd, answer
from unit.pki.rotations import make_rotation, pem
from unit.pki.test_chain import make_cert

OLD_PAIR = make_cert("old", ca=True)
OLD, NEW, OTHER = map(pem, (OLD_PAIR, make_cert("new", ca=True), make_cert("other", ca=True)))
NO_PORTS = ["*"]


def keystore(der):
    return b"\xfe\xed\xfe\xed\0\0\0\2\0\0\0\1\0\5X.509" + len(der).to_bytes(4, "big") + der + bytes(20)


@pytest.mark.parametrize(
    ("data", "is_appendable"),
    [
        (OLD.encode(), True),
        (OLD.rstrip().encode(), True),
        (f"# ours\n{OLD}\n# end\n".replace("\n", "\r\n").encode("utf-8-sig"), True),
        ((textwrap.indent(OTHER, "# ") + OLD).encode(), True),
        (OLD.encode("utf-16"), False),
        (to_der(OLD), False),
        (keystore(to_der(OLD)), False),
        (f"ca: |\n{textwrap.indent(OLD, '  ')}".encode(), False),
        (f"<ca>\n{OLD}</ca>\n".encode(), False),
        (json.dumps({"ca": OLD}).encode(), False),
    ],
)
def test_a_root_is_found_by_its_content(data, is_appendable):
    file = files.describe("/etc/anything", data)
    assert (file.certificates, file.is_appendable) == ([OLD], is_appendable)


def test_a_key_never_leaves_the_host(tmp_path):
    pair = make_cert("server")
    (tmp_path / "server.pem").write_bytes(pair.key_pem + pair.pem)
    found = search.search(search.Request([str(tmp_path)], [], [], NO_PORTS), None, Proc(str(tmp_path)), None)
    assert [(file.certificates, file.has_key) for file in found.files] == [([pem(pair)], True)]
    assert pair.key_pem.decode().splitlines()[1] not in json.dumps(found.to_dict())
    assert Found.from_dict(found.to_dict()) == found


def test_the_walk_skips_links_and_pipes_and_reports_its_limit(tmp_path, monkeypatch):
    (tmp_path / "deep").mkdir()
    for name in ("a", "b", "deep/c"):
        (tmp_path / name).write_text(OLD)
    (tmp_path / "link").symlink_to(tmp_path)
    os.mkfifo(tmp_path / "pipe")
    assert sorted(map(os.path.basename, files.walk([str(tmp_path)], []))) == ["a", "b", "c"]
    assert files.read_bytes(str(tmp_path / "pipe"), 100) == b""
    monkeypatch.setattr(files, "MAX_ENTRIES", 3)
    gaps = {}
    list(files.walk([str(tmp_path)], gaps))
    assert len(gaps) == 1


def test_the_files_of_our_agents_are_ours(tmp_path, monkeypatch):
    monkeypatch.setattr(search, "AGENT_DIRECTORY", str(tmp_path / "custodes"))
    (tmp_path / "custodes/ca").mkdir(parents=True)
    for name in ("custodes/ca/vault.pem", "canary.pem", "custodes-ca-primary.pem", "other.pem"):
        (tmp_path / name).write_text(OLD)
    (tmp_path / "custodes/canary.json").write_text(json.dumps({"vault": {"ca_cert": str(tmp_path / "canary.pem")}}))
    found = search.search(search.Request([str(tmp_path)], [], [], NO_PORTS), None, Proc(str(tmp_path)), None)
    assert [file.path for file in found.files if not file.is_ours] == [str(tmp_path / "other.pem")]
    assert len(found.files) == 4


@pytest.mark.slow
def test_a_service_names_files_through_its_configuration(tmp_path):
    for name in ("included.pem", "relative.crt", "commented.pem", "environment.pem", "certs/site"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(OLD)
    (tmp_path / "site.conf").write_text(f"ssl_client_certificate {tmp_path}/included.pem;\ncrt {tmp_path}/certs/")
    (tmp_path / "app.cfg").write_text(f"include {tmp_path}/*.conf\nca = 'relative.crt'\n# {tmp_path}/commented.pem")
    command = [sys.executable, "-c", "print(flush=True); input()", f"--config={tmp_path}/app.cfg"]
    environment = {"SSL_CERT_FILE": f"{tmp_path}/environment.pem"}
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, env=environment) as process:
        process.stdout.readline()
        running = services.Running(services.Service("app"), [str(process.pid)])
        services._inspect(Proc(), running)
        process.communicate(b"\n")
    named = {Path(path).name for path in running.files}
    assert {"included.pem", "relative.crt", "environment.pem", "site"} <= named
    assert "commented.pem" not in named


def test_an_exporter_does_not_read_the_directory_of_its_server():
    assert "/etc/prometheus" not in services._list_usual_paths("prometheus-node", "prometheus-node-exporter.service")
    assert "/etc/redis" in services._list_usual_paths("redis-server", "redis-server.service")


def test_a_configuration_names_servers_but_no_password():
    text = "url: https://vault.test/v1 targets: ['[::1]:9100', web:8443] dsn=postgres://app:12345@db:5432/shop"
    assert services._find_peers(text) == {"vault.test:443", "::1:9100", "web:8443", "db:5432"}


def test_a_connection_belongs_to_its_service():
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()):
        port = server.getsockname()[1]
        running = services.Running(services.Service("app"), [str(os.getpid())])
        connections.watch(Proc(), [running], 0)
    assert (port in running.service.ports, f"127.0.0.1:{port}" in running.service.peers) == (True, True)
    assert "127.0.0.1" in connections.list_addresses(Proc())


def encode(text):
    return base64.b64encode(text.encode()).decode()


@pytest.mark.parametrize("comment", ["", "# Root\n", "# Roots\n", "# My root\n\n\n"])
@pytest.mark.parametrize("width", [None, 64, 76])
def test_a_kubeconfig_trusts_its_root_whoever_has_issued_its_client(width, comment):
    bundle = encode(comment + OLD)
    root = bundle if width is None else "|\n" + textwrap.indent(textwrap.fill(bundle, width), " " * 6)
    key = encode("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n")
    text = f"- cluster:\n    certificate-authority-data: {root}\n    server: x\n- user:\n    client-key-data: {key}\n"
    file = files.describe("/root/.kube/config", text.encode())
    ca_files = CaFiles(make_rotation(OLD_PAIR), Host("web", HostSettings(), Found([file])))
    assert (file.certificates, ca_files.files, ca_files.can_follow(file)) == ([OLD], [file], False)


@pytest.mark.parametrize("form", ['{"ca": "x\\n%s"}', "certificateAuthorityData2\n%s\nend\n", "data:;base64,%s"])
def test_other_words_next_to_base64_do_not_hide_a_root(form):
    assert files.describe("/a", (form % encode(OLD)).encode()).certificates == [OLD]


def test_a_java_keystore_in_base64_is_read():
    assert files.describe("/a", b"trust: " + base64.b64encode(keystore(to_der(OLD)))).certificates == [OLD]


@pytest.mark.parametrize("is_encoded", [False, True])
@pytest.mark.parametrize("password", [b"changeit", None])
def test_a_pkcs12_file_is_read_or_is_an_open_user(tmp_path, password, is_encoded):
    encryption = serialization.BestAvailableEncryption(password) if password else serialization.NoEncryption()
    root = x509.load_pem_x509_certificate(OLD.encode())
    store = pkcs12.serialize_key_and_certificates(None, None, None, [root], encryption)
    (tmp_path / "trust.jks").write_bytes(b"data:\n  trust.p12: " + base64.b64encode(store) if is_encoded else store)
    found = search.search(search.Request([str(tmp_path)], [], [], NO_PORTS), None, Proc(str(tmp_path)), None)
    users = list_host_users(make_rotation(OLD_PAIR), Host("web", HostSettings(), found))
    of_file = [(user.kind, user.handling) for user in users if user.subject == str(tmp_path / "trust.jks")]
    assert of_file == [(Kind.GAP if password else Kind.CA_FILE, Handling.OPEN)]


def test_a_damaged_keystore_is_named(tmp_path):
    (tmp_path / "damaged.jks").write_bytes(keystore(to_der(OLD))[:-20] + b"\0\5X.509\x7f\xff\xff\xff" * 2000)
    (tmp_path / "whole.jks").write_bytes(keystore(to_der(OLD)))
    found = search.search(search.Request([str(tmp_path)], [], [], NO_PORTS), None, Proc(str(tmp_path)), None)
    assert [file.certificates for file in found.files] == [[OLD], [OLD]]
    assert [gap for gap in found.gaps if ".jks" in gap] == [str(tmp_path / "damaged.jks")]


@pytest.mark.parametrize("seed", range(4))
def test_damaged_binary_files_need_little_memory(seed):
    chance, der = random.Random(seed), to_der(OLD)  # noqa: S311
    pieces = [der, keystore(der), b"\0\5X.509\0\0\x80\4\x30\x82\x80\0", b"\0\5X.509\x7f\0\0\0", b"\x30\x82\xff\xff"]
    for _case in range(25):
        data = bytearray(chance.choice(pieces[:2]) + chance.choice(pieces) * chance.choice([0, 1, 30, 1500]))
        del data[chance.choice([len(data), chance.randrange(len(data))]) :]
        for _flip in range(chance.choice([0, 1, 8]) if data else 0):
            data[chance.randrange(len(data))] = chance.randrange(256)
        tracemalloc.start()
        try:
            file = files.describe("/etc/fuzzed", bytes(data))
            for certificate in file.certificates[:3] if file else ():
                listeners.list_dns_names(certificate)
                is_ca(certificate)
                is_root(certificate)
            with suppress(ValueError):
                normalize_name(bytes(data))
            peak = tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()
        assert peak < 2**21 + 10 * len(data)


def test_a_listener_is_found_with_its_chain(tmp_path):
    pair = make_cert("server", names=("a.example.com", "*.b.example.com"))
    (tmp_path / "server.pem").write_bytes(pair.key_pem + pair.pem)
    (tmp_path / "clients.pem").write_text(OLD)
    with MutualTlsServer(tmp_path / "server.pem", tmp_path / "clients.pem") as server:
        (port,) = [port for port in listeners.list_ports(Proc(), [], []) if port.number == server.port]
        (listener,) = listeners.contact({port: "web"}, {"web": [pem(pair)]}, [])
        left_out = listeners.list_ports(Proc(), select_port_patterns("web-1", [f"web-*:{server.port}"]), [])
    assert (listener.chain, listener.asks_clients, port.pid) == ([pem(pair)], True, str(os.getpid()))
    assert port not in left_out
    assert listeners.list_dns_names(pem(pair)) == ["a.example.com", "*.b.example.com"]


def test_an_edit_keeps_the_other_content_and_the_mode(tmp_path):
    file = tmp_path / "clients.pem"
    file.write_text(f"# partner\n{OTHER}{OLD.rstrip()}")
    file.chmod(0o640)
    addition = follow.Edit(str(file), [OLD, NEW])
    assert [follow.apply_edit(addition, check_mode=True), NEW in file.read_text()] == [True, False]
    assert [follow.apply_edit(addition), follow.apply_edit(addition)] == [True, False]
    assert follow.apply_edit(follow.Edit(str(file), [NEW], [OLD]))
    assert (file.read_text(), file.stat().st_mode & 0o777) == (f"# partner\n{OTHER}{NEW}", 0o640)


@pytest.mark.slow
def test_a_directory_with_hash_links_follows(tmp_path):
    run = run_program

    def rotate(*, removes_old):
        found = search.search(search.Request([str(directory)], [], [], NO_PORTS), None, Proc(str(tmp_path)), None)
        rotation = make_rotation(old, new, files=["*/root.pem"])
        request = CaFiles(rotation, Host("web-1", HostSettings(), found)).build_request(removes_old=removes_old)
        for edit in request["directories"]:
            follow.apply_to_directory(follow.Edit(**edit), run)
        for edit in request["edits"]:
            follow.apply_edit(follow.Edit(**edit))

    def list_trusted():
        verify = ["openssl", "verify", "-no_check_time", "-no-CAfile", "-no-CAstore", "-CApath", directory]
        return [name for name in ("old", "new") if run([*verify, tmp_path / f"{name}.leaf"])[0] == 0]

    directory, old, new = tmp_path / "cas", make_cert("old", ca=True), make_cert("new", ca=True)
    directory.mkdir()
    (directory / "root.pem").write_bytes(old.pem)
    for name, root in (("old", old), ("new", new)):
        (tmp_path / f"{name}.leaf").write_bytes(make_cert("leaf", root).pem)
    run(["openssl", "rehash", directory])
    for removes_old, trusted in ((False, ["old", "new"]), (False, ["old", "new"]), (True, ["new"])):
        rotate(removes_old=removes_old)
        assert list_trusted() == trusted
        run(["openssl", "rehash", directory])
        assert list_trusted() == trusted


def test_a_reload_is_neither_lost_nor_repeated(tmp_path, monkeypatch):
    monkeypatch.setattr(follow, "MARKERS", str(tmp_path / "markers"))
    (tmp_path / "ca.pem").write_text(OLD)
    units = {unit: [str(tmp_path / "ca.pem")] for unit in ("nginx.service", "fluent-bit.service")}
    systemctl = FakeSystemd()
    with pytest.raises(TlsError):
        follow.reload_units(units, ["fluent-bit.service"], answer(1, "failed"))
    assert [follow.reload_units(units, ["fluent-bit.service"], systemctl) for _run in range(2)] == [True, False]
    calls = [(command[1], command[-1]) for command in systemctl.commands]
    assert calls == [("try-reload-or-restart", "nginx.service"), ("try-restart", "fluent-bit.service")]
