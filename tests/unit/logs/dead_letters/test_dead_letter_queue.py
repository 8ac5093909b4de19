# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The dead-letter queue and its replay, with a simulated sender. tests/logs/test_dead_letters.py uses Fluent Bit."""

from __future__ import annotations

import io
import json
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import msgpack
import pytest
from ansible_collections.custodes.security_dr.plugins.module_utils.agent import cli
from ansible_collections.custodes.security_dr.plugins.module_utils.base.disk.directories import (
    Directory,
    open_directory,
)
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import LogsError
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.config import fluent_bit, formats, queues
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters import chunks, replay
from ansible_collections.custodes.security_dr.plugins.module_utils.logs.dead_letters import queue as dead_letters

OPTIONS: dict[str, Any] = {
    "inputs": [{"type": "journal"}],
    "outputs": {
        "primary": {"type": "loki", "host": "a", "port": 1, "labels": {"team": "it's"}},
        "secondary": {"type": "es", "host": "b", "port": 2, "user": "u", "token_env": "TOKEN"},
    },
    "local_file": {"path": "/local"},
    "queue_max_bytes": 10**9,
    "outage_seconds": 14400,
    "bytes_per_second": 100_000,
    "dead_letter_max_bytes": 10**9,
}


def record(body: Any, seconds: int = 1) -> bytes:
    return msgpack.packb([[msgpack.ExtType(0, seconds.to_bytes(4, "big") + bytes(4)), {}], body])


@pytest.fixture
def queue(tmp_path: Path) -> Iterator[Directory]:
    (tmp_path / ".rejected").mkdir(mode=0o700)
    with open_directory(tmp_path / ".rejected") as directory:
        yield directory


def add(queue: Directory, output: str, seconds: int, *lines: str) -> Path:
    file = Path(queue.path, dead_letters.make_name(output, seconds))
    file.write_bytes(chunks.pack("", b"".join(record({"log": line}) for line in lines)) + bytes(100))
    return file


def test_split_finds_the_end_of_every_type() -> None:
    sizes = (1, 2, 4, 8, 16, 20, 300, 70_000)
    values = [None, True, 1.5, *(sign * 2**bits for bits in (0, 7, 15, 31, 40) for sign in (1, -1))]
    values += [value for size in sizes for value in ("x" * size, bytes(size), msgpack.ExtType(1, bytes(size)))]
    values += [value for size in sizes for value in ([0] * size, dict.fromkeys(range(size)))]
    records = [record({"log": value}) for value in values]
    assert list(chunks.split(b"".join(records), 1)) == [(item, 1) for item in records]
    with pytest.raises(ValueError, match="incomplete"):
        list(chunks.split(records[-1][:-1], 1))


def test_each_batch_repeats_the_opentelemetry_resource() -> None:
    start, end = record({"resource": "a"}, 2**32 - 1), record({}, 2**32 - 2)
    one, two, three = (record({"log": number}) for number in range(3))
    batches = [batch for batch, _lines in chunks.split(start + one + two + end + three, 1)]
    assert batches == [start + one + end, start + two + end, three]


def test_a_replay_keeps_rejected_lines_damaged_files_and_other_outputs(queue: Directory) -> None:
    damaged = add(queue, "primary", 1, "cut")
    damaged.write_bytes(damaged.read_bytes()[:30])
    add(queue, "primary", 2, "good", "bad")
    other = add(queue, "secondary", 3, "other")
    steps = list(replay.replay(queue, "primary", lambda _batches: ({1}, "HTTP 400"), 1))
    assert f"{damaged}: it is not a complete chunk file" in steps[0].problem
    assert steps[1] == (1, 1, "HTTP 400")
    (rest,) = set(Path(queue.path).iterdir()) - {damaged, other}
    assert chunks.unpack(rest.read_bytes()) == record({"log": "bad"})


def test_a_file_that_grows_during_the_replay_is_kept(queue: Directory) -> None:
    file = add(queue, "primary", 1, "one")

    def send(_batches: Sequence[bytes]) -> tuple[set[int], str]:
        file.write_bytes(chunks.pack("", record({"log": "one"}) + record({"log": "two"})))
        return set(), ""

    list(replay.replay(queue, "primary", send, 1))
    assert file.exists()


def test_nothing_is_deleted_if_fluent_bit_exits(queue: Directory) -> None:
    file = add(queue, "primary", 1, "one")
    sender = replay.Sender(queue, "/bin/true", {"name": "loki"}, {})
    with pytest.raises(LogsError, match="did not finish"):
        list(replay.replay(queue, "primary", sender.send, 1))
    assert queue.names() == [file.name]


