# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Parse and write HCL 1, and parse its JSON form. Source of the grammar: the parsers of hashicorp/hcl.

Each value is ``text[start:end]`` of its source, so that `replace` can change it and keep the rest of the file.
The server's library drops some mistakes in silence, such as the rest of a JSON object after a missing comma. Here,
they are errors.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple, Union

from ..base.untrusted import DataError
from .hcl_tokens import END, LITERAL, NAME, STRING, Scalar, Scanner, Token

MAX_LENGTH = 2**20
MAX_DEPTH = 64
"""Limit of the keys and lists that lead to a value."""

_NEEDS_ESCAPE = re.compile(r"\$(?=\{)|\ue123")
"""The start of an interpolation, and a character that the server's library reserves."""
_BARE_KEY = re.compile(r"(?!(?:true|false)$)[A-Za-z_][A-Za-z0-9_]*")


class Literal(NamedTuple):
    """A string, a number or a boolean. JSON's null is an empty string."""

    value: Scalar
    start: int
    end: int


class Array(NamedTuple):
    """A list."""

    values: list[Node]
    start: int
    end: int


class Body(NamedTuple):
    """A file, or the content of braces. Keys can repeat."""

    items: list[Item]
    start: int
    end: int

    def find(self, name: str) -> list[Item]:
        """Return the items with this first key, in any case."""
        return [item for item in self.items if item.keys[0].casefold() == name]


class Item(NamedTuple):
    """``KEY = VALUE``, or ``KEY LABEL... { ... }``. ``a = {}`` and ``a {}`` are the same."""

    keys: tuple[str, ...]
    value: Node


Node = Union[Literal, Array, Body]


def parse(text: str) -> Body:
    """Parse a file. It is JSON if it begins with a brace, whatever its name is. Raises DataError."""
    if len(text) > MAX_LENGTH:
        raise DataError(f"it is longer than {MAX_LENGTH} characters")
    parser = _Parser(text)
    return Body(parser.read_file(), 0, len(text))


def decode(node: Node) -> Any:
    """Return plain values. In a body, the last value of a key counts, and its blocks become a list of dicts."""
    if isinstance(node, Literal):
        return node.value
    if isinstance(node, Array):
        return [decode(value) for value in node.values]
    result: dict[str, Any] = {}
    for (name, *labels), child in node.items:
        value = [decode(child)] if isinstance(child, Body) else decode(child)
        for label in reversed(labels):
            value = [{label: value}]
        if isinstance(value, list) and isinstance(result.get(name), list):
            result[name] += value
        else:
            result[name] = value
    return result


def walk(node: Node) -> Iterator[Item]:
    """Yield the items at every depth, in the order of the text."""
    if isinstance(node, Array):
        for value in node.values:
            yield from walk(value)
    elif isinstance(node, Body):
        for item in node.items:
            yield item
            yield from walk(item.value)


def replace(text: str, changes: Iterable[tuple[Literal, Scalar]]) -> str:
    """Return the text with new values for some of its literals."""
    parts, position = [], 0
    for literal, value in sorted(changes, key=lambda change: change[0].start):
        parts += [text[position : literal.start], format_scalar(value)]
        position = literal.end
    return "".join([*parts, text[position:]])


def format_scalar(value: Scalar) -> str:
    """Return a literal that is valid in HCL and in JSON."""
    text = json.dumps(value, ensure_ascii=False)
    return _NEEDS_ESCAPE.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def format_item(item: Item) -> str:
    """Return an item as lines of HCL."""
    name, *labels = item.keys
    key = name if _BARE_KEY.fullmatch(name) else format_scalar(name)
    middle = map(format_scalar, labels) if isinstance(item.value, Body) else ["="]
    return " ".join([key, *middle, _format_node(item.value)]) + "\n"


def _format_node(node: Node) -> str:
    if isinstance(node, Literal):
        return format_scalar(node.value)
    if isinstance(node, Array):
        return "[" + ", ".join(map(_format_node, node.values)) + "]"
    return "{\n" + "".join(map(format_item, node.items)) + "}"


