# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Turn the options of pipeline_tasks.py into files, on a host or as a Kubernetes manifest."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple, Optional

from ..base.disk.owned_files import Change
from ..base.errors import LogsError
from ..base.hiding.redaction import find_inline_secrets, looks_like_token
from ..base.hiding.secret_values import clean_secret
from ..base.host.commands import Runner
from ..net.addresses import format_host_port, to_connectable
from ..report.model import Fix, Note, OpenPoint, Remark
from ..report.risks import Consent, Risk
from .config import fluent_bit, listeners, option_types, origin, s3, snippet, variables
from .config.formats import PARSERS_FILE
from .config.inputs import UNIT, read_deployment
from .config.local_file import DIRECTORY as LOCAL_DIRECTORY
from .config.outputs import PRIMARY, SECONDARY
from .host import ca_files, disk, dry_run, preflight, rotation, stored_lines, takeover, unshipped
from .host.earlier_service import EarlierService
from .host.install import File, Installation, environment_file, metrics_ready
from .host.installed import read_config_text
from .pods import chart, kubernetes

_PASSTHROUGH_OPTIONS = (
    "queue_max_bytes",
    "outage_seconds",
    "bytes_per_second",
    "storage_path",
    "metrics_listen",
    "metrics_port",
)


class _Prepared(NamedTuple):
    """The options for fluent_bit.build_sections(), and what the operator must know about them."""

    options: dict[str, Any]
    risks: list[Risk]
    notes: list[Note]


def configure(
    params: Mapping[str, Any], run: Runner, consent: Consent, *, check_mode: bool, root: str = "/"
) -> dict[str, Any]:
    """Install or remove the pipeline, and return a task's result, in which ``remarks`` has `Remark` objects.

    Args:
        params: the task's arguments.
        run: runs a program.
        check_mode: whether this is check mode.
        root: the directory that is used as "/".

    Raises LogsError and RiskError.
    """
    secrets = validate_secrets(params["secrets"])
    if params["state"] == "absent":
        return _uninstall(params, run, check_mode, root)
    options, option_risks, notes = _prepare_options(params, secrets, root)
    has_unit = params["unit"] is not None
    installed = read_config_text(params["config_directory"], root) if has_unit else ""
    options = {**options, "deployment": read_deployment(installed)}
    changed_paths = _list_changed_paths(params, options, secrets, run, root)
    if has_unit and changed_paths:
        options["deployment"] += 1
    config = _render_config(params, options)
    files = _plan_files(params, options, config, secrets)
    service = takeover.Service(run, root)
    config_path = config[0].path
    # A caller's own unit may start the configuration in a way that cannot be recognized.
    starts_config = has_unit and config_path in params["unit"]
    is_first_run = has_unit and not installed
    may_replace_service = (starts_config or is_first_run) and not params.get("is_new_service")
    if may_replace_service and service.has_other_unit():
        files = [*EarlierService(service, params["config_directory"]).plan_copies(), *files]

    def is_ready() -> bool:
        if starts_config:
            service.verify(config_path)
        host = to_connectable(options.get("metrics_listen") or "")
        return metrics_ready(f"http://{format_host_port(host, params['metrics_port'])}/api/v2/metrics/prometheus")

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
        runs_other_config = service.runs_other_config(config_path)
    remarks: list[Remark] = [*notes]
    if not validated:
        remarks.append(_note_unvalidated(params["binary"]))
    risks = service.list_takeover_risks() if may_replace_service else []
    consent.require(*risks, *option_risks)
    runs_on_this_host = starts_config and root == "/"
    if check_mode and runs_on_this_host:
        sections = fluent_bit.build_sections(options)
        dry_run.check_ports(sections, service.list_processes())
        remarks += dry_run.iter_unreachable(sections, secrets, options["ca_copies"])
    restart = has_unit and (bool(changes) or runs_other_config or installation.needs_restart())
    if not check_mode and (changes or restart):
        installation.install(changes, reload_unit=runs_other_config)
    result = {"changed": bool(changes) or restart, "validated": validated, "restarted": restart, "remarks": remarks}
    if params["manifest"]:
        result["config_map"] = files[0].content
    return {**_describe(installation, changes), **result}


def _list_changed_paths(
    params: Mapping[str, Any], options: Mapping[str, Any], secrets: Mapping[str, str], run: Runner, root: str
) -> list[str]:
    """Return the files that these options change. Raises LogsError."""
    files = _plan_files(params, options, _render_config(params, options), secrets)
    trial = Installation(files, [], params["binary"], {}, None, run, lambda: False, root)
    return list(_describe(trial, trial.plan_changes())["changed_files"])


def _note_unvalidated(binary: str) -> Note:
    advice = "With the role, set fluent_bit_binary to the program, or on a host, set fluent_bit_install to true."
    return Note(f"{binary} does not exist, so the configuration was not validated.", Fix(advice))


