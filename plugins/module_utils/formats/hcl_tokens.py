# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Split HCL 1 and its JSON form into tokens, in linear time. Source of the syntax: the scanners of hashicorp/hcl."""

from __future__ import annotations

import math
import re
from contextlib import suppress
from typing import NamedTuple, Union

from ..base.untrusted import DataError

Scalar = Union[str, int, float, bool]

NAME, STRING, LITERAL, END = "name", "string", "literal", "end"
"""The kinds of tokens. A LITERAL cannot be a key. The kind of a punctuation mark is the mark itself."""

_IGNORED = re.compile(r"[ \t\r\n]+|(?:#|//)[^\n]*|/\*.*?\*/", re.DOTALL)
_IGNORED_IN_JSON = re.compile(r"[ \t\r\n]+")
_NAME = re.compile(r"[^\W\d][\w.-]*")
_NUMBER = re.compile(r"-?0[xX][0-9a-fA-F]+|(?:-?[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][-+]?[0-9]*)?")
_MAX_NUMBER_LENGTH = 100
_HEREDOC = re.compile(r"<<(-?)(\w+)\r?\n")
_LINE = re.compile(r"([^\n]*)\n")
_STRING_MARK = re.compile(r'["\\\n]|\$\{')
_JSON_STRING_MARK = re.compile(r'["\\\n]')
_BRACE = re.compile("[{}]")
_ESCAPE = re.compile(
    r'\\([abfnrtv\\"]|[0-3][0-7]{2}|x[0-9a-fA-F]{2}|u[0-9a-fA-F]{4}|U00(?:0[0-9a-fA-F]|10)[0-9a-fA-F]{4})'
)
_ESCAPED = dict(zip('abfnrtv\\"', '\a\b\f\n\r\t\v\\"'))
_INVALID = re.compile(r"[\x00\ud800-\udfff]")


class Token(NamedTuple):
    """A token, which is ``text[start:end]``."""

    kind: str
    value: Scalar
    start: int
    end: int


class Scanner:
    """The tokens of a text. All methods raise DataError."""

    def __init__(self, text: str) -> None:
        self._text = text
        self.is_json = text.lstrip().startswith("{")
        if invalid := _INVALID.search(text):
            raise self.error(invalid.start(), "the text is not UTF-8, or has a null character")

    def error(self, position: int, problem: str) -> DataError:
        """Return an error with the line and the column. It quotes nothing, because the text may have secrets."""
        line = self._text.count("\n", 0, position) + 1
        column = position - self._text.rfind("\n", 0, position)
        return DataError(f"line {line}, column {column}: {problem}")

    def read(self, start: int) -> Token:
        """Return the first token at or after a position."""
        text = self._text
        ignored = _IGNORED_IN_JSON if self.is_json else _IGNORED
        while match := ignored.match(text, start):
            start = match.end()
        if start == len(text):
            return Token(END, "", start, start)
        if text[start] in "{}[],=:":
            return Token(text[start], "", start, start + 1)
        if text[start] == '"':
            return self._read_string(start)
        for pattern, read in ((_NAME, self._read_name), (_NUMBER, self._read_number), (_HEREDOC, self._read_heredoc)):
            if match := pattern.match(text, start):
                return read(match)
        is_comment = text.startswith("/*", start) and not self.is_json
        raise self.error(start, "the comment has no end" if is_comment else "this character is not allowed")

    def _read_name(self, match: re.Match[str]) -> Token:
        if match[0] in ("true", "false"):
            return Token(LITERAL, match[0] == "true", *match.span())
        if match[0] == "null" and self.is_json:
            return Token(LITERAL, "", *match.span())
        return Token(NAME, match[0], *match.span())

    def _read_number(self, match: re.Match[str]) -> Token:
        if len(match[0]) <= _MAX_NUMBER_LENGTH:
            with suppress(ValueError):
                number = _convert_number(match[0])
                if math.isfinite(number):
                    return Token(LITERAL, number, *match.span())
        raise self.error(match.start(), "the number is invalid")

    def _read_string(self, start: int) -> Token:
        text, position = self._text, start + 1
        marks = _JSON_STRING_MARK if self.is_json else _STRING_MARK
        # Several escapes can be the bytes of one character.
        content = bytearray()
        while (mark := marks.search(text, position)) and mark[0] != "\n":
            content += text[position : mark.start()].encode()
            if mark[0] == '"':
                return Token(STRING, content.decode(errors="replace"), start, mark.end())
            if mark[0] == "${":
                position = self._skip_interpolation(mark.start())
                content += text[mark.start() : position].replace("\r\n", "\n").encode()
            elif escape := _ESCAPE.match(text, mark.start()):
                position = escape.end()
                content += _unescape(escape[1])
            else:
                raise self.error(mark.start(), "the escape sequence is invalid")
        raise self.error(start, "the string has no end")

    def _skip_interpolation(self, start: int) -> int:
        """Return the end of ``${...}``. The server keeps it as it is, with its quotes, escapes and line breaks."""
        depth = 0
        for brace in _BRACE.finditer(self._text, start):
            depth += 1 if brace[0] == "{" else -1
            if depth == 0:
                return brace.end()
        raise self.error(start, "the interpolation has no end")

    def _read_heredoc(self, opening: re.Match[str]) -> Token:
        dash, anchor = opening.groups()
        lines: list[str] = []
        position = opening.end()
        while match := _LINE.match(self._text, position):
            line = match[1].removesuffix("\r")
            # The server counts the dash, so it misses the end of <<-EOT unless that line is indented.
            if line.lstrip(" \t\v\f\r") == anchor and len(line) >= len(dash + anchor):
                indent = line.removesuffix(anchor)
                content = _unindent(lines, indent) if dash else "".join(lines) + indent
                return Token(LITERAL, content, opening.start(), position + len(line))
            lines.append(f"{line}\n")
            position = match.end()
        raise self.error(opening.start(), "the heredoc has no end")


def _unindent(lines: list[str], indent: str) -> str:
    if all(line.startswith(indent) for line in lines):
        return "".join(line.removeprefix(indent) for line in lines)
    return "".join(lines)


def _convert_number(text: str) -> float:
    digits = text.removeprefix("-").lower()
    if digits.startswith("0x"):
        return int(text, 16)
    if digits.isdecimal():
        return int(text, 8 if digits.startswith("0") else 10)
    return float(text)


def _unescape(code: str) -> bytes:
    if code in _ESCAPED:
        return _ESCAPED[code].encode()
    if code.isdecimal():
        return bytes([int(code, 8)])
    number = int(code[1:], 16)
    if code.startswith("x"):
        return bytes([number])
    is_surrogate = 0xD800 <= number <= 0xDFFF
    return chr(0xFFFD if is_surrogate else number).encode()