class _Parser:
    def __init__(self, text: str) -> None:
        self._scanner = Scanner(text)
        self._token = self._scanner.read(0)

    def read_file(self) -> list[Item]:
        if not self._scanner.is_json:
            return self._read_items(END, 0)
        # The server does not read beyond the closing brace.
        self._take()
        return _flatten_items(self._read_members(0))

    def _take(self) -> Token:
        token = self._token
        self._token = self._scanner.read(token.end)
        return token

    def _skip(self, kind: str) -> bool:
        is_next = self._token.kind == kind
        if is_next:
            self._take()
        return is_next

    def _expect(self, description: str, *kinds: str) -> None:
        if self._token.kind not in kinds:
            ending = ", but the text ends" if self._token.kind == END else ""
            raise self._scanner.error(self._token.start, f"expected {description}{ending}")

    def _read_items(self, closing: str, depth: int) -> list[Item]:
        items = []
        while self._token.kind != closing:
            self._expect("a key" if closing == END else "a key or a closing brace", NAME, STRING)
            keys = []
            while self._token.kind in (NAME, STRING):
                keys.append(str(self._take().value))
            if len(keys) > 1:
                self._expect("an opening brace", "{")
            self._expect("an equals sign or an opening brace", "=", "{")
            self._skip("=")
            items.append(Item(tuple(keys), self._read_value(depth + len(keys))))
            self._skip(",")
        return items

    def _read_members(self, depth: int) -> list[Item]:
        items = []
        while self._token.kind != "}":
            self._expect("a key in quotes", STRING)
            key = str(self._take().value)
            self._expect("a colon", ":")
            self._take()
            items.append(Item((key,), self._read_value(depth + 1)))
            self._expect("a comma or a closing brace", ",", "}")
            self._skip(",")
        return items

    def _read_elements(self, depth: int) -> list[Node]:
        values = []
        while self._token.kind != "]":
            if self._skip(","):
                continue
            value = self._read_value(depth + 1)
            values.append(value)
            is_comma_optional = self._scanner.is_json or isinstance(value, Array)
            if not is_comma_optional:
                self._expect("a comma or a closing bracket", ",", "]")
        return values

    def _read_value(self, depth: int) -> Node:
        if depth > MAX_DEPTH:
            raise self._scanner.error(self._token.start, "the value is nested too deeply")
        self._expect("a value", STRING, LITERAL, "[", "{")
        token = self._take()
        if token.kind == "[":
            values = self._read_elements(depth)
            return Array(values, token.start, self._take().end)
        if token.kind == "{":
            items = self._read_members(depth) if self._scanner.is_json else self._read_items("}", depth)
            return Body(items, token.start, self._take().end)
        return Literal(token.value, token.start, token.end)


def _flatten_items(items: Iterable[Item]) -> list[Item]:
    return [flat for item in items for flat in _flatten(item.keys, item.value)]


def _flatten(keys: tuple[str, ...], node: Node) -> Iterator[Item]:
    """Turn JSON into blocks. A list of objects repeats its key, and the keys in an object of objects are labels."""
    if isinstance(node, Array) and _are_bodies(node.values):
        for value in node.values:
            yield from _flatten(keys, value)
    elif isinstance(node, Body) and _are_bodies([item.value for item in node.items]):
        for item in node.items:
            yield from _flatten(keys + item.keys, item.value)
    else:
        yield Item(keys, _flatten_children(node))


def _flatten_children(node: Node) -> Node:
    if isinstance(node, Array):
        return node._replace(values=[_flatten_children(value) for value in node.values])
    if isinstance(node, Body):
        return node._replace(items=_flatten_items(node.items))
    return node


def _are_bodies(nodes: list[Node]) -> bool:
    return bool(nodes) and all(isinstance(node, Body) for node in nodes)
