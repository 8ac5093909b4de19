# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Recognize secrets inside ordinary options, such as URLs, commands and free dictionaries, and hide them.

``no_log`` does not suit these options, because Ansible then masks each of their values in the whole result, including
host names and ``true``. Instead, the invocation shows only the values that are known to be harmless
(`describe_options`), and `Redactor` removes only the recognized secrets from messages and diffs.
"""

from __future__ import annotations

import base64
import re
import shlex
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple
from urllib.parse import unquote

from ..untrusted import load_json
from . import secret_patterns as patterns
from .secret_patterns import skip

HIDDEN = "(hidden)"
MIN_SECRET_LENGTH = 4
"""A shorter value is not masked in messages, because it would match parts of ordinary words."""

PRIVATE: dict[str, Any] = {"no_log": False, "context": {"private": True}}
"""Rules of an option that has secrets among ordinary values. `SecurityDrModule` hides all of them, in its task only.

Since ansible-core 2.22, no_log masks each value in all later output, even inside other words. It suits only secrets.
"""

_REFERENCE = ("env://", "file://", "${", HIDDEN)
_COMMAND_OPTIONS = frozenset({"command", "commands"})
_OPAQUE_OPTIONS = _COMMAND_OPTIONS | {"query", "role_id", "config", "validation_config", "extra_config", "unit"}
_RESULT_OPTIONS = {"snapshot", "node_checks", "earlier_plan", "origin_responses", "endpoint_scan", "facts", "detail"}
"""Options that hold the result of another module. There, a key such as ``token`` names a mount or a count."""
_TEXT_RESULTS = {"msg", "exception", "problem", "problems", "summary", "description", "detail", "instance", "diff"}
_MESSAGE_LISTS = ("remarks", "unaccepted_risks")
"""The results whose items are messages in all their fields."""


class Url(NamedTuple):
    """The parts of a URL, each with its delimiter. Unlike urlsplit, the parser accepts any text."""

    scheme: str
    user_info: str
    host: str
    path: str
    query: str

    @classmethod
    def parse(cls, url: str) -> Url:
        """Split a URL. The scheme is optional, and the password may contain delimiters."""
        scheme = match[0] if (match := re.match(r"[\w+.-]+://", url)) else ""
        rest, end = url[len(scheme) :], 0
        authority = re.split(r"[/?#]", rest)[0]
        if "@" in rest and not re.fullmatch(patterns.HOST, authority):
            has_host = "@" in authority and re.fullmatch(patterns.HOST, authority.rpartition("@")[2])
            end = (authority if has_host else rest).rindex("@") + 1
        # In user:123/word@host and user:a@b/word@host, the beginning of the password looks like a port or a host.
        match = re.match(r"[^/?#:\[]*:[^/?#]*/(?![a-z._-]*\d{0,2}/)[^?#]*[^/?#]@", rest)
        end = max(end, match.end() if match else 0)
        # In user:a@b#c@host, a part of the password looks like a host with a fragment or a query.
        if end and re.match(r"[^/?#]*[?#][^=]*@", rest[end:]):
            end = rest.rindex("@") + 1
        user_info, rest = rest[:end], rest[end:]
        host = re.split(r"[/?#]", rest)[0]
        path = re.split(r"[?#]", rest[len(host) :])[0]
        return cls(scheme, user_info, host, path, rest[len(host) + len(path) :])


def hide_url(url: str) -> str:
    """Return the scheme, host and port of a URL, with a placeholder for each other part that the URL has."""
    parts = Url.parse(url)
    rest = parts.path + parts.query
    return (
        f"{parts.scheme}{HIDDEN + '@' if parts.user_info else ''}{parts.host}"
        f"{'/' + HIDDEN if rest.strip('/') else rest}"
    )


def looks_like_token(text: str) -> bool:
    """Return whether the text contains a Vault token, a UUID, or 20 or more mixed letters and digits in a row."""
    return bool(re.search(patterns.TOKEN, text))


def find_inline_secrets(value: Any, name: str = "") -> list[str]:
    """Return the locations of recognized secrets, such as ``vault.secret_id``. Never return the secrets.

    Args:
        value: text, a command as a list of strings, or nested lists and dictionaries.
        name: the name of `value`, with which each location begins.
    """
    return sorted({".".join(filter(None, path)) for path, text in _walk(value, (name,)) if find_secrets(path, text)})


def is_private(rule: Mapping[str, Any]) -> bool:
    """Return whether the rules of an option include `PRIVATE`."""
    return bool(rule.get("context", {}).get("private"))


def is_hidden(rule: Mapping[str, Any]) -> bool:
    """Return whether the output of a task must not show the value of an option with these rules."""
    return bool(rule.get("no_log")) or is_private(rule)


def iter_values(
    spec: Mapping[str, Mapping[str, Any]], params: Mapping[str, Any], has_rule: Callable[[Mapping[str, Any]], bool]
) -> Iterator[Any]:
    """Yield the value of each option and suboption with such a rule. `params` may be invalid for `spec`."""
    for name, rule in spec.items():
        value = params.get(name)
        if has_rule(rule):
            yield value
        elif rule.get("options"):
            for item in value if isinstance(value, list) else [value]:
                if isinstance(item, Mapping):
                    yield from iter_values(rule["options"], item, has_rule)


def list_named_secrets(options: Any) -> list[str]:
    """Return those texts of a dictionary whose key marks them as secrets, such as the token of a login."""
    items = options.items() if isinstance(options, Mapping) else ()
    texts = {str(name): value for name, value in items if isinstance(value, str)}
    return [text for name, text in texts.items() if re.fullmatch(patterns.CONFIDENTIAL_NAME, name)]


def describe_options(spec: Mapping[str, Mapping[str, Any]], params: Mapping[str, Any]) -> dict[str, Any]:
    """Return a module's options as they may be logged. `params` may be invalid for the argument spec `spec`.

    Unknown options, free dictionaries, commands and free text are hidden. A URL keeps its scheme, host and port.
    """
    rules = {alias: rule for name, rule in spec.items() for alias in (name, *rule.get("aliases", ()))}
    known = {name: _describe(name, rules[name], value) for name, value in params.items() if name in rules}
    # A misspelled option may be a secret. So may a name without a value, as in {token:VALUE} or {token: A,B}.
    unknown = (re.split(r"[^\w.-]", str(name))[0] for name in params if name not in rules and params[name] is not None)
    return {**known, **dict.fromkeys(unknown, HIDDEN)}


def _describe(name: str, rule: Mapping[str, Any], value: Any) -> Any:
    if value is None or isinstance(value, bool) or value in ("", [], {}):
        return value
    if is_hidden(rule) or name in _OPAQUE_OPTIONS:
        return HIDDEN
    if isinstance(value, list):
        return [_describe(name, rule, item) for item in value]
    if isinstance(value, Mapping):
        return describe_options(rule["options"], value) if rule.get("options") else HIDDEN
    if "dict" in (rule.get("type"), rule.get("elements")) or re.search(rf"[\s,=]|{patterns.VAULT_TOKEN}", str(value)):
        return HIDDEN
    return hide_url(value) if isinstance(value, str) and _is_url(name, value) else value


class Redactor:
    """Hide the secrets that are inside `options` (any JSON value) wherever a result repeats them."""

    def __init__(self, options: Any) -> None:
        self._in_data: dict[str, str] = {}
        self._in_text: dict[str, str] = {}
        self._url_beginnings: dict[str, str] = {}
        for path, text in _walk(options, ("",)):
            if _RESULT_OPTIONS.intersection(path[:2]):
                continue
            secrets = find_secrets(path, text)
            if _COMMAND_OPTIONS.intersection(path):
                secrets += re.findall(patterns.TOKEN, text) + re.findall(patterns.ATTACHED_PASSWORD, text)
            for url in _find_urls(path[-1], text):
                secrets += self._add_url(url)
            for secret in secrets:
                if len(secret) >= MIN_SECRET_LENGTH:
                    self._in_text.update(dict.fromkeys((secret, unquote(secret), repr(secret)[1:-1]), HIDDEN))
        self._in_text.update(self._in_data)

    def _add_url(self, url: Url) -> list[str]:
        if url.user_info:
            self._in_data[url.user_info + url.host] = f"{HIDDEN}@{url.host}"
        if len(url.query) > 1:
            self._in_data[url.query] = f"{url.query[0]}{HIDDEN}"
        # Roles need the complete paths of the URLs that modules return, so a path is hidden only in messages and diffs.
        segments = [segment for segment in url.path.split("/") if not re.fullmatch(patterns.ORDINARY_SEGMENT, segment)]
        # A message may shorten a URL, so search for the URL only up to the beginning of its secret part.
        if url.host and (segments or url.query):
            start = url.path.index(segments[0]) if segments else len(url.path)
            shown = "/" if segments else url.path + url.query[0]
            self._url_beginnings[url.host + (url.path + url.query)[: start + 2]] = f"{url.host}{shown}{HIDDEN}"
        secrets = [part for part in (*segments, *re.split(r"[?#&=]", url.query)) if len(part) > 15]
        # Libraries split a URL at the first delimiter in its password, and report the parts as a port and a path.
        user, _colon, password = url.user_info[:-1].partition(":")
        if len(parts := re.split(r"[/?#:@\\]", password)) > 1:
            secrets += [*parts, f"'{parts[0]}'", f"{user}:{parts[0]}"]
        return secrets

    def _hide_basic_credentials(self, match: re.Match[str]) -> str:
        # Compare the decoded text, so that credentials are recognized even if the message has truncated them.
        scheme, encoded = match[1] or "", match[2]
        decoded = base64.b64decode(encoded[: len(encoded) // 4 * 4]).decode(errors="replace")
        start = decoded.partition(":")[2][:MIN_SECRET_LENGTH]
        is_known = len(start) == MIN_SECRET_LENGTH and any(start in secret for secret in self._in_text)
        return scheme + HIDDEN if is_known or (scheme and re.match(r"[ -~]*:", decoded)) else match[0]

    def text(self, text: str) -> str:
        """Return a message without the secrets of the options, Vault tokens, and the user info of any URL."""
        text = re.sub(r"((?i:basic) +)?([A-Za-z0-9+/]{6,})={0,2}", self._hide_basic_credentials, text)
        for beginning, replacement in self._url_beginnings.items():
            text = re.sub(rf"{re.escape(beginning)}[^\s\"']*(?<![.,:;)])", replacement.replace("\\", ""), text)
        text = re.sub(patterns.ENCODED_PEM, HIDDEN, re.sub(patterns.PRIVATE_KEY_BODY, HIDDEN, text))
        text = re.sub(f"{patterns.VAULT_TOKEN}|{patterns.REJECTED_HEADER}", HIDDEN, _replace(text, self._in_text))
        text = re.sub(patterns.URL, lambda url: _hide_user_info(Url.parse(url[0])), text)
        return re.sub(r"(?<=://)[^\s/\"']+@", f"{HIDDEN}@", text)

    def result(self, value: Any, key: str = "") -> Any:
        """Return a copy of a module's result, or of its value named `key`, without the secrets.

        In messages and diffs, every recognized secret is hidden. Roles depend on the other values, so in those values
        only the user info and the query of the options' URLs are hidden.
        """
        if key == "values":
            return value  # These are the secrets that a task with no_log has asked vault_secret_info for.
        if isinstance(value, Mapping):
            return {self.result(name): self.result(item, _get_child_key(key, name)) for name, item in value.items()}
        if isinstance(value, (list, tuple)):
            return [self.result(item, key) for item in value]
        if not isinstance(value, str):
            return value
        if key == "diff":
            # The previous content of a file may have secrets that are no longer in the options, so search for them too.
            return self.text(hide_in_file(value))
        return self.text(value) if key in _TEXT_RESULTS else _replace(value, self._in_data)


def _get_child_key(key: str, name: str) -> str:
    if key in _MESSAGE_LISTS:
        return "msg"
    # Only the top-level diff has the content of files. A server may use the same name, and `hide_in_file` is slow.
    return key if key == "diff" else "msg" if key and (not name or name == "diff") else name


def hide_in_file(content: str, *, is_message: bool = False) -> str:
    """Return the content of a configuration file without private keys, assigned secrets and credentials in URLs.

    If `is_message` is true, the cause of an error is not hidden, as in ``cannot create token: permission denied``.
    """
    content = re.sub(patterns.PRIVATE_KEY, HIDDEN, content)
    content = _hide_spans(content, _find_whole_values(content, is_message))
    content = _hide_spans(content, _find_short_values(content, is_message))
    return re.sub(
        patterns.URL, lambda url: hide_url(url[0]) if _may_hold_secret(Url.parse(url[0])) else url[0], content
    )


def describe_command(argv: Sequence[str]) -> str:
    """Return a command for a message. It ends before the first option or script, which may hold an unknown secret."""
    words = list(takewhile(re.compile(r"[\w/][\w./-]*").fullmatch, argv))
    return " ".join(words if len(words) == len(argv) else [*words, HIDDEN])


def _hide_spans(text: str, spans: Iterator[tuple[int, int]]) -> str:
    parts, position = [], 0
    for start, end in spans:
        if start >= position:
            parts += [text[position:start], HIDDEN]
        position = max(position, end)
    return "".join(parts) + text[position:]


def _find_short_values(text: str, is_message: bool) -> Iterator[tuple[int, int]]:
    position = 0
    for (start, end), _secret in _find_assignments(text, quotes_are_literal=True):
        if end > position and not (is_message and re.match(r": [a-z]+ [a-z]", text[start - 2 : end + 2])):
            position = skip(patterns.REST_AFTER_DELIMITER, text, end)
            yield start, position


def _find_whole_values(text: str, is_message: bool) -> Iterator[tuple[int, int]]:
    """Yield the positions of secrets that the syntax of a file ends: lists, blocks, and the rest of a line."""
    position = 0
    for assignment in re.finditer(patterns.ASSIGNMENT, text):
        if assignment.start() < position or not re.fullmatch(patterns.CONFIDENTIAL_NAME, assignment[1]):
            continue
        start, separator = assignment.end(), assignment[0][len(assignment[1]) :]
        before = text[max(0, assignment.start() - 200) : assignment.start()].rpartition("\n")[2]
        begins_line = not before.strip(" \t-")
        if not (separator.strip() or begins_line) or skip(patterns.QUOTED_OR_INDIRECT, text, start) > start:
            continue
        if begins_line and ":" in separator and (block := skip(patterns.BLOCK_START, text, start)) > start:
            # In YAML, the items of a list may have the same indentation as its key.
            end = skip(rf"(?: {{{len(before)}}}(?: |- ).*\n?|\r?\n)*", text, block)
            start, end = skip(r"\s*", text, block), block + len(text[block:end].rstrip())
        elif text.startswith("<<", start):
            end = skip(patterns.HEREDOC, text, start)
        elif is_message or re.search(r"LoadCredential\w*=\Z", before):
            continue
        elif text.startswith("[", start):
            end = skip(patterns.LIST, text, start)
        elif before.endswith(('"', "'")) and separator.strip() in ("=", ":"):  # As in Environment="NAME=a b".
            end = skip(rf"(?:[^\n\\{before[-1]}]|\\(?={before[-1]}\w)|\\[^\n{before[-1]}])*", text, start)
        elif begins_line and separator != "=":
            end = skip(r"[^\r\n]*", text, start)
        else:  # In a shell, a command can follow NAME=value.
            end = skip(r"""[^\s"']*""", text, start) if separator == "=" else start
        if end > start:
            position = end
            yield start, end


