# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Derive from Fluent Bit's outputs how to reach the log backends, so that the operator describes each one only once."""

from __future__ import annotations

import json
import os
import re
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any

from ...base.durations import parse_duration
from ...base.errors import LogsError
from ...base.hiding.secret_values import clean_secret
from ..config.option_types import convert_backend
from ..config.outputs import (
    LOKI_JOB,
    LOKI_PUSH_PATH,
    PRIMARY,
    SECONDARY,
    apply_preset,
    build_output,
    format_origin,
    uses_api_key,
)
from ..config.variables import VARIABLE
from .options import BACKEND_SPEC

Options = dict[str, Any]

ALIASES = (PRIMARY, SECONDARY)
_SEARCH_TYPES = {"loki": "loki", "es": "elasticsearch", "opensearch": "opensearch"}
_LOGIN = ("user", "password", "token")
_INDEX_OPTIONS = (
    *("output", "url", "index", "data_stream", "retention", "fields", "priority"),
    *("user", "password", "token", "ca_cert", "timeout"),
)


def describe_declined(alias: str) -> str:
    """Return the reason for an output that has no search by the operator's decision."""
    return f"log_pipeline_search.{alias} is false"


class _OnlyAcceptsError(LogsError):
    """A backend has no search."""

    def __init__(self, reason: str, advice: str) -> None:
        super().__init__(f"Cannot search the backend: {reason}. {advice}")
        self.reason = reason


@dataclass
class Access:
    """The log backends of one host. Each method raises LogsError.

    Args:
        read: returns a variable of the host, or None. A variable that is not needed is not read, because the
            operator may not have loaded its secrets.
        resolve: returns a path on the controller, or options with such paths, without relative paths.
        from_controller: whether the controller sends the requests, and not another host.
    """

    read: Callable[[str], Any]
    resolve: Callable[[Any], Any]
    from_controller: bool = True

    def list_searches(self) -> list[Options]:
        """Return the option ``backends`` of `marker_search`."""
        listed = self.read("log_pipeline_backends")
        if not listed:
            return [self.find_search(alias) for alias in ALIASES]
        if not isinstance(listed, list) or len(listed) < len(ALIASES):
            raise LogsError("Set log_pipeline_backends to a list of at least two backends, or remove the variable.")
        return [self._resolve_paths(backend) for backend in listed]

    def find_searches(self) -> tuple[list[Options], dict[str, str]]:
        """Return the searches as `list_searches` does, and the reason for each output that has none."""
        if self.read("log_pipeline_backends"):
            return self.list_searches(), {}
        searches, unsearched = [], {}
        for alias in ALIASES:
            try:
                searches.append(self.find_search(alias))
            except _OnlyAcceptsError as error:
                unsearched[alias] = error.reason
        return searches, unsearched

    def read_retentions(self) -> dict[str, float]:
        """Return the seconds for which each backend keeps its lines, if they are known."""
        indices = [item for item in self.read("fluent_bit_indices") or [] if isinstance(item, Mapping)]
        managed = {item.get("output"): item["retention"] for item in indices if item.get("retention", "none") != "none"}
        try:
            retentions = {**managed, **(self.read("log_pipeline_retention") or {})}
            return {str(name): parse_duration(value, None) for name, value in retentions.items()}
        except (TypeError, ValueError):
            raise LogsError(
                "Set log_pipeline_retention to a duration for each backend, such as {primary: 30d}."
            ) from None

    def find_search(self, alias: str) -> Options:
        """Return the search in the backend of one output."""
        for backend in self.read("log_pipeline_backends") or []:
            if backend.get("name") == alias:
                return self._resolve_paths(backend)
        overrides = self.read("log_pipeline_search") or {}
        _check_names("log_pipeline_search", overrides, ALIASES)
        variable = f"log_pipeline_search.{alias}"
        if overrides.get(alias) is False:
            raise _OnlyAcceptsError(describe_declined(alias), "Set it to the options of a search.")
        given = overrides.get(alias) or {}
        _check_names(variable, given, BACKEND_SPEC)
        output = self._read_output(alias)
        derived = _describe_search(alias, output)
        is_other_api = given.get("type") not in (None, derived.get("type"))
        # The output's login is not meant for another API.
        search = self._resolve_paths(given) if is_other_api else self._complete(derived, output, given, variable)
        if "type" not in search or "url" not in search:
            reason = f"the type and uri of fluent_bit_{alias} do not show how to search that backend"
            error = _OnlyAcceptsError(reason, f"Set type and url in {variable}.")
            # Some options without the others are a mistake.
            raise LogsError(str(error)) if given else error
        return {"name": alias, **search}

    def list_addresses(self) -> list[Options]:
        """Return the type and url of each backend for which they are known. This reads no secret."""
        aliases = [alias for alias in ALIASES if self.read(f"fluent_bit_{alias}")]
        searches = [_describe_search(alias, self._read_output(alias)) for alias in aliases]
        return [search for search in searches if "url" in search]

    def list_indices(self) -> list[Options]:
        """Return the arguments of `tasks.ensure_index` for each item of fluent_bit_indices."""
        return [self._complete_index(item) for item in self.read("fluent_bit_indices") or []]

    def _complete_index(self, item: Options) -> Options:
        variable = "an item of fluent_bit_indices"
        _check_names(variable, item, _INDEX_OPTIONS)
        given = dict(item)
        alias = given.pop("output", None)
        if alias is None and "url" in given:
            return self._resolve_paths(given)
        if alias not in ALIASES:
            raise LogsError("Each item of fluent_bit_indices needs a url, or primary or secondary as its output.")
        output = self._read_output(alias)
        if output["type"] not in ("es", "opensearch"):
            raise LogsError(f"The {alias} output has no index. Remove its item from fluent_bit_indices.")
        index = {"url": _describe_search(alias, output)["url"], "index": build_output(alias, output)["index"]}
        return self._complete(index, output, given, f"the item of fluent_bit_indices for the {alias} output")

    def _read_output(self, alias: str) -> Options:
        spec = self.read(f"fluent_bit_{alias}")
        if not spec or not isinstance(spec, Mapping):
            raise LogsError(
                f"Set fluent_bit_{alias} to the options of a backend (docs/guides/logs.md). For another shipper, set "
                "log_pipeline_backends."
            )
        output = apply_preset(alias, convert_backend(alias, spec).options)
        build_output(alias, output)  # This rejects an incomplete output.
        return output

    def _complete(self, derived: Options, output: Options, given: Options, variable: str) -> Options:
        """Add the output's login and CA file. The `given` options, which come from `variable`, win."""
        has_own_login = any(name in given for name in _LOGIN)
        if not has_own_login:
            derived = {**derived, **_describe_login(output, variable)}
        options = {name: self._expand(text, name, variable) for name, text in derived.items() if name not in given}
        uses_ca_file = output.get("ca_file") and output.get("tls", True)
        if uses_ca_file and "ca_cert" not in given:
            options["ca_cert"] = self._find_ca_file(str(output["ca_file"]), variable)
        return {**options, **self._resolve_paths(given)}

    def _expand(self, text: str, option: str, variable: str) -> str:
        def read_secret(match: re.Match[str]) -> str:
            value = (self.read("fluent_bit_secrets") or {}).get(match[1])
            if value is None:
                # The message omits the name, because a token may be in its place.
                raise LogsError(
                    f"The output takes its {option} from an entry that fluent_bit_secrets does not have. "
                    f"Add that entry, or set {option} in {variable}."
                )
            return clean_secret(str(value), "password")

        return VARIABLE.sub(read_secret, str(text))

    def _find_ca_file(self, path: str, variable: str) -> str:
        if not self.from_controller:
            if not os.path.isabs(path):
                raise LogsError(f"Set ca_cert in {variable} to the CA file on log_pipeline_query_host.")
            return path
        resolved: str = self.resolve(os.path.expanduser(path))
        if not os.path.isfile(resolved):
            raise LogsError(
                f"The controller has no file {resolved}. Correct the output's ca_file, or set ca_cert in {variable}."
            )
        return resolved

    def _resolve_paths(self, given: Options) -> Options:
        return self.resolve(given) if self.from_controller else given


