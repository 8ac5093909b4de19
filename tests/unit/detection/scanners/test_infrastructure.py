# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Test the checks of Vault, the log store, Prometheus, Alertmanager and certificates.

Unreachable, unhealthy and unchecked are distinct states.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ConfigError
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.findings import Scan
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners import infrastructure
from ansible_collections.custodes.security_dr.plugins.module_utils.detection.scanners.infrastructure import Options
from ansible_collections.custodes.security_dr.plugins.module_utils.net.transport import HttpError, Response
from lab.pki import Authority
from unit.notify.webserver import serving

VAULT = {"name": "main", "url": "https://vault:8200"}
STORE = {"url": "https://loki:3100"}
DAY = 86400.0


def make_options(**config: Any) -> Options:
    return Options.from_config({"timeout": 2, **config})


def scan(
    config: dict[str, Any], *answers: Response | HttpError | int, get_certificate: Callable[..., bytes] | None = None
) -> tuple[Scan, str, list[str], list[float]]:
    """Scan one target that sends these responses in order. Return the result, the requested URLs and the delays."""
    urls: list[str] = []
    delays: list[float] = []
    remaining_answers = list(answers)

    def get(url: str, _ca_cert: str | None, _timeout: float) -> Response:
        urls.append(url)
        answer = remaining_answers.pop(0)
        if isinstance(answer, HttpError):
            raise answer
        return Response(answer) if isinstance(answer, int) else answer

    result, state = infrastructure.scan(
        make_options(**config), time.time(), get, get_certificate or (lambda *_: b""), delays.append
    )
    return result, state, urls, delays


REFUSED = HttpError("refused", "Cannot connect to vault:8200: Connection refused.")


@pytest.mark.parametrize("status", [200, 429, 472, 473])
def test_vault_is_healthy_with_these_codes(status: int) -> None:
    result, _state, urls, _delays = scan({"vault": [VAULT]}, status)
    assert result == Scan([], [])
    assert urls == ["https://vault:8200/v1/sys/health"]


@pytest.mark.parametrize(
    ("status", "words"),
    [
        (474, "is a standby that has no active node"),
        (501, "is not initialized"),
        (503, "is sealed"),
        (530, "was removed from its cluster"),
        (500, "is not ready"),
        (307, "is not ready"),
        (404, "is not ready"),
        (204, "is not ready"),
    ],
)
def test_other_vault_status_codes_are_unhealthy_and_explained(status: int, words: str) -> None:
    result, _state, _urls, _delays = scan({"vault": [VAULT]}, status, status)
    (finding,) = result.findings
    assert finding.rule == "infrastructure.unhealthy"
    assert finding.summary == f"Vault main {words} (HTTP {status})."
    assert finding.evidence == {"address": "vault:8200", "status": status}
    assert finding.key == ("vault", "main")
    assert not result.blind_spots


@pytest.mark.parametrize(
    ("kind", "path"), [("prometheus", "/-/ready"), ("alertmanager", "/-/ready"), ("vault", "/v1/sys/health")]
)
def test_each_kind_uses_its_path_with_or_without_a_prefix(kind: str, path: str) -> None:
    for url in (f"http://m:9090/prefix/{path[1:]}", "http://m:9090/prefix", "http://m:9090/prefix/"):
        assert scan({kind: [{"name": "m", "url": url}]}, 200)[2] == [f"http://m:9090/prefix{path}"]


def test_prometheus_that_is_not_ready_is_unhealthy() -> None:
    result, _state, _urls, _delays = scan({"prometheus": [{"name": "m", "url": "http://m:9090"}]}, 503, 503)
    assert [finding.summary for finding in result.findings] == ["Prometheus m is not ready (HTTP 503)."]


def test_unreachable_server_has_the_same_fingerprint_for_every_error() -> None:
    first, *_rest = scan({"vault": [VAULT]}, REFUSED, REFUSED)
    timeout_error = HttpError("timeout", "vault:8200 did not finish responding within 5 seconds.")
    second, *_rest = scan({"vault": [VAULT]}, timeout_error, timeout_error)
    assert first.findings[0].rule == "infrastructure.unreachable"
    assert "Vault main" in first.findings[0].summary
    assert str(REFUSED) in first.findings[0].summary
    assert first.findings[0].fingerprint == second.findings[0].fingerprint


def test_one_lost_packet_causes_no_alert() -> None:
    result, _state, urls, delays = scan({"vault": [VAULT]}, REFUSED, 200)
    assert (result, len(urls), delays) == (Scan([], []), 2, [infrastructure.RETRY_DELAY_SECONDS])


def test_unusable_ca_file_is_a_blind_spot_and_is_not_retried() -> None:
    ca_error = HttpError("ca", "Cannot use the CA certificates in /x: No such file or directory.")
    result, state, urls, _delays = scan({"log_store": STORE}, ca_error)
    assert result.findings == []
    (blind_spot,) = result.blind_spots
    assert str(ca_error) in blind_spot
    assert (state, len(urls)) == ("unknown", 1)