def _hide_user_info(url: Url) -> str:
    return "".join(url._replace(user_info=url.user_info and f"{HIDDEN}@"))


def _may_hold_secret(url: Url) -> bool:
    return bool(url.user_info or url.query.startswith("?") or re.search(patterns.PATH_TOKEN, url.path))


def list_values(value: Any) -> list[str]:
    """Return each string and integer in a JSON value as text, if it is long enough to be a secret."""
    return [text for _path, text in _walk(value, ("",)) if len(text) >= MIN_SECRET_LENGTH]


def mask_values(value: Any, secrets: Collection[str]) -> Any:
    """Return a copy of a JSON value with asterisks in place of the secrets. Keys stay unchanged."""
    if isinstance(value, Mapping):
        return {name: mask_values(item, secrets) for name, item in value.items()}
    if isinstance(value, list):
        return [mask_values(item, secrets) for item in value]
    return _replace(value, dict.fromkeys(filter(None, secrets), "********")) if isinstance(value, str) else value


def _replace(text: str, replacements: Mapping[str, str]) -> str:
    # Longer secrets come first, because they may contain shorter ones.
    for secret in sorted(replacements, key=len, reverse=True):
        text = text.replace(secret, replacements[secret])
    return text


def _walk(value: Any, path: tuple[str, ...]) -> Iterator[tuple[tuple[str, ...], str]]:
    """Yield each string and integer as text, with the keys that lead to it."""
    if isinstance(value, Mapping):
        for name, item in value.items():
            # YAML reads {token:VALUE} as a key without a value.
            is_assignment = item is None and re.search("[:=]", str(name))
            yield from _walk(name, path) if is_assignment else _walk(item, (*path, str(name)))
    elif isinstance(value, (list, tuple)):
        for previous, item in zip((None, *value), value):
            yield from _walk(item, path)
            if isinstance(previous, str) and previous.startswith("-") and isinstance(item, str):
                yield path, f"{previous} '{item}'"
        if _COMMAND_OPTIONS.intersection(path):
            command = shlex.join(map(str, value))
            yield from ((path, match[0]) for match in re.finditer(patterns.PASSWORD_OPTION, command))
    elif isinstance(value, (str, int)) and not isinstance(value, bool):
        yield path, str(value)