def _uninstall(params: Mapping[str, Any], run: Runner, check_mode: bool, root: str) -> dict[str, Any]:
    """The copies of the earlier service go last, so that the next run completes an interrupted removal."""
    service = takeover.Service(run, root)
    earlier = EarlierService(service, params["config_directory"])
    has_unit = params["unit"] is not None
    owns_service = has_unit and _owns_service(params, service)
    restores_state = owns_service or (has_unit and earlier.is_recorded())

    def plan(files: Sequence[File], unit: Optional[str] = None) -> Installation:
        return Installation(files, [], params["binary"], {}, unit, run, lambda: False, root)

    files = _plan_files(params, {}, [], {})
    removal = plan([*files, earlier.plan_unit()], UNIT) if owns_service else plan(files)
    cleanup = plan(earlier.plan_cleanup() if restores_state else [])
    changes, copies = removal.plan_changes(), cleanup.plan_changes()
    remark = None
    if changes and not check_mode:
        removal.uninstall(changes)
    if restores_state and not check_mode:
        remark = earlier.restore_state()
        if not isinstance(remark, OpenPoint):
            cleanup.uninstall(copies)
    result = {"changed": bool(changes or copies), "validated": False, "restarted": False}
    return {**_describe(removal, changes), **result, "remarks": [remark] if remark else []}


def _owns_service(params: Mapping[str, Any], service: takeover.Service) -> bool:
    """Return whether fluent-bit.service is that of this pipeline. The operator may have replaced it since."""
    if not service.has_other_unit():
        return True
    if not read_config_text(params["config_directory"], service.root):
        return False
    is_recognizable = takeover.names_our_config(params["unit"])
    return not is_recognizable or service.starts_our_config()


def _describe(installation: Installation, changes: Sequence[Change]) -> dict[str, Any]:
    diff = [installation.describe(change) for change in changes]
    return {"changed_files": [entry["after_header"] for entry in diff], "diff": diff}


def _prepare_options(params: Mapping[str, Any], secrets: Mapping[str, str], root: str) -> _Prepared:
    """Check the options, and fit them to the host. Raises LogsError."""
    is_on_host = not params["manifest"]
    is_for_chart = bool(params.get("namespace"))
    host_root = root if is_on_host else None
    if is_on_host:
        params = ca_files.use_copies(params, root)
    elif is_for_chart:
        params = ca_files.use_copies({**params, "config_directory": chart.CONFIG_DIRECTORY}, None)
    options, type_risks = _build_options(params)
    options, disk_risks = disk.fit_local_copy(options, host_root)
    preflight.validate_options(options, secrets if is_on_host else None, host_root)
    options, rotation_notes = rotation.exclude_rotated(options, host_root)
    installed = read_config_text(params["config_directory"], root) if is_on_host else ""
    options, position_risks = rotation.keep_positions(options, installed)
    own = options["snippet"] or {}
    sections = fluent_bit.build_sections(options)
    risks = [
        *listeners.list_risks(sections["inputs"]),
        *s3.list_risks(options["s3"]),
        *disk_risks,
        *position_risks,
        *unshipped.list_risks(options, host_root),
        *stored_lines.list_risks(sections, installed, root),
        *type_risks,
        *origin.list_risks(own),
        *preflight.list_proxy_risks(secrets),
    ]
    if not is_on_host:
        earlier = kubernetes.read_manifest_config(root.rstrip("/") + os.path.abspath(params["manifest"]))
        risks += stored_lines.list_pod_risks(sections["outputs"], earlier)
    notes = [
        *rotation_notes,
        *stored_lines.list_notes(sections, installed),
        *snippet.list_notes(own, sections["inputs"]),
    ]
    if is_for_chart:
        chart.check(options, params["namespace"], secrets)
        notes += chart.note_unmounted(options)
    elif not is_on_host:
        notes += variables.note_unknown(sections, [*secrets, *_build_placeholders(options)])
    return _Prepared(options, risks, notes)


def _build_placeholders(options: Mapping[str, Any]) -> dict[str, str]:
    """Return the environment with which a manifest is validated. Only the pods have the real secrets."""
    names = [*_list_token_variables(options), *snippet.list_variables(options["snippet"] or {}), "NODE_NAME"]
    return dict.fromkeys(names, "x")


def _build_options(params: Mapping[str, Any]) -> option_types.Converted:
    inputs = [option_types.convert_input(number, spec) for number, spec in enumerate(params["inputs"])]
    outputs = {alias: option_types.convert_backend(alias, params[alias]) for alias in (PRIMARY, SECONDARY)}
    s3_copy = option_types.convert_s3(params.get("s3") or {})
    local_file = option_types.convert_local_file({"path": LOCAL_DIRECTORY, **params["local_file"]})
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
    risks = [risk for converted in (*inputs, *outputs.values(), s3_copy, local_file) for risk in converted.risks]
    return option_types.Converted(kubernetes.pod_options(options) if params["manifest"] else options, risks)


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
        desired_files.append(File(takeover.UNIT_FILE, params["unit"]))
    kept_paths = {file.path for file in desired_files}
    managed_paths = [f"{directory}/{name}" for name in ("custodes.yaml", "custodes.conf", PARSERS_FILE)]
    managed_paths += [f"{directory}/{name}" for name in (rotation.SCRIPT, *ca_files.COPY_NAMES.values())]
    if not config:
        managed_paths.append(f"{directory}/custodes.env")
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
