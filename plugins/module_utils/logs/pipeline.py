# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the fluent_bit_config module's options into files, on a host or as a Kubernetes manifest."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from ..base.disk.owned_files import Change
from ..base.errors import LogsError
from ..base.hiding.redaction import find_inline_secrets, looks_like_token
from ..base.hiding.secret_values import clean_secret
from .config import fluent_bit, listeners, option_types, origin, s3, snippet, variables
from .config.formats import PARSERS_FILE
from .config.inputs import UNIT
from .config.outputs import PRIMARY, SECONDARY
from .host import ca_files, defaults, disk, dry_run, preflight, rotation, takeover
from .host.install import UNITS_DIRECTORY, CommandRunner, File, Installation, environment_file, metrics_ready
from .pods import chart, kubernetes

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
    secrets = validate_secrets(params["secrets"])
    if params["state"] == "absent":
        return _uninstall(params, run, check_mode, root)
    options, warnings = _prepare_options(params, secrets, root)
    config = _render_config(params, options)
    files = _plan_files(params, options, config, secrets)
    service = takeover.Service(run, root)
    config_path = config[0].path
    has_unit = params["unit"] is not None
    if has_unit and not defaults.read_installed(params, root):
        files = [*service.plan_backup(params["config_directory"]), *files]
    # A caller's own unit may start the configuration in a way that cannot be recognized.
    starts_config = has_unit and config_path in params["unit"]

    def is_ready() -> bool:
        if starts_config:
            service.verify(config_path)
        return metrics_ready(f"http://{_get_local_address(options)}:{params['metrics_port']}/api/v2/metrics/prometheus")

    units = [file for file in files if file.path.endswith(".service")]
    environment = _build_placeholders(options) if params["manifest"] else secrets
    if params.get("namespace"):
        environment = chart.build_environment(options, secrets)
    installation = Installation(
        files, [*config, *units], params["binary"], environment, UNIT if has_unit else None, run, is_ready, root
    )
    changes = installation.plan_changes()
    validated = installation.validate(check_mode)
    runs_other_config = False
    if starts_config:
        service.reject_drop_in(config_path)
        warnings += service.warn_of_takeover()
        runs_other_config = service.runs_other_config(config_path)
    runs_on_this_host = starts_config and root == "/"
    if check_mode and runs_on_this_host:
        sections = fluent_bit.build_sections(options)
        dry_run.check_ports(sections, service.list_processes())
        warnings += dry_run.warn_of_unreachable(sections, secrets, options["ca_copies"])
    restart = has_unit and (bool(changes) or runs_other_config or installation.needs_restart())
    if not check_mode and (changes or restart):
        installation.install(changes, reload_unit=runs_other_config)
    result = {"changed": bool(changes) or restart, "validated": validated, "restarted": restart, "warnings": warnings}
    if params["manifest"]:
        result["config_map"] = files[0].content
    return {**_describe(installation, changes), **result}


def _uninstall(params: Mapping[str, Any], run: CommandRunner, check_mode: bool, root: str) -> dict[str, Any]:
    is_installed = bool(defaults.read_installed(params, root))
    if not is_installed and takeover.Service(run, root).has_other_unit():
        # The service is not that of this pipeline.
        params = {**params, "unit": None}
    service = UNIT if params["unit"] is not None else None
    files = _plan_files(params, {}, [], {})
    installation = Installation(files, [], params["binary"], {}, service, run, lambda: False, root)
    changes = installation.plan_changes()
    if changes and not check_mode:
        installation.uninstall(changes)
    result = {"changed": bool(changes), "validated": False, "restarted": False, "warnings": []}
    return {**_describe(installation, changes), **result}


def _describe(installation: Installation, changes: Sequence[Change]) -> dict[str, Any]:
    diff = [installation.describe(change) for change in changes]
    return {"changed_files": [entry["after_header"] for entry in diff], "diff": diff}


def _prepare_options(params: Mapping[str, Any], secrets: Mapping[str, str], root: str) -> option_types.Converted:
    """Return the options for fluent_bit.build_sections(), and the warnings about them. Raises LogsError."""
    is_on_host = not params["manifest"]
    is_for_chart = bool(params.get("namespace"))
    host_root = root if is_on_host else None
    if is_on_host:
        params = ca_files.use_copies(params, root)
    elif is_for_chart:
        params = ca_files.use_copies({**params, "config_directory": chart.CONFIG_DIRECTORY}, None)
    options, type_warnings = _build_options(_fill_in(params, defaults.choose(params, root)))
    options, disk_warnings = disk.fit_local_copy(options, host_root)
    preflight.validate_options(options, secrets if is_on_host else None, host_root)
    options, duplicate_warnings = rotation.exclude_rotated(options, host_root)
    installed = defaults.read_installed(params, root) if is_on_host else ""
    options, position_warnings = rotation.keep_positions(options, installed)
    own = options["snippet"] or {}
    sections = fluent_bit.build_sections(options)
    warnings = [
        *preflight.warnings(options["outputs"]),
        *disk_warnings,
        *duplicate_warnings,
        *position_warnings,
        *listeners.warnings(options["inputs"]),
        *s3.warnings(options["s3"]),
        *type_warnings,
        *origin.warnings(own),
        *snippet.warnings(own, sections["inputs"]),
        *preflight.proxy_warnings(secrets),
    ]
    if is_for_chart:
        chart.check(options, params["namespace"], secrets)
        warnings += chart.warn_of_unmounted(options)
    elif not is_on_host:
        warnings += variables.warn_of_unknown(sections, [*secrets, *_build_placeholders(options)])
    return option_types.Converted(options, warnings)