def _is_url(name: str, text: str) -> bool:
    if re.fullmatch(patterns.URL_OPTION, name) and name != "uri" and text.startswith("/"):
        return False  # The url of a log backend may be a file.
    return bool(re.match(r"[\w+.-]+://", text) or re.fullmatch(patterns.URL_OPTION, name))


def _find_urls(name: str, text: str) -> list[Url]:
    urls = [text] if _is_url(name, text) and "\n" not in text else re.findall(patterns.URL, text)
    return [Url.parse(url) for url in urls if not url.startswith(_REFERENCE)]


def _unescape(text: str) -> Iterator[str]:
    """Yield the text, and then the text after the removal of each level of JSON escaping, up to four levels."""
    yield text
    for _level in range(4):
        text, count = re.subn(patterns.JSON_ESCAPE, lambda code: load_json(f'"{code[0]}"', surrogates=True), text)
        if not count:
            return
        yield text


def find_secrets(path: tuple[str, ...], text: str) -> list[str]:
    """Return the parts of a value that its name or its syntax marks as secrets, both escaped and unescaped."""
    secrets = (secret for form in _unescape(text) for secret in _find_literal_secrets(path, form))
    return [form for secret in secrets for form in _unescape(secret)]


def _find_literal_secrets(path: tuple[str, ...], text: str) -> list[str]:
    is_target = any(name.endswith("targets") for name in path) and re.fullmatch(r"[\w.-]+:\d{1,5}", text)
    if not text or is_target or text.startswith(_REFERENCE):
        return []
    if re.fullmatch(patterns.CONFIDENTIAL_NAME, path[-1]) or "PRIVATE KEY-----" in text:
        return [text]
    if path[-2:-1] == ("params",) and _is_secret_parameter(path[-1], has_user=True):
        is_name = re.fullmatch(patterns.SECTION_NAME, f"{path[-1]}={text}") and not looks_like_token(text)
        return [] if is_name else [text]
    if path[-1].endswith("_credential") and (looks_like_token(text) or re.search(r"[^\w.-]", text)):
        return [text]  # The option holds the secret instead of its name.
    for header in (key for name, key in zip(path, path[1:]) if "header" in name.lower()):
        is_token = looks_like_token(text) and not re.search(patterns.ID_HEADER, header)
        if is_token or re.fullmatch(patterns.CONFIDENTIAL_NAME, header):
            return [] if path[-1] == "files" else [text]
    secrets = [secret for _span, secret in _find_assignments(text)] + re.findall(patterns.VAULT_TOKEN, text)
    secrets += re.findall(patterns.DSN_PASSWORD, text) + re.findall(patterns.PROXY_PASSWORD, text)
    secrets += _find_in_argument(text) if _COMMAND_OPTIONS.intersection(path) else []
    for url in _find_urls("proxy" if {"proxies", "agent_proxies"} & set(path) else path[-1], text):
        user, colon, password = url.user_info[:-1].partition(":")
        # Over HTTP, a user name without a password is usually a token.
        secrets.append(password if colon else user if url.scheme.startswith("http") else "")
        pairs = [pair.partition("=") for pair in url.query[1:].split("&")]
        has_user = any(name == "u" for name, _equals, _value in pairs)
        secrets += [value for name, _equals, value in pairs if _is_secret_parameter(name, has_user)]
    return [secret for secret in secrets if secret and not secret.startswith(_REFERENCE)]