@pytest.mark.parametrize(
    ("answer", "state", "rules"),
    [
        (200, "ready", []),
        (503, "unready", ["infrastructure.unhealthy"]),
        (204, "unready", ["infrastructure.unhealthy"]),
        (REFUSED, "unreachable", ["infrastructure.unreachable"]),
    ],
)
def test_states_of_the_log_store(answer: Any, state: str, rules: list[str]) -> None:
    result, actual_state, urls, _delays = scan({"log_store": STORE}, answer, answer)
    assert (actual_state, [finding.rule for finding in result.findings]) == (state, rules)
    assert set(urls) == {"https://loki:3100/ready"}


@pytest.mark.parametrize(("kind", "findings"), [("prometheus", 0), ("alertmanager", 0), ("vault", 1)])
def test_a_monitoring_server_that_demands_a_login_is_healthy(kind: str, findings: int) -> None:
    result = scan({kind: [{"name": "a", "url": "http://m"}]}, 401, 401)[0]
    assert len(result.findings) == findings


@pytest.mark.parametrize(("url", "findings"), [("http://m", 0), ("https://m", 1)])
def test_a_monitoring_server_that_has_got_tls_is_healthy_at_its_old_address(url: str, findings: int) -> None:
    assert len(scan({"prometheus": [{"name": "a", "url": url}]}, 400, 400)[0].findings) == findings


def test_http_log_store_uses_its_url_unchanged_and_accepts_any_2xx() -> None:
    _result, state, urls, _delays = scan({"log_store": {"url": "https://es:9200/_health?x=1", "type": "http"}}, 204)
    assert (state, urls) == ("ready", ["https://es:9200/_health?x=1"])


def test_without_a_log_store_the_state_is_unconfigured() -> None:
    assert scan({})[:2] == (Scan([], []), "unconfigured")
    assert infrastructure.start(make_options(), time.time()).finish() == (Scan([], []), "unconfigured")


def test_targets_are_checked_simultaneously() -> None:
    servers = [{"name": str(number), "url": "http://m"} for number in range(20)]
    barrier = threading.Barrier(20)

    def get(*_arguments: object) -> Response:
        barrier.wait(30)
        return Response(200)

    result, _state = infrastructure.scan(make_options(prometheus=servers, timeout=30), time.time(), get)
    assert result.blind_spots == []
    assert not barrier.broken


