# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read log files as records, in constant memory: unpack and decode them, and join what a logger has split.

Sources: systemd's "Journal Export Formats", and the log formats of Docker (json-file) and Kubernetes (CRI).
"""

from __future__ import annotations

import bz2
import codecs
import glob
import gzip
import json
import lzma
import os
import re
import tarfile
import zipfile
import zlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from typing import Any, Optional

from ...base.disk.input_files import open_input
from ...base.untrusted import DataError, read_object_at
from .entries import Record, clean_text, is_docker_record, read_message

MAX_LINE = 4 * 2**20
MAX_LAYERS = 4
"""Maximum number of archives and compressions around a file."""

Report = Callable[[str], None]

_CHUNK = 2**16
_DECOMPRESSORS: Mapping[bytes, Callable[[Any], Any]] = {
    b"\x1f\x8b": lambda file: gzip.GzipFile(fileobj=file, mode="rb"),
    b"BZh": bz2.BZ2File,
    b"\xfd7zXZ": lzma.LZMAFile,
    b"\x5d\0\0": lzma.LZMAFile,
}
_UNSUPPORTED = {
    b"\x28\xb5\x2f\xfd": "it is compressed with Zstandard. Decompress it with zstd -d",
    b"\x04\x22\x4d\x18": "it is compressed with LZ4. Decompress it with lz4 -d",
    b"LPKSHHRH": "it is a binary journal. Convert it with journalctl --all -o json --file",
}
# zipfile raises RuntimeError for an encrypted member and for an unknown compression.
_READ_ERRORS = (OSError, EOFError, RuntimeError, zlib.error, lzma.LZMAError, tarfile.TarError, zipfile.BadZipFile)
_BINARY = re.compile("(?:\ufffd[^\ufffd]{0,3}){16}")
_PATH = re.compile(r'"path":"(?!hmac-)([^"]{1,200})')
_SEPARATORS = re.compile(r"[\s\x1e\[\],]*")
_OPENING = re.compile(r"[\s\x1e\[,]*\{\s*")
_STRING = re.compile(r'"(?:[^"\\]|\\.)*"?')
_CRI = re.compile(r"\d\S+ (stdout|stderr) ([PF]) ")
_STREAM_FIELDS = ("stream", "_STREAM_ID", "_SYSTEMD_UNIT", "_PID", "CONTAINER_ID")


def read_files(pattern: str, report: Report) -> Iterator[Record]:
    """Yield the records of a file, a directory or a glob pattern. `report` receives each part that cannot be read."""
    pattern = os.path.expanduser(pattern)
    search = glob.escape(pattern) if os.path.exists(pattern) else pattern
    search = os.path.join(search, "**") if os.path.isdir(pattern) else search
    files = sorted(path for path in glob.glob(search, recursive=True) if not os.path.isdir(path))
    if not files:
        report(f"No file matches {pattern}. The files must be on the host that runs the review.")
    reader = _Reader(report)
    for path in files:
        try:
            with os.fdopen(open_input(path), "rb") as file:
                yield from reader.unpack(file, path, MAX_LAYERS)
        except OSError as error:
            report(f"Cannot read {path}: {error.strerror or error}.")
    if reader.other_files:
        report(f"Files without an audit entry: {reader.other_files}, such as {reader.other_file}.")


class _Reader:
    """Reads the files of one source, and counts those that contain only other text."""

    def __init__(self, report: Report) -> None:
        self._send, self._problems = report, 0
        self.other_files, self.other_file = 0, ""

    def _report(self, problem: str) -> None:
        self._problems += 1
        self._send(problem)

    def unpack(self, file: Any, name: str, layers: int) -> Iterator[Record]:
        """Yield the records of a binary stream that has the methods ``peek`` and ``read1``."""
        try:
            start = file.peek(512)
            if advice := next((text for magic, text in _UNSUPPORTED.items() if start.startswith(magic)), ""):
                self._report(f"Cannot read {name}: {advice}.")
            elif not layers:
                self._report(f"Cannot read {name}: it is packed {MAX_LAYERS} times or more. Unpack it.")
            elif decompress := next((one for magic, one in _DECOMPRESSORS.items() if start.startswith(magic)), None):
                yield from self.unpack(decompress(file), name, layers - 1)
            elif start.startswith(b"PK\x03\x04") or start[257:263] in (b"ustar\0", b"ustar "):
                for member, content in _list_zip(file) if start.startswith(b"PK\x03") else _list_tar(file):
                    yield from self.unpack(content, f"{clean_text(member)} in {name}", layers - 1)
            elif start.startswith(b"__CURSOR="):
                yield from _join_parts(_read_journal_export(file))
            else:
                # The NULs that copytruncate leaves at the start are not UTF-32.
                encoding = "utf-8" if start.startswith(b"\0\0") else json.detect_encoding(start).removesuffix("-sig")
                lines = _split_lines(self._decode(file, name, encoding), name, self._report)
                yield from _join_parts(_read_records(_join_indented(lines)))
        except (*_READ_ERRORS, ValueError) as error:
            self._report(f"Cannot read {name} to its end: {getattr(error, 'strerror', None) or error}.")

    def _decode(self, file: Any, name: str, encoding: str) -> Iterator[str]:
        decoder, problems = codecs.getincrementaldecoder(encoding)("replace"), self._problems
        has_text = has_entry = has_lf = is_mixed = False
        while data := file.read1(_CHUNK):
            # copytruncate and a crash leave NULs. Joined files have a BOM in the middle.
            text = decoder.decode(data).replace("\0", "").replace("\ufeff", "")
            has_text, has_lf = has_text or bool(text.strip()), has_lf or "\n" in text
            has_entry = has_entry or any(word in text for word in ("operation", "hmac-sha256", '"MESSAGE"'))
            is_mixed = is_mixed or "operation".encode("utf-16-le" if encoding == "utf-8" else "utf-8") in data
            is_mixed = is_mixed or ("\ufffd" in text and bool(_BINARY.search(text)))
            yield text if has_lf else text.replace("\r", "\n")
        if is_mixed:
            self._report(f"Cannot read all of {name}: it contains data that is not {encoding.upper()} text.")
        elif has_text and not has_entry and problems == self._problems:
            self.other_files, self.other_file = self.other_files + 1, self.other_file or name


def _list_zip(file: Any) -> Iterator[tuple[str, Any]]:
    with zipfile.ZipFile(file) as archive:
        for member in archive.infolist():
            with archive.open(member) as content:
                yield member.filename, content


def _list_tar(file: Any) -> Iterator[tuple[str, Any]]:
    with tarfile.open(fileobj=file, mode="r:") as archive:
        yield from ((member.name, archive.extractfile(member)) for member in archive if member.isfile())
    # tarfile takes a damaged header for the end of the archive.
    while data := file.read1(_CHUNK):
        if data.strip(b"\0"):
            raise DataError("more data follows the last member of the archive")


def _read_journal_export(file: Any) -> Iterator[Record]:
    """Yield the records of ``journalctl -o export``. A binary field has a length, and can contain line ends."""
    record: dict[str, Optional[str]] = {}
    while line := file.readline(MAX_LINE):
        name, is_text, value = line.rstrip(b"\r\n").partition(b"=")
        if name and not is_text and (size := int.from_bytes(file.read(8), "little")) < MAX_LINE:
            value = file.read(size + 1)[:size]
        elif len(line) == MAX_LINE or (name and not is_text):
            raise DataError("it has a field that is invalid, or larger than 4 MiB")
        if record and name in (b"", b"__CURSOR"):
            yield record
            record = {}
        if name == b"MESSAGE" or (name and len(record) < 200 and len(value) < 4096):
            record[name[:64].decode(errors="replace")] = value.decode(errors="replace")
    yield record


def _split_lines(chunks: Iterator[str], name: str, report: Report) -> Iterator[str]:
    """Yield the lines. A long line of JSON objects, such as an array, is yielded in parts."""
    rest = ""
    for chunk in chunks:
        rest += chunk
        if len(rest) >= MAX_LINE and rest.find("\n", 0, MAX_LINE) < 0:
            position = 0
            for _record, end in _list_objects(rest[:MAX_LINE]):
                yield rest[position:end]
                position = end
            rest = rest[position:] if position else _skip_line(rest, chunks, name, report)
        elif "\n" not in chunk:
            continue
        *lines, rest = rest.split("\n")
        yield from (line.rstrip("\r") + "\n" for line in lines)
    if rest:
        yield rest


def _skip_line(part: str, chunks: Iterator[str], name: str, report: Report) -> str:
    """Report a long line with its request paths, and return the text after it. A client can pad its request."""
    paths: set[str] = set()
    while True:
        line, is_end, rest = part.partition("\n")
        paths.update(map(clean_text, _PATH.findall(line)[: 5 - len(paths)]))
        if is_end or (chunk := next(chunks, None)) is None:
            break
        part = line[-256:] + chunk
    detail = f"It names {', '.join(sorted(paths))}." if paths else "Export one record per line."
    report(f"A CHANGE MAY BE HIDDEN in a line of more than 4 MiB in {name}. {detail}")
    return rest


def _list_objects(text: str) -> Iterator[tuple[dict[str, Any], int]]:
    """Yield the JSON objects at the start of a text, each with its end."""
    end = 0
    while (gap := _SEPARATORS.match(text, end)) and (found := read_object_at(text, gap.end())):
        yield found
        end = found[1]


def _join_indented(lines: Iterable[str]) -> Iterator[str]:
    """Yield each JSON object that is spread over several lines as one line, and all other lines unchanged."""
    parts: list[str] = []
    depth = size = 0
    for line in lines:
        if parts and (line[0] not in ' \t\n"]}' or size > MAX_LINE):
            yield "".join(parts)
            parts = []
        if not parts:
            if not _OPENING.fullmatch(line):
                yield line
                continue
            depth = size = 0
        parts.append(line.strip())
        syntax = _STRING.sub("", line)
        # A short string needs about 50 bytes of memory.
        depth, size = depth + syntax.count("{") - syntax.count("}"), size + max(len(parts[-1]), 16)
        if depth <= 0:
            yield "".join(parts)
            parts = []
    if parts:
        yield "".join(parts)


def _read_records(lines: Iterable[str]) -> Iterator[Record]:
    """Parse the lines of the journal and of Docker, because they may be parts. Yield other lines as text."""
    for line in lines:
        end = 0
        if '"MESSAGE"' in line or '"stream"' in line:
            for record, end in _list_objects(line):  # noqa: B007 - the last end is used below
                yield record
        if (rest := line[end:]) != "\n":
            # An export as CSV has doubled quotes.
            yield rest.replace('""', '"') if '"{""' in rest else rest


def _join_parts(records: Iterable[Record]) -> Iterator[Record]:
    """Join the parts of a long line. Container runtimes split it at 16 KiB, and the journal at LineMax."""
    pending: dict[str, tuple[Record, list[str]]] = {}
    size = 0
    for record in records:
        if not (part := _read_part(record)):
            yield record
            continue
        stream, text, is_last = part
        pending.setdefault(stream, (record, []))[1].append(text)
        if is_last:
            yield _build_record(*pending.pop(stream))
        size = size + len(text) + 256 if pending else 0
        if size > MAX_LINE:
            yield from (_build_record(*pending.pop(one)) for one in list(pending))
    yield from (_build_record(*one) for one in pending.values())


def _read_part(record: Record) -> Optional[tuple[str, str, bool]]:
    """Return the stream of a record, its text, and whether it ends a line. None if the format has no parts."""
    if isinstance(record, str):
        match = _CRI.match(record)
        return (match[1], record[match.end() :].removesuffix("\n"), match[2] == "F") if match else None
    if (text := read_message(record)) is None:
        return None
    # The trusted fields are part of the stream, so that another program cannot continue a line of Vault.
    stream = str([record.get(name) for name in _STREAM_FIELDS])
    if is_docker_record(record):
        return stream, text, text.endswith("\n")
    is_continued = record.get("_LINE_BREAK") == "line-max" or record.get("CONTAINER_PARTIAL_MESSAGE") == "true"
    return (stream, text, not is_continued) if "__CURSOR" in record else None


def _build_record(first: Record, parts: list[str]) -> Record:
    text = "".join(parts)
    return text if isinstance(first, str) else {**first, "log" if "log" in first else "MESSAGE": text}