def test_two_replays_never_use_the_same_paths(queue: Directory, tmp_path: Path) -> None:
    """The Fluent Bit of a killed replay would delete the batches of the next replay, as if they were delivered."""
    program = tmp_path / "fluent-bit"
    program.write_text(f'#!/bin/sh\necho "$2" >> {tmp_path}/paths\necho "[error] Basic dXNlcjpzZWNyZXQ= s3cret"\n')
    program.chmod(0o700)
    for _run in range(2):
        with pytest.raises(LogsError, match=r"Basic \(hidden\) \(hidden\)"):
            replay.Sender(queue, str(program), {"name": "loki"}, {"TOKEN": "s3cret"}).send([record({})])
    assert len(set((tmp_path / "paths").read_text().split())) == 2


def test_the_reason_does_not_quote_a_refused_line(queue: Directory, tmp_path: Path) -> None:
    program = tmp_path / "fluent-bit"
    program.write_text("#!/bin/sh\necho \"[error] failed to parse field [f]. Preview of field's value: 'hunter2'\"\n")
    program.chmod(0o700)
    with pytest.raises(LogsError, match=r"parse field \[f\]\.$"):
        replay.Sender(queue, str(program), {"name": "loki"}, {}).send([record({})])


def test_the_service_deletes_the_oldest_files_and_reports_it(queue: Directory, tmp_path: Path) -> None:
    oldest, newer = add(queue, "secondary", 9, "a"), add(queue, "primary", 10, "b")
    add(queue, "primary", 1, "c").rename(f"{queue.path}/my_tag_0_primary_0x7f12.flb")
    add(queue, "s3", 1, "d").rename(f"{queue.path}/my_tag_0_s3_0x7f12.flb")
    size, config, out = 2 * newer.stat().st_blocks * 512, tmp_path / "config.json", io.StringIO()
    paths = {"storage_path": str(tmp_path), "binary": "/x", "fluent_bit_config": "/x"}
    config.write_text(json.dumps({**paths, "max_bytes": size, "metrics_file": str(tmp_path / "x.prom")}))
    assert cli.main(["dead-letters", "--run", "--config", str(config)], {}, out) == 0
    assert (oldest.exists(), newer.exists()) == (False, True)
    assert "of dead letters for secondary" in out.getvalue()
    metrics = (tmp_path / "x.prom").read_text()
    assert f'log_dead_letters_bytes{{name="primary"}} {size}\n' in metrics
    assert "log_dead_letters_last_discard_timestamp_seconds 0" not in metrics


@pytest.mark.parametrize("config_format", ["yaml", "classic"])
def test_the_replay_reads_the_installed_outputs(config_format: str) -> None:
    options = {**OPTIONS, "snippet": {"outputs": [{"name": "http", "header": ["A b", "C d"]}]}}
    expected = [
        {name: value if isinstance(value, list) else str(value) for name, value in output.items()}
        for output in fluent_bit.build_sections(options)["outputs"]
    ]
    assert formats.parse_sections(fluent_bit.render(options, config_format), "outputs") == expected


@pytest.mark.parametrize("seconds", [60, 3600, 14400, 50_000])
def test_retries_outlast_the_outage(seconds: int) -> None:
    options = {**OPTIONS, "outage_seconds": seconds}
    cap, retries = queues.get_backoff_cap(options), int(queues.get_retry_limit(options))
    # Fluent Bit waits for a random time from 1 to the current limit, plus one second.
    assert 1.25 * seconds <= sum((1 + min(cap, 2**number)) / 2 + 1 for number in range(1, retries + 1)) < 2 * seconds
    assert queues.get_retry_limit({**options, "dead_letter_max_bytes": 0}) == "no_limits"


def test_each_backend_has_the_limits_for_a_long_outage() -> None:
    sections = fluent_bit.build_sections(OPTIONS)
    loki, search = sections["outputs"][:2]
    assert sections["service"]["scheduler.cap"] > 100
    assert sections["service"]["storage.max_chunks_up"] > queues.MAX_WAITING_CHUNKS
    assert "hour=$loki_hour" in loki["labels"]
    assert (search["name"], search["buffer_size"]) == ("opensearch", "32M")
    assert loki["net.max_worker_connections"] + search["net.max_worker_connections"] <= 64


@pytest.mark.parametrize("change", [{"bucket": None}, {"endpoint": "https://key:s3cret@host"}, {"prefix": "a b"}])
def test_invalid_s3_options_are_named_but_not_shown(change: dict[str, Any]) -> None:
    with pytest.raises(LogsError, match=f"s3 output's {next(iter(change))} is missing or invalid") as caught:
        fluent_bit.build_sections({**OPTIONS, "s3": {"bucket": "b", "region": "r", **change}})
    assert "s3cret" not in str(caught.value)