def _check_names(variable: str, options: object, known: Collection[str]) -> None:
    # The message names no option, because YAML reads {password:SECRET} as a name.
    if not isinstance(options, Mapping) or set(options) - set(known):
        raise LogsError(f"There is a wrong type or an unknown option in {variable}. Valid options: {', '.join(known)}.")


def _describe_search(alias: str, output: Options) -> Options:
    """Return those of type, url, query and tenant that the output shows."""
    if output["type"] not in _SEARCH_TYPES:
        return {}
    section = build_output(alias, output)
    origin = format_origin(section)
    if output["type"] != "loki":
        # Fluent Bit fills in a variable or a field of the line.
        indices = re.sub(r"\$.*", "*", str(section["index"]))
        return {"type": _SEARCH_TYPES[output["type"]], "url": f"{origin}{section.get('path', '')}", "query": indices}
    job = str(output.get("labels", {}).get("job", LOKI_JOB))
    matcher = '=~".+"' if "$" in job else f"={json.dumps(job, ensure_ascii=False)}"
    search = {"type": "loki", "query": f"{{job{matcher}}}"}
    uri = str(section["uri"])
    if uri.endswith(LOKI_PUSH_PATH):
        search["url"] = origin + uri.removesuffix(LOKI_PUSH_PATH)
    if output.get("tenant"):
        search["tenant"] = output["tenant"]
    return search


def _describe_login(output: Options, variable: str) -> Options:
    if not output.get("token_env"):
        return {}
    if uses_api_key(output):
        raise LogsError(
            "An output sets token_env without user, and an API key is not supported. Give the output a user and its "
            f"password. To only search its backend, set user and password in {variable}."
        )
    secret = f"${{{output['token_env']}}}"
    if output.get("user"):
        return {"user": output["user"], "password": secret}
    return {"token": secret}