def _build_placeholders(options: Mapping[str, Any]) -> dict[str, str]:
    """Return the environment with which a manifest is validated. Only the pods have the real secrets."""
    names = [*_list_token_variables(options), *snippet.list_variables(options["snippet"] or {}), "NODE_NAME"]
    return dict.fromkeys(names, "x")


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


def _build_options(params: Mapping[str, Any]) -> option_types.Converted:
    inputs = [option_types.convert_input(number, spec) for number, spec in enumerate(params["inputs"])]
    outputs = {alias: option_types.convert_backend(alias, params[alias]) for alias in (PRIMARY, SECONDARY)}
    s3_copy = option_types.convert_s3(params.get("s3") or {})
    local_file = option_types.convert_local_file(params["local_file"])
    _reject_secrets(params)
    options = {
        "inputs": [converted.options for converted in inputs],
        "outputs": {alias: converted.options for alias, converted in outputs.items()},
        "local_file": local_file.options,
        "s3": s3_copy.options,
        "dead_letter_max_bytes": params.get("dead_letter_max_bytes"),
        "ca_copies": params.get("ca_copies", {}),
        "redact": params.get("redact"),
        "snippet": params.get("snippet"),
        **{n: params[n] for n in _PASSTHROUGH_OPTIONS},
    }
    warnings = [text for converted in (*inputs, *outputs.values(), s3_copy, local_file) for text in converted.warnings]
    return option_types.Converted(kubernetes.pod_options(options) if params["manifest"] else options, warnings)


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


def validate_secrets(secrets: Mapping[str, Any]) -> dict[str, str]:
    """Return the secrets that have a value, as text. Raises LogsError."""
    for name in secrets:
        if not option_types.VARIABLE_NAME.fullmatch(name):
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
        return _plan_manifests(params, options, secrets)
    directory = params["config_directory"]
    # Write the configuration after the CA files and the secrets, because Fluent Bit needs them to connect.
    desired_files = [File(path, pem) for path, pem in options.get("ca_copies", {}).items()]
    if config:
        desired_files += [File(f"{directory}/custodes.env", environment_file(secrets), 0o600, secret=True), *config]
    if config and (script := rotation.render_script(options)):
        desired_files.append(File(f"{directory}/{rotation.SCRIPT}", script))
    if config and params["unit"] is not None:
        desired_files.append(File(f"{UNITS_DIRECTORY}/{UNIT}", params["unit"]))
    kept_paths = {file.path for file in desired_files}
    managed_paths = [f"{directory}/{name}" for name in ("custodes.yaml", "custodes.conf", PARSERS_FILE)]
    managed_paths += [f"{directory}/{name}" for name in (rotation.SCRIPT, *ca_files.COPY_NAMES.values())]
    if not config:
        managed_paths += [
            f"{directory}/custodes.env",
            *([f"{UNITS_DIRECTORY}/{UNIT}"] if params["unit"] is not None else []),
        ]
    return [
        *desired_files,
        *(File(path, None, secret=path.endswith(".env")) for path in managed_paths if path not in kept_paths),
    ]


def _plan_manifests(params: Mapping[str, Any], options: Mapping[str, Any], secrets: Mapping[str, str]) -> list[File]:
    """Return the ConfigMap, and for a namespace also the values of the chart."""
    namespace = params.get("namespace")
    config_map = values = None
    if params["state"] == "present":
        config_map = kubernetes.render_config_map(
            options, params["format"], namespace=namespace or kubernetes.NAMESPACE
        )
    manifest = File(params["manifest"], config_map)
    if not namespace:
        return [manifest]
    if config_map:
        values = chart.render_values(options, params["format"], config_map, secrets)
    return [manifest, File(chart.name_file(manifest.path, "values"), values)]


def _get_local_address(options: Mapping[str, Any]) -> str:
    listen = str(options.get("metrics_listen") or "127.0.0.1")
    listen = {kubernetes.ALL_INTERFACES: "127.0.0.1", "::": "::1"}.get(listen, listen)
    return f"[{listen}]" if ":" in listen else listen
