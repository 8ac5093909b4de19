# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read a Helm release from its Secret, and install it again. The functions raise KubectlError."""

from __future__ import annotations

import base64
import io
import json
import re
import subprocess
import tarfile
import tempfile
import zlib
from collections.abc import Callable, Mapping
from typing import IO, Any

from ..base.errors import KubectlError
from ..base.hiding.command_output import hide_in_output
from ..base.hiding.redaction import list_values, mask_values
from ..base.text import shorten_output
from ..base.untrusted import gunzip, load_json
from .kubectl import Kubectl
from .kubernetes_objects import get_field

Parse = Callable[[str], list[dict[str, Any]]]
"""Returns the objects of a manifest. Raises CustodesError."""

_INSTALL_SECONDS = 300
_LABEL = "installed-by=custodes"
_MIN_SECRET_LENGTH = 8
_WRAPPER = "templates/custodes.yaml"


def read_revisions(kubectl: Kubectl, name: str) -> list[dict[str, Any]]:
    """Return the deployed revision and all later ones, oldest first. Helm does not roll back a failed upgrade.

    Each has ``version``, ``info``, ``chart``, ``manifest``, and its values in ``config``. After ``helm install --wait``
    has timed out on sealed pods, there is only a failed revision.
    """
    selector = f"--selector=owner=helm,name={name},status notin (superseded,uninstalled)"
    secrets = get_field(kubectl.get("secrets", selector, schema=dict), "items") or []
    revisions: list[dict[str, Any]] = []
    for secret in sorted(secrets, key=lambda secret: -int(secret["metadata"]["labels"]["version"])):
        revisions.insert(0, _decode(secret))
        if revisions[0]["info"]["status"] == "deployed":
            break
    return revisions


def _decode(secret: Mapping[str, Any]) -> dict[str, Any]:
    try:
        packed = base64.b64decode(base64.b64decode(secret["data"]["release"]))
        return dict(load_json(gunzip(packed), dict))
    except (KeyError, ValueError, OSError, EOFError, zlib.error) as error:
        name = secret["metadata"]["name"]
        raise KubectlError(f"Cannot read the Secret {name} as a Helm release ({type(error).__name__}).") from None


def list_subcharts(release: Mapping[str, Any]) -> list[str]:
    """Return the charts that the release uses, but that Helm does not store with it."""
    declared = [one["name"] for one in release["chart"]["metadata"].get("dependencies") or ()]
    rendered = re.findall(r"(?m)^# Source: [^/\n]+/charts/([^/\n]+)/", release["manifest"])
    return sorted({*declared, *rendered})


def is_unfinished(kubectl: Kubectl, name: str) -> bool:
    """Return whether the newest revision of a release is pending or has failed."""
    statuses = "--output=jsonpath={range .items[*]}{.metadata.labels.version}={.metadata.labels.status} {end}"
    text = kubectl.run("get", "secrets", f"--selector=owner=helm,name={name}", statuses, is_secret=True)
    revisions = {int(number): status for number, status in re.findall(r"(\d+)=(\S+)", text)}
    return bool(revisions) and revisions[max(revisions)] != "deployed"


def discard_interrupted(kubectl: Kubectl, name: str) -> None:
    """Delete the revision of a killed `install`, which blocks Helm. The next revision adopts its objects."""
    selector = f"owner=helm,name={name},{_LABEL},status in (pending-install,pending-upgrade)"
    kubectl.run("delete", "secrets", f"--selector={selector}", "--wait=false")


def install(kubectl: Kubectl, name: str, chart: Mapping[str, Any], values: Any, *, creates_namespace: bool) -> None:
    """Install or upgrade a release without its hooks, which could initialize Vault."""
    arguments = ["upgrade", "--install", f"--labels={_LABEL}"]
    if creates_namespace:
        arguments.append("--create-namespace")
    _run(kubectl, arguments, name, chart, values)