def _is_secret_parameter(name: str, has_user: bool) -> bool:
    # InfluxDB takes the user in u and the password in p.
    return bool(re.fullmatch(patterns.CONFIDENTIAL_PARAMETER, name)) or (has_user and name == "p")


def _find_in_argument(text: str) -> Iterator[str]:
    """Yield the key shares, the tokens in URL paths, and the complete password in one argument of a command."""
    yield from re.findall(patterns.KEY_SHARE, text)
    passwords = map("".join, re.findall(patterns.PASSWORD_OPTION, text))
    yield from (password for password in passwords if not re.fullmatch(patterns.INDIRECT_VALUE, password))
    for url in _find_urls("", text):
        yield from re.findall(patterns.PATH_TOKEN, url.path)
    # No shell splits an argument, so characters such as & and ; belong to the value.
    match = re.fullmatch(r"""([\w.-]{1,80})=([^\s"']\S*)""", text)
    if (
        match
        and re.fullmatch(patterns.CONFIDENTIAL_NAME, match[1])
        and not re.fullmatch(patterns.INDIRECT_VALUE, match[2])
    ):
        yield match[2]


def _find_assignments(text: str, *, quotes_are_literal: bool = False) -> Iterator[tuple[tuple[int, int], str]]:
    """Yield the position and the value of ``token=x``, ``token: x``, ``--token x`` and ``-u user:x``.

    If `quotes_are_literal` is true, a quoted value such as ``"$x"`` is a secret and not the name of a variable.
    """
    position = 0
    for assignment in re.finditer(patterns.ASSIGNMENT, text):
        name, start = assignment[1], assignment.start()
        is_user = re.fullmatch(r"-[fiksLSv]*[uU]|--(?:proxy-)?user", name)
        # Check the name first. Reading the value of every name would take quadratic time.
        if start < position or not (is_user or re.fullmatch(patterns.CONFIDENTIAL_NAME, name)):
            continue
        # Fluent Bit separates the name and the value of a header with a space.
        is_header = re.search(r"(?i)\n[ \t]*header[ \t]+\Z", text[max(0, start - 40) : start])
        match = re.compile(patterns.VALUE).match(text, assignment.end())
        if not match or not (name.startswith("-") or is_header or re.search("[=:]", assignment[0])):
            continue
        group = match.lastindex or 0
        value = match[group]
        is_literal = quotes_are_literal and text[match.start(group) - 1] in "\"'" and not value.startswith("/")
        if (
            not value
            or value.startswith(_REFERENCE)
            or (not is_literal and re.fullmatch(patterns.INDIRECT_VALUE, value))
        ):
            continue
        if not is_user or re.fullmatch(r"[^:]*:(?!\d+\Z|\$).+|[^:$]{8,}:", value):
            position = skip(patterns.REST_OF_VALUE, text, match.end()) if match["bare"] else match.end(group)
            yield (match.start(group), position), text[match.start(group) : position]
