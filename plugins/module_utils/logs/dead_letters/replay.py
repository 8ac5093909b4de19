# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Send dead letters to the output that did not accept them, and to no other output.

A second, temporary Fluent Bit sends them with the installed options of that output. A dead letter is deleted only after
that. If the replay is killed, the next replay may send some lines twice.
"""

from __future__ import annotations

import os
import re
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import NamedTuple

from ...base.disk.directories import Directory
from ...base.errors import LogsError
from ...base.waiting import poll
from ..config import formats
from . import chunks
from . import queue as dead_letters

ROUND_BYTES = 10_000_000
BATCHES_PER_RUN = 48
"""Fluent Bit cannot write a dead letter while 128 chunks are in memory."""
RETRIES, TIMEOUT = 4, 600

_WORK = "replay-"
_MESSAGE = re.compile(r"\[ *(?:warn|error)\] *(.*(?:\n[^\[\n].*)?)")
_BULK_ERROR = re.compile(r'"status":(?!409)\d+,"error":.{1,400}')
_QUOTED_VALUE = re.compile(r" ?Preview of field's value.*")
"""After these words, OpenSearch and Elasticsearch quote the line, which may contain a secret."""

Send = Callable[[Sequence[bytes]], tuple[set[int], str]]
"""Sends batches of records. Returns the indexes of the batches that were not accepted, and the reason."""


class Progress(NamedTuple):
    """The result of a part of a replay: lines accepted, lines kept, and the reason for keeping lines or a file."""

    delivered: int
    kept: int
    problem: str


def replay(queue: Directory, output: str, send: Send, batch_bytes: int) -> Iterator[Progress]:
    """Replay the sealed files, oldest first, in requests of about `batch_bytes`. Raises LogsError and OSError."""
    letters = [letter for letter in dead_letters.list_sealed(queue) if letter.output == output]
    while letters:
        contents: dict[str, bytes] = {}
        batches: list[tuple[bytes, int]] = []
        oldest = letters[0].time
        while letters and sum(map(len, contents.values())) < ROUND_BYTES:
            name = letters.pop(0).name
            try:
                content = _read(queue, name)
                batches += list(chunks.split(chunks.unpack(content), batch_bytes)) if content else []
                contents[name] = content
            except ValueError as error:
                yield Progress(0, 0, f"Cannot replay {queue.path}/{name}: {error}. The file was kept.")
        kept: list[tuple[bytes, int]] = []
        problem = ""
        for start in range(0, len(batches), BATCHES_PER_RUN):
            rejected, reason = send([records for records, _lines in batches[start : start + BATCHES_PER_RUN]])
            kept += [batches[start + index] for index in sorted(rejected)]
            problem = reason or problem
        if kept:
            rest = chunks.pack("", b"".join(records for records, _lines in kept))
            queue.replace(dead_letters.make_name(output, oldest), rest)
        for name, content in contents.items():
            # Fluent Bit may have been writing to the file when it was sealed.
            if _read(queue, name) == content:
                queue.remove(name)
        kept_lines = sum(lines for _records, lines in kept)
        yield Progress(sum(lines for _records, lines in batches) - kept_lines, kept_lines, problem)


def _read(queue: Directory, name: str) -> bytes:
    # The timer may have deleted the file.
    with suppress(FileNotFoundError), queue.read(name) as file:
        return file.read()
    return b""


class Sender(NamedTuple):
    """Sends batches with a temporary Fluent Bit.

    Attributes:
        queue: the dead-letter queue, which also holds the temporary files.
        binary: path of Fluent Bit.
        output: the output's section in the installed configuration.
        secrets: the environment variables of the service.
    """

    queue: Directory
    binary: str
    output: formats.Section
    secrets: Mapping[str, str]

    def send(self, batches: Sequence[bytes]) -> tuple[set[int], str]:
        """See `Send`. Raises LogsError and OSError."""
        for name in self.queue.names():
            if name.startswith(_WORK):
                self.queue.remove(name)
        # The Fluent Bit of a killed replay may still run. With the same paths, it would delete these batches.
        directory = f"{_WORK}{os.urandom(8).hex()}"
        try:
            with self.queue.create(directory) as work, work.create("backlog") as backlog:
                for index, records in enumerate(batches):
                    with backlog.write(f"{index}.flb") as file:
                        file.write(chunks.pack(f"batch{index}", records))
                with work.write("config.yaml") as file:
                    file.write(self._render(work.path).encode())
                messages = self._run(work, backlog)
                with work.open_or_create(dead_letters.DIRECTORY, 0o700) as rejected:
                    # Fluent Bit starts the name of a dead letter with its tag.
                    indexes = {int(name.partition("_")[0].removeprefix("batch")) for name in rejected.names()}
        finally:
            self.queue.remove(directory)
        reasons = [message for message in messages if "status" in message.lower()] or messages[:1]
        return indexes, f"Fluent Bit reported: {reasons[-1]:.600}" if indexes and reasons else ""

    def _render(self, directory: str) -> str:
        output = {name: value for name, value in self.output.items() if not name.startswith(("match", "storage."))}
        if output["name"] in ("es", "opensearch"):
            # Without this option, Fluent Bit does not log why the server rejected a line.
            output["trace_error"] = "on"
        service = {
            "flush": "0.2", "log_level": "warn", "storage.path": directory, "storage.backlog.mem_limit": "100M",
            "scheduler.base": 1, "scheduler.cap": 10, "storage.keep.rejected": "on",
            "storage.rejected.path": dead_letters.DIRECTORY,
        }  # fmt: skip
        # Fluent Bit reads a backlog only if it has an input.
        inputs = [{"name": "dummy", "tag": "unused", "samples": 1}]
        outputs = [{**output, "match": "batch*", "retry_limit": RETRIES, "net.max_worker_connections": BATCHES_PER_RUN}]
        return formats.render_yaml(
            {"service": service, "parsers": [], "inputs": inputs, "filters": [], "outputs": outputs}
        )

    def _run(self, work: Directory, backlog: Directory) -> list[str]:
        """Run Fluent Bit until its backlog is empty, and return its warnings and errors."""
        deadline = time.monotonic() + TIMEOUT
        command = [self.binary, "-c", os.path.join(work.path, "config.yaml")]
        with work.write("log") as log:
            # pylint: disable-next=ansible-bad-function
            process = subprocess.Popen(command, env=self.secrets, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        with process:
            try:
                poll(lambda: not backlog.names() or process.poll() is not None, deadline - time.monotonic(), 0.1)
                is_finished = not backlog.names() and process.poll() is None
                # A regular stop writes the last messages.
                process.terminate()
                with suppress(subprocess.TimeoutExpired):
                    process.wait(15)
            finally:
                process.kill()
        text = _read(work, "log").decode(errors="replace")
        # A backend may echo the request's headers.
        text = re.sub(r"Basic [A-Za-z0-9+/=]{8,}", "Basic (hidden)", text)
        for secret in filter(None, self.secrets.values()):
            text = text.replace(secret, "(hidden)")
        text = _QUOTED_VALUE.sub("", text)
        messages = [" ".join(message.split()) for message in (*_MESSAGE.findall(text), *_BULK_ERROR.findall(text))]
        # After such a message, a chunk may be missing from both directories although it was not delivered.
        storage_errors = [message for message in messages if message.startswith(("[storage", "[input", "[cio"))]
        if storage_errors or not is_finished:
            raise LogsError(
                f"Cannot send the lines: {self.binary} did not finish. The remaining lines were kept. Its last "
                f"message: {(storage_errors or messages or [text.strip() or 'none'])[-1]:.600}"
            )
        return messages
