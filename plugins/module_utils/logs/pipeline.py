# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the fluent_bit_config module's options into files, on a host or as a Kubernetes manifest."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from ..base.errors import LogsError
from ..base.module_options import list_unknown
from ..base.redaction import find_inline_secrets, looks_like_token
from ..base.secret_values import clean_secret
from . import defaults, fluent_bit, kubernetes, listeners, preflight, rotation, s3, snippet
from .formats import PARSERS_FILE
from .inputs import UNIT
from .install import UNITS_DIRECTORY, CommandRunner, File, Installation, environment_file, metrics_ready
from .outputs import PRIMARY, SECONDARY

_OPTIONS = {
    "input": {"type", "path", "exclude", "read_from_tail", *listeners.OPTIONS},
    "output": {
        "preset", "type", "host", "port", "tls", "ca_file", "user", "token_env", "uri", "compress", "queue_max_bytes",
        "labels", "tenant", "index", "time_key", "dataset", "hour_label",
    },
    "local_file": {"path", "max_bytes", "keep"},
    "s3": set(s3.OPTIONS),
}  # fmt: skip
_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_PASSTHROUGH_OPTIONS = (
    "queue_max_bytes",
    "outage_seconds",
    "bytes_per_second",
    "storage_path",
    "metrics_listen",
    "metrics_port",
)


def configure(params: Mapping[str, Any], run: CommandRunner, *, check_mode: bool, root: str = "/") -> dict[str, Any]:
    """Run the fluent_bit_config module's logic and return its result.

    Args:
        params: the module's options.
        run: runs a program.
        check_mode: whether this is check mode.
        root: the directory that is used as "/".

    Raises LogsError.
    """
    absent, manifest = params["state"] == "absent", params["manifest"]
    secrets = _validate_secrets(params["secrets"])
    service = UNIT if params["unit"] is not None else None
    options = {} if absent else _build_options(_fill_in(params, defaults.choose(params, root)))
    duplicate_warnings: list[str] = []
    if not absent:
        preflight.validate_options(options, None if manifest else secrets, None if manifest else root)
        options, duplicate_warnings = rotation.exclude_rotated(options, None if manifest else root)
        options, position_warnings = rotation.keep_positions(
            options, "" if manifest else defaults.read_installed(params, root)
        )
        duplicate_warnings += position_warnings
    config = [] if absent else _render_config(params, options)
    files = _plan_files(params, options, config, secrets)
    url = f"http://{_get_local_address(options)}:{params['metrics_port']}/api/v2/metrics/prometheus"
    # For a manifest, validate with placeholder values, because only the pods have the real secrets.
    variables = [*_list_token_variables(options), *snippet.list_variables(options.get("snippet") or {}), "NODE_NAME"]
    environment = dict.fromkeys(variables, "x") if manifest else secrets
    units = [file for file in files if file.path.endswith(".service")]
    installation = Installation(
        files, [*config, *units], params["binary"], environment, service, run, lambda: metrics_ready(url), root
    )
    changes = installation.plan_changes()
    validated = not absent and installation.validate(check_mode)
    restart = not absent and service is not None and (bool(changes) or installation.needs_restart())
    if not check_mode and (changes or restart):
        installation.uninstall(changes) if absent else installation.install(changes)
    warnings = preflight.warnings(options.get("outputs", {})) + duplicate_warnings
    warnings += listeners.warnings(options.get("inputs", []))
    warnings += s3.warnings(options.get("s3") or {})
    result: dict[str, Any] = {"changed": bool(changes) or restart, "validated": validated, "restarted": restart}
    result.update({"config_map": files[0].content} if manifest and not absent else {})
    diff = [installation.describe(change) for change in changes]
    return {"changed_files": [entry["after_header"] for entry in diff], "diff": diff, **result, "warnings": warnings}


def _fill_in(params: Mapping[str, Any], default: defaults.Defaults) -> dict[str, Any]:
    """Return the options with this installation's defaults, and with today's name of an output's queue size."""
    filled = {**params, "local_file": {"path": default.local_directory, **params["local_file"]}}
    if params["queue_max_bytes"] is None:
        filled["queue_max_bytes"] = default.queue_max_bytes
    for alias in (PRIMARY, SECONDARY):
        output = filled[alias] = dict(params[alias])
        if "bound_bytes" in output:
            output.setdefault("queue_max_bytes", output.pop("bound_bytes"))
    return filled


def _build_options(params: Mapping[str, Any]) -> dict[str, Any]:
    for number, spec in enumerate(params["inputs"]):
        _reject_unknown(f"Input {number}", spec, "input")
    for alias in (PRIMARY, SECONDARY):
        _reject_unknown(f"The {alias} output", params[alias], "output")
    _reject_unknown("The s3 output", params.get("s3") or {}, "s3")
    _reject_unknown("local_file", params["local_file"], "local_file")
    inputs = [_convert_input(number, spec) for number, spec in enumerate(params["inputs"])]
    outputs = {alias: _convert_output(alias, params[alias]) for alias in (PRIMARY, SECONDARY)}
    _reject_secrets(params)
    options = {
        "inputs": inputs,
        "outputs": outputs,
        "local_file": params["local_file"],
        "s3": params.get("s3"),
        "dead_letter_max_bytes": params.get("dead_letter_max_bytes"),
        "redact": params.get("redact"),
        "snippet": params.get("snippet"),
        **{n: params[n] for n in _PASSTHROUGH_OPTIONS},
    }
    return kubernetes.pod_options(options) if params["manifest"] else options


def _reject_unknown(owner: str, spec: Mapping[str, Any], kind: str) -> None:
    unknown = list_unknown(spec, _OPTIONS[kind])
    if unknown:
        valid = ", ".join(sorted(_OPTIONS[kind]))
        raise LogsError(f"{owner} has unknown options: {', '.join(unknown)}. Valid options: {valid}.")


