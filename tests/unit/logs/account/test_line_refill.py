# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send the missing lines to a backend. The backend and the temporary Fluent Bit are simulated."""

from __future__ import annotations

import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account import refill as refill_module
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.account.refill import Refill, refill
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters.replay import (
    BATCHES_PER_RUN,
    Sender,
)
from unit.logs.account.simulated import START, Host, MemoryBackend, format_copy, make_lines

LINES = make_lines(3 * BATCHES_PER_RUN)


@pytest.fixture
def host(tmp_path):
    return Host(tmp_path)


@pytest.fixture
def backend(monkeypatch):
    """Return the backend of the primary output."""
    backend = MemoryBackend()

    def send(sender, batches):
        assert sender.output["name"] == "loki"
        return backend.send(batches)

    monkeypatch.setattr(Sender, "send", send)
    return backend


@pytest.fixture
def small_batches(monkeypatch):
    """Put each line into a batch of its own."""
    monkeypatch.setattr(refill_module, "BATCH_BYTES", 1)


def test_an_invalid_byte_is_sent_as_it_was_written(host, monkeypatch):
    sent = []
    monkeypatch.setattr(Sender, "send", lambda _sender, batches: (sent.extend(batches) or set(), ""))
    host.copy.write_bytes(format_copy([(START, {"log": "caf?"})]).replace(b"?", "\ue0e9".encode()))
    host.account(MemoryBackend(), refills=True)
    assert b"caf\xe9" in sent[0]


def test_only_missing_lines_are_sent_once_with_their_times_and_fields(host, backend):
    arrived, waiting = make_lines(2)
    lost = (START + 123_456_789, {"log": "größe", "pid": 7, "pod": {"app.name": ["a", None, 1.5]}})
    host.write([arrived, lost, waiting, lost])
    host.enqueue([waiting])
    backend.lines.append(arrived)
    assert host.account(backend, refills=True)["refill"]["sent"] == 1
    assert "refill" not in host.account(backend, refills=True)
    assert backend.lines == [arrived, lost]


def test_an_account_alone_sends_nothing(host, backend):
    host.write(LINES)
    host.account(backend)
    assert not backend.lines


def test_a_line_with_half_a_surrogate_pair_is_sent_only_once(host, backend):
    host.write([(START, {"log": "cut \ud83d"})])
    host.account(backend, refills=True)
    backend.can_count = False
    assert host.account(backend)["missing"] == 0


@pytest.mark.usefixtures("small_batches")
def test_an_interrupted_refill_reports_its_lines_and_the_next_one_sends_the_rest(host, backend, monkeypatch):
    def send_once(batches):
        if backend.lines:
            raise LogsError("killed")
        return MemoryBackend.send(backend, batches)

    host.write(LINES)
    with monkeypatch.context() as patch:
        patch.setattr(backend, "send", send_once)
        result = host.account(backend, refills=True)["refill"]
    assert (result["sent"], result["problem"]) == (BATCHES_PER_RUN, "killed")
    host.account(backend, refills=True)
    assert backend.lines == LINES


@pytest.mark.usefixtures("small_batches")
def test_a_backend_with_a_rate_limit_gets_each_line_once(backend):
    def send_five(batches):
        backend.send(batches[:5])
        return set(range(5, len(batches))), "HTTP status=429"

    assert refill(LINES, send_five) == Refill(sent=len(LINES))
    assert backend.lines == LINES


@pytest.mark.usefixtures("small_batches")
def test_the_refill_stops_when_the_backend_is_down():
    attempts = []

    def refuse(batches):
        attempts.append(batches)
        return set(range(len(batches))), "no upstream connections available"

    result = refill(LINES, refuse)
    assert (result.sent, len(attempts)) == (0, 1)
    assert "no upstream" in result.problem


@pytest.mark.usefixtures("small_batches")
@pytest.mark.parametrize(
    ("reason", "setting"),
    [
        ("HTTP status=400 entry for stream has timestamp too old", "reject_old_samples_max_age"),
        ("HTTP status=400 entry too far behind", "max_chunk_age"),
        ('"type":"cluster_block_exception","reason":"index [logs-1] blocked by: [FORBIDDEN/8]"', "index.blocks.write"),
    ],
)
def test_refused_old_lines_name_the_setting_and_do_not_stop_newer_lines(reason, setting):
    reasons = [reason]

    def refuse_first_run(batches):
        if reasons:
            return set(range(len(batches))), reasons.pop()
        return set(), ""

    result = refill(LINES, refuse_first_run)
    assert (result.refused, result.sent) == (BATCHES_PER_RUN, 2 * BATCHES_PER_RUN)
    assert setting in result.problem