def render(kubectl: Kubectl, name: str, chart: Mapping[str, Any], values: Any) -> str:
    """Return the manifest that `install` would apply. It can have secrets."""
    # Helm asks the cluster for these facts only if it may also read every object of the release.
    version = re.search(r'"gitVersion":\s*"([^"]+)"', kubectl.run("get", "--raw=/version"))
    arguments = ["template", *(f"--api-versions={api}" for api in kubectl.run("api-versions").split())]
    if version:
        arguments.append(f"--kube-version={version[1]}")
    return _run(kubectl, arguments, name, chart, values)


def wrap_manifest(chart: Mapping[str, Any], manifest: str) -> dict[str, Any]:
    """Return a chart with the same name that has only this manifest. In Helm 4, a post-renderer needs a plugin."""
    file = {"name": "manifest", "data": base64.b64encode(manifest.encode()).decode()}
    template = {"name": _WRAPPER, "data": base64.b64encode(b'{{ .Files.Get "manifest" }}').decode()}
    return {"metadata": chart["metadata"], "files": [file], "templates": [template]}


def is_wrapped(chart: Mapping[str, Any]) -> bool:
    """Return whether a chart is from `wrap_manifest`."""
    return any(template["name"] == _WRAPPER for template in chart["templates"])


def _run(kubectl: Kubectl, arguments: list[str], name: str, chart: Mapping[str, Any], values: Any) -> str:
    options = {"kubeconfig": kubectl.kubeconfig, "kube-context": kubectl.context, "namespace": kubectl.namespace}
    command = ["helm", *arguments, "--no-hooks", "--values=-"]
    command += [f"--{option}={value}" for option, value in options.items() if value]
    failure = f"'helm {arguments[0]} {name}' failed in the namespace {kubectl.namespace}"
    # Not through base/: the chart's values can have secrets, and not even a kill leaves this nameless file behind.
    with tempfile.TemporaryFile() as archive:
        _pack(chart, archive)
        try:
            # pylint: disable-next=ansible-bad-function
            result = subprocess.run(
                [*command, name, f"/dev/fd/{archive.fileno()}"],
                input=_format(values),
                capture_output=True,
                pass_fds=[archive.fileno()],
                timeout=_INSTALL_SECONDS,
                check=False,
            )
        except subprocess.TimeoutExpired:
            raise KubectlError(f"{failure}: no result within {_INSTALL_SECONDS} s.") from None
        except OSError as error:
            raise KubectlError(f"{failure}: cannot start helm ({error.strerror}). Install Helm.") from None
    if result.returncode != 0:
        secrets = [value for value in list_values(values) if len(value) >= _MIN_SECRET_LENGTH]
        output = hide_in_output(mask_values(result.stderr.decode(errors="replace"), secrets))
        reason = shorten_output(" ".join(output.split())) or f"exit code {result.returncode}"
        raise KubectlError(f"{failure}: {reason.rstrip('.')}.")
    return result.stdout.decode(errors="replace")


def _pack(chart: Mapping[str, Any], archive: IO[bytes]) -> None:
    entries = [*chart["templates"], *(chart.get("files") or ())]
    files = {"Chart.yaml": _format(chart["metadata"]), "values.yaml": _format(chart.get("values") or {})}
    files.update({entry["name"]: base64.b64decode(entry["data"] or "") for entry in entries})
    if chart.get("schema"):
        files["values.schema.json"] = base64.b64decode(chart["schema"])
    with tarfile.open(fileobj=archive, mode="w:gz") as tar:
        for name, content in files.items():
            member = tarfile.TarInfo(f"chart/{name}")
            member.size = len(content)
            tar.addfile(member, io.BytesIO(content))
    archive.seek(0)


def _format(value: Any) -> bytes:
    """JSON is YAML, except for its escapes of surrogate pairs."""
    return json.dumps(value, ensure_ascii=False).encode()