def _reject_secrets(params: Mapping[str, Any]) -> None:
    """Raise LogsError if the configuration, the ConfigMap or the unit would contain a secret."""
    outputs = {alias: params[alias] for alias in (PRIMARY, SECONDARY)}
    found = set(find_inline_secrets({**outputs, "unit": params.get("unit")}))
    for alias, output in outputs.items():
        found.update(f"{alias}.{name}" for name in ("uri", "token_env") if looks_like_token(str(output.get(name))))
        if "@" in str(output.get("host")):
            found.add(f"{alias}.host")
    if found:
        raise LogsError(
            f"Cannot configure Fluent Bit: {', '.join(sorted(found))} seems to contain a secret, and other users can "
            "read the configuration. Nothing was changed. Move the value to the secrets option, or to the environment "
            "of the pods. Then set token_env to the name of the variable, or write ${NAME} in the uri option."
        )


def _parse_boolean(label: str, value: Any) -> bool:
    text = str(value).lower()
    if text not in ("true", "false", "yes", "no", "on", "off"):
        raise LogsError(f"{label} is not a boolean: {value!r:.40}.")
    return text in ("true", "yes", "on")


def _convert_input(number: int, spec: Mapping[str, Any]) -> dict[str, Any]:
    converted = dict(spec)
    listeners.reject_foreign_options(number, spec)
    if converted.get("tls") is not None:
        converted["tls"] = _parse_boolean(f"Input {number}'s tls", converted["tls"])
    if converted.get("read_from_tail") is not None:
        if converted.get("type") != "journal":
            raise LogsError(f"Input {number} sets read_from_tail, which only the journal type supports.")
        converted["read_from_tail"] = _parse_boolean(f"Input {number}'s read_from_tail", converted["read_from_tail"])
    return converted


def _convert_output(alias: str, spec: Mapping[str, Any]) -> dict[str, Any]:
    """Return the options cast to their proper types. Ansible's templates turn numbers and booleans into strings."""
    converted = dict(spec)
    for name in ("port", "queue_max_bytes"):
        if converted.get(name) is not None:
            try:
                converted[name] = int(converted[name])
            except ValueError:
                raise LogsError(f"The {alias} output's {name} is not a number: {converted[name]!r:.40}.") from None
    for name in ("tls", "compress", "hour_label"):
        if converted.get(name) is not None:
            converted[name] = _parse_boolean(f"The {alias} output's {name}", converted[name])
    if converted.get("token_env") and not _NAME.fullmatch(str(converted["token_env"])):
        raise LogsError(
            f"The {alias} output's token_env must be the name of an environment variable, such as LOKI_TOKEN, not a "
            "token."
        )
    if converted.get("labels") is not None and not isinstance(converted["labels"], dict):
        raise LogsError(f"The {alias} output's labels are not a dictionary.")
    return converted


def _validate_secrets(secrets: Mapping[str, Any]) -> dict[str, str]:
    for name in secrets:
        if not _NAME.fullmatch(name):
            raise LogsError("The name of a secret is not a valid variable name: use letters, digits and _.")
    return {name: clean_secret(str(value), "password") for name, value in secrets.items() if value is not None}


def _list_token_variables(options: Mapping[str, Any]) -> list[str]:
    return [str(output["token_env"]) for output in options.get("outputs", {}).values() if output.get("token_env")]


def _render_config(params: Mapping[str, Any], options: Mapping[str, Any]) -> list[File]:
    """Return the files that Fluent Bit reads. The first one is the configuration."""
    directory, config_format = params["config_directory"], params["format"]
    text = fluent_bit.render(options, config_format)
    if config_format == "yaml":
        return [File(f"{directory}/custodes.yaml", text)]
    return [
        File(f"{directory}/custodes.conf", text),
        File(f"{directory}/{PARSERS_FILE}", fluent_bit.render_parsers(options)),
    ]


def _plan_files(
    params: Mapping[str, Any], options: Mapping[str, Any], config: list[File], secrets: Mapping[str, str]
) -> list[File]:
    """Return the files to write and to remove. Remove the unused format's files, or all files for state=absent."""
    if params["manifest"]:
        absent = params["state"] == "absent"
        return [File(params["manifest"], None if absent else kubernetes.render_config_map(options, params["format"]))]
    directory = params["config_directory"]
    # Write the environment file first, because Fluent Bit needs its secrets to authenticate.
    desired_files = (
        [File(f"{directory}/custodes.env", environment_file(secrets), 0o600, secret=True), *config] if config else []
    )
    if config and (script := rotation.render_script(options)):
        desired_files.append(File(f"{directory}/{rotation.SCRIPT}", script))
    if config and params["unit"] is not None:
        desired_files.append(File(f"{UNITS_DIRECTORY}/{UNIT}", params["unit"]))
    kept_paths = {file.path for file in desired_files}
    managed_paths = [f"{directory}/{name}" for name in ("custodes.yaml", "custodes.conf", PARSERS_FILE)]
    managed_paths.append(f"{directory}/{rotation.SCRIPT}")
    if not config:
        managed_paths += [
            f"{directory}/custodes.env",
            *([f"{UNITS_DIRECTORY}/{UNIT}"] if params["unit"] is not None else []),
        ]
    return [
        *desired_files,
        *(File(path, None, secret=path.endswith(".env")) for path in managed_paths if path not in kept_paths),
    ]


def _get_local_address(options: Mapping[str, Any]) -> str:
    listen = str(options.get("metrics_listen") or "127.0.0.1")
    listen = {kubernetes.ALL_INTERFACES: "127.0.0.1", "::": "::1"}.get(listen, listen)
    return f"[{listen}]" if ":" in listen else listen