def test_target_without_a_result_by_the_deadline_is_a_blind_spot(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(infrastructure, "GRACE_SECONDS", 0.05)
    scan_options = make_options(timeout=0.05, attempts=1, log_store=STORE)
    release = threading.Event()
    result, state = infrastructure.scan(
        scan_options, time.time(), lambda *_: Response(200 if release.wait(30) else 500)
    )
    release.set()
    assert state == "unknown"
    (blind_spot,) = result.blind_spots
    assert "log store" in blind_spot


def test_checks_run_sequentially_if_no_thread_can_start(monkeypatch: pytest.MonkeyPatch) -> None:
    def start(_self: object) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr("threading.Thread.start", start)
    result, _state, urls, _delays = scan({"vault": [VAULT, {"name": "b", "url": "http://b"}]}, 200, 200)
    assert (result, len(urls)) == (Scan([], []), 2)


def test_certificate_file_is_reported_only_if_it_expires_soon(authority: Authority) -> None:
    expiring_cert, _key = authority.issue("soon", days=3)
    result, state, *_rest = scan({"certificates": [{"path": str(expiring_cert)}]})
    assert [(finding.rule, finding.severity) for finding in result.findings] == [("infrastructure.certificate", "high")]
    assert state == "unconfigured"
    assert scan({"certificates": [{"path": str(expiring_cert), "days": 2}]})[0] == Scan([], [])
    assert scan({"certificates": [{"path": str(expiring_cert)}], "days": 2})[0] == Scan([], [])


@pytest.fixture(scope="module")
def authority(tmp_path_factory: pytest.TempPathFactory) -> Authority:
    return Authority(tmp_path_factory.mktemp("pki"))


def test_unreadable_certificate_file_is_a_blind_spot(tmp_path: Path) -> None:
    (tmp_path / "empty.pem").touch()
    names = [str(tmp_path / name) for name in ("none.pem", "empty.pem", "")]
    result, *_rest = scan({"certificates": [{"path": name} for name in names]})
    assert result.findings == []
    for blind_spot, reason in zip(result.blind_spots, ("No such file", "no certificate", "regular file"), strict=True):
        assert reason in blind_spot


def scan_endpoint(authority: Authority, tls: tuple[Path, Path], **kwargs: Any) -> Scan:
    with serving(b"", tls) as server:
        target = {"endpoint": f"127.0.0.1:{server.port}", "ca_cert": str(authority.ca_file), **kwargs}
        return infrastructure.scan(make_options(certificates=[target], attempts=1), time.time())[0]


def test_certificate_of_an_endpoint_is_checked(authority: Authority) -> None:
    assert scan_endpoint(authority, authority.issue("fresh", days=20)) == Scan([], [])
    (finding,) = scan_endpoint(authority, authority.issue("soon", days=3)).findings
    assert (finding.rule, finding.severity) == ("infrastructure.certificate", "high")
    assert "expires on" in finding.summary


def test_endpoint_with_an_expired_certificate_is_reported_as_expired_not_as_unreachable(authority: Authority) -> None:
    (finding,) = scan_endpoint(authority, authority.issue("old", expired=True)).findings
    assert (finding.rule, finding.severity) == ("infrastructure.certificate", "critical")
    assert "certificate has expired" in finding.summary


def test_hostname_mismatch_is_reported_unless_the_name_is_configured(authority: Authority) -> None:
    tls = authority.issue("elsewhere", ["vault.example"], days=20)
    (finding,) = scan_endpoint(authority, tls).findings
    assert (finding.rule, finding.severity) == ("infrastructure.certificate", "high")
    assert scan_endpoint(authority, tls, server_name="vault.example") == Scan([], [])


def test_endpoint_that_refuses_connections_is_unreachable() -> None:
    def get_certificate(*_arguments: object) -> bytes:
        raise HttpError("refused", "Cannot connect.")

    result, *_rest = scan({"certificates": [{"endpoint": "h:443"}], "attempts": 1}, get_certificate=get_certificate)
    assert [(finding.rule, finding.key) for finding in result.findings] == [
        ("infrastructure.unreachable", ("certificate", "h:443"))
    ]


def test_the_virtual_hosts_of_one_endpoint_are_told_apart() -> None:
    entries = [{"endpoint": "h:443", "server_name": name} for name in ("a", "b")]
    assert [one.name for one in Options.from_config({"certificates": entries}).certificates] == ["h:443", "h:443 (b)"]


@pytest.mark.parametrize(
    ("config", "message"),
    [
        ({"log_store": {"url": "loki:3100"}}, r"log_store\.url"),
        ({"log_store": {"url": "http://x", "type": "es"}}, "loki or http"),
        ({"vault": [{"url": "https://x"}]}, r"vault\[0\]' is missing 'name'"),
        ({"vault": [VAULT, VAULT]}, "twice"),
        ({"certificates": [{}]}, "either 'path' or 'endpoint'"),
        ({"certificates": [{"path": "/x", "endpoint": "h:1"}]}, "either 'path' or 'endpoint'"),
        ({"certificates": [{"endpoint": "h:1/path"}]}, "host:port"),
        ({"certificates": [{"endpoint": "h h"}]}, "endpoint"),
        ({"attempts": 0}, "attempts"),
        ({"vaults": []}, "Unknown option 'vaults'"),
    ],
)
def test_invalid_configuration_is_rejected(config: dict[str, Any], message: str) -> None:
    with pytest.raises(ConfigError, match=message):
        Options.from_config(config)


@pytest.mark.slow
def test_scan_in_a_child_process_has_the_same_result(authority: Authority) -> None:
    expiring_cert, _key = authority.issue("soon2", days=3)
    with serving(b"HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n") as server:
        scan_options = make_options(
            vault=[{"name": "v", "url": f"http://127.0.0.1:{server.port}"}],
            certificates=[{"path": str(expiring_cert)}, {"path": "/none.pem"}],
            log_store={"url": f"http://127.0.0.1:{server.port}"},
        )
        now = time.time()
        with infrastructure.start(scan_options, now) as running:
            result = running.finish()
        assert result == infrastructure.scan(scan_options, now)
    assert result[1] == "unready"
    assert len(result[0].findings) == 3
    assert len(result[0].blind_spots) == 1


def test_scan_runs_in_this_process_if_no_child_can_be_started(monkeypatch: pytest.MonkeyPatch) -> None:
    def fork() -> int:
        raise BlockingIOError(11, "Resource temporarily unavailable")

    monkeypatch.setattr("os.fork", fork)
    with infrastructure.start(make_options(certificates=[{"path": "/none.pem"}]), time.time()) as running:
        assert len(running.finish()[0].blind_spots) == 1


def test_failed_child_process_makes_every_check_a_blind_spot(monkeypatch: pytest.MonkeyPatch) -> None:
    import os

    monkeypatch.setattr(infrastructure, "scan", lambda *_: os._exit(9))
    scan_options = make_options(vault=[VAULT], log_store=STORE)
    with infrastructure.start(scan_options, time.time()) as running:
        result, state = running.finish()
    assert (len(result.blind_spots), result.findings, state) == (2, [], "unknown")


def test_findings_contain_no_url_path() -> None:
    store = {"url": "https://es/secret?key=secret", "type": "http"}
    result, *_rest = scan({"log_store": store}, 403, 403)
    assert "secret" not in str(result)
