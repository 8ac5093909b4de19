# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Connect the core code to Ansible: define shared argument specs, log in, and report errors with `fail_json`."""

from __future__ import annotations

import os
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, NoReturn

from ansible.module_utils.basic import AnsibleModule, env_fallback, missing_required_lib
from ansible.module_utils.errors import AnsibleFallbackNotFound

from .base.durations import SECONDS
from .base.errors import CustodesError, describe_unexpected
from .base.hiding.redaction import (
    PRIVATE,
    Redactor,
    describe_options,
    is_private,
    iter_values,
    list_named_secrets,
    list_values,
    mask_values,
)
from .base.hiding.secret_values import clean_secret, clean_secrets
from .base.host.commands import NOT_STARTED, Completed
from .base.playbooks import options_pipe
from .base.playbooks.file_names import escape_bytes, pack_names, restore_bytes
from .base.playbooks.module_options import empty_items, empty_options, find_yaml_mistakes
from .base.text import escape_message, escape_result
from .net.addresses import normalize_address
from .report.model import Remark
from .report.outcome import OPEN_POINTS, REMARKS, Outcome
from .report.risks import ACCEPT, ACCEPTED_OPTION, Consent
from .vault_api.login.key_shares import describe_invalid, drop_repeated, find_key_shares

# `vault.client` imports hvac and requests. A module that does not connect to Vault would spend a sixth of its time on
# those imports, so `vault.client` is imported lazily.
if TYPE_CHECKING:
    from .vault_api.client import VaultClient
    from .vault_api.connection import Connection

AUTH_METHODS = ("token", "approle", "kubernetes", "jwt", "userpass", "ldap", "cert", "aws_iam")
"""Values of auth_method: `token`, and the methods of vault_api/login/auth.py."""

PODS_SPEC: dict[str, Any] = {
    "type": "dict",
    "options": {
        "namespace": {"type": "str", "required": True},
        "statefulset": {"type": "str", "default": "vault"},
        "kubeconfig": {"type": "path"},
        "context": {"type": "str"},
    },
}
"""The option `kubernetes`, documented in doc_fragments/connection.py."""


def _read_default(option: str) -> str:
    from .vault_api.environment import read_option  # noqa: PLC0415 - it imports ssl

    if value := read_option(os.environ, option):
        return value
    raise AnsibleFallbackNotFound


CONNECTION_SPEC: dict[str, dict[str, Any]] = {
    "url": {"type": "str", "fallback": (_read_default, ["url"])},
    "ca_cert": {"type": "path", "aliases": ["cacert"], "fallback": (_read_default, ["ca_cert"])},
    "validate_certs": {"type": "bool", "default": True},
    "namespace": {"type": "str", "fallback": (_read_default, ["namespace"])},
    "timeout": {"type": SECONDS, "default": 30.0},
    "connect_timeout": {"type": SECONDS, "default": 5.0},
    "retries": {"type": "int", "default": 2},
    "proxies": {"type": "dict", **PRIVATE},
    "tls_server_name": {"type": "str", "fallback": (_read_default, ["tls_server_name"])},
    "cert_auth_public_key": {"type": "path", "no_log": False, "fallback": (_read_default, ["cert_auth_public_key"])},
    "cert_auth_private_key": {"type": "path", "no_log": False, "fallback": (_read_default, ["cert_auth_private_key"])},
    "resolve": {"type": "dict"},
    "kubernetes": PODS_SPEC,
}
"""Options of every module that connects to Vault, documented in doc_fragments/connection.py."""

AUTH_SPEC: dict[str, dict[str, Any]] = {
    "auth_method": {"type": "str", "choices": list(AUTH_METHODS), "default": "token"},
    "mount_point": {"type": "str"},
    "token": {"type": "str", "no_log": True},
    "token_path": {"type": "path", "no_log": False},
    "token_file": {"type": "str", "no_log": False},
    "role_id": {"type": "str"},
    "secret_id": {"type": "str", "no_log": True},
    "username": {"type": "str"},
    "password": {"type": "str", "no_log": True},
    "jwt": {"type": "str", "no_log": True},
    "aws_profile": {"type": "str"},
    "aws_access_key": {"type": "str", "no_log": False},
    "aws_secret_key": {"type": "str", "no_log": True},
    "aws_security_token": {"type": "str", "no_log": True},
    "aws_iam_server_id": {"type": "str"},
    "region": {"type": "str"},
}
"""Options of every module that logs in to Vault, documented in doc_fragments/auth.py."""

CA_SPEC: dict[str, dict[str, Any]] = {
    "pki_mount": {"type": "str", "default": "pki"},
    "spire_server": {"type": "str", "default": "spire-server"},
    "spire_socket": {"type": "path"},
}
"""Options of the modules that connect to a certificate authority, documented in doc_fragments/ca.py."""

KUBERNETES_SPEC: dict[str, dict[str, Any]] = {
    "kubeconfig": {"type": "path", "fallback": (env_fallback, ["K8S_AUTH_KUBECONFIG"])},
    "context": {"type": "str", "fallback": (env_fallback, ["K8S_AUTH_CONTEXT"])},
    "host": {"type": "str", "fallback": (env_fallback, ["K8S_AUTH_HOST"])},
    "api_key": {"type": "str", "no_log": True, "fallback": (env_fallback, ["K8S_AUTH_API_KEY"])},
    "ca_cert": {"type": "path", "fallback": (env_fallback, ["K8S_AUTH_SSL_CA_CERT"])},
    "client_cert": {"type": "path", "fallback": (env_fallback, ["K8S_AUTH_CERT_FILE"])},
    "client_key": {"type": "path", "no_log": False, "fallback": (env_fallback, ["K8S_AUTH_KEY_FILE"])},
    "validate_certs": {"type": "bool", "fallback": (env_fallback, ["K8S_AUTH_VERIFY_SSL"])},
    "proxy": {"type": "str", **PRIVATE, "fallback": (env_fallback, ["K8S_AUTH_PROXY"])},
}
"""Options of the modules that connect to Kubernetes, documented in doc_fragments/kubernetes.py."""

HTTP_SPEC: dict[str, dict[str, Any]] = {
    "ca_cert": {"type": "path"},
    "url_username": {"type": "str"},
    "url_password": {"type": "str", "no_log": True},
    "timeout": {"type": SECONDS, "default": 10.0},
}
"""Options of modules that query Prometheus, Alertmanager or its receivers, documented in doc_fragments/alerts.py."""

_VAULT_ADDRESSES = ("url", "urls", "nodes", "origin_urls", "leader_url")
"""Options that are addresses of nodes in every module that connects to Vault."""


def register_secrets(secrets: Iterable[str]) -> None:
    """Let ansible-core 2.22 and newer mask these secrets in all later output, as those of a no_log option."""
    try:
        from ansible.module_utils import secrets as masking  # noqa: PLC0415
    except ImportError:
        return
    masking.register_secrets(list_values(list(secrets)))


def _unwrap(options: dict[str, Any]) -> dict[str, Any]:
    """Return the options of this module and those of Ansible, even if they come through the door or from a pipe."""
    if not options:
        return options
    own = options["arguments"] if options.keys() >= {"on_host", "code"} else options
    if options_pipe.OPTION in own:
        own = options_pipe.read_options(own[options_pipe.OPTION])
    of_ansible = {name: value for name, value in options.items() if name.startswith("_")}
    return {**own, **of_ansible}


class _TaskOptions(AnsibleModule):  # type: ignore[misc]
    """Read the options into `params` exactly as the task set them, without defaults, fallbacks and conversions.

    With an empty argument spec, AnsibleModule changes no option. It only reports them, and this class ignores that.
    """

    def __init__(self) -> None:
        super().__init__(argument_spec={}, supports_check_mode=True)

    @property
    def params(self) -> dict[str, Any]:
        """The options, in a form that AnsibleModule can log."""
        return self._params

    @params.setter
    def params(self, options: dict[str, Any]) -> None:
        self._params: dict[str, Any] = escape_bytes(options)

    def _ignore(self, *_args: Any, **_kwargs: Any) -> None:
        pass

    fail_json = log = warn = _ignore


class SecurityDrModule(AnsibleModule):  # type: ignore[misc]
    """An AnsibleModule that can connect to Vault, and that hides the secrets inside URLs, commands and dictionaries.

    Args:
        argument_spec: the module's own options.
        login: whether the module has the options of AUTH_SPEC.
        vault: whether the module connects to Vault.
    """

    def __init__(
        self,
        argument_spec: Mapping[str, Any],
        login: bool = True,
        vault: bool = True,
        **kwargs: Any,
    ) -> None:
        self.no_log_values: set[str]
        shared_spec = {**(CONNECTION_SPEC if vault else {}), **(AUTH_SPEC if login and vault else {})}
        # The module_defaults of the action group give the login to every module of that group.
        self._ignored = AUTH_SPEC.keys() - argument_spec.keys() if vault and not login else set()
        self._is_inspected = False
        self._params: dict[str, Any] = {}
        self._normalizers: dict[str, Callable[[object, str], object]] = {
            name: rules["context"]["normalize"]
            for option, rules in argument_spec.items()
            if "normalize" in rules.get("context", {})
            for name in (option, *rules.get("aliases", ()))
        }
        self._refused = ""
        self._has_escaped_bytes = False
        self._remarks: list[Remark] = []
        self._accepted_risks: list[str] = []
        super().__init__(argument_spec={**shared_spec, **argument_spec}, supports_check_mode=True, **kwargs)
        task_options = self._inspect_task_options()
        self._normalize_options(vault)
        shown = mask_values(self._describe_options(), self.no_log_values)
        self.log(" ".join(["Invoked with", *(f"{name}={value}" for name, value in shown.items())]), shown)
        if self._has_escaped_bytes:
            self._params = restore_bytes(self._params)
        if message := empty_options(self.argument_spec, task_options) or empty_items(self.argument_spec, self.params):
            self.fail_json(msg=message, error_type="OptionError")
        if self._refused:
            self.fail_json(msg=f"{self._refused} Nothing was changed.", error_type="OptionError")
        if vault:
            self.need_hvac()

    @property
    def params(self) -> dict[str, Any]:
        """The options. Those with ``context: {normalize: FUNCTION}`` are converted before Ansible validates them."""
        return self._params

    @params.setter
    def params(self, options: dict[str, Any]) -> None:
        given = {name: value for name, value in (_unwrap(options) or {}).items() if name not in self._ignored}
        self._params = options = escape_bytes(given)
        self._has_escaped_bytes = options != given
        self._accepted_risks = options.pop(ACCEPTED_OPTION, self._accepted_risks)
        for name in self._normalizers.keys() & options.keys():
            try:
                options[name] = self._normalizers[name](options[name], name)
            except CustodesError as error:
                # Ansible's own message would quote the value, which may be a secret.
                options[name], self._refused = [], str(error)

    def _inspect_task_options(self) -> dict[str, Any]:
        """Return the options as the task set them. Mask the private ones, and fail if they have a YAML mistake."""
        options = _unwrap(_TaskOptions().params)
        options.pop(ACCEPTED_OPTION, None)
        self._is_inspected = True
        # Only `params` has the fallbacks from the environment, and the converted stores.
        private = list(iter_values(self.argument_spec, options, is_private))
        private += iter_values(self.argument_spec, self.params, is_private)
        self.no_log_values.update(list_values(private))
        register_secrets(secret for value in private for secret in list_named_secrets(value))
        # Escaping changes a secret that has control characters. The escaped form must be masked too.
        self.no_log_values.update([*map(escape_message, self.no_log_values), *map(escape_result, self.no_log_values)])
        for mistake in find_yaml_mistakes(self.argument_spec, options):
            self.fail_json(msg=f"Cannot run the task: {mistake}. Nothing was changed.", error_type="OptionError")
        return options

    def _normalize_options(self, vault: bool) -> None:
        """Bring pasted secrets, key shares and addresses into their plain form."""
        try:
            self.params.update(clean_secrets(self.params))
        except CustodesError as error:
            self._refused = str(error)
        for name in _VAULT_ADDRESSES if vault else ():
            if isinstance(value := self.params.get(name), str):
                self.params[name] = normalize_address(value)
            elif isinstance(value, list):
                self.params[name] = [normalize_address(item) if isinstance(item, str) else item for item in value]
        # Ansible masks only the values as the task set them.
        self.no_log_values.update(list_values([clean_secret(one) for one in self.no_log_values if "\0" not in one]))
        if isinstance(shares := self.params.get("key_shares"), list):
            self.no_log_values.update(list_values(shares := find_key_shares(shares)))
            # An invalid share keeps its position for `check_key_shares`.
            self.params["key_shares"] = shares if describe_invalid(shares, "key_shares") else drop_repeated(shares)

    def _describe_options(self) -> dict[str, Any]:
        return describe_options(self.argument_spec, self.params)

    def _prepare_result(self, values: Mapping[str, Any]) -> dict[str, Any]:
        if self._remarks:
            values = {**values, REMARKS: [remark.to_dict() for remark in self._remarks]}
        result = Redactor(self.params).result(values)
        result["invocation"] = {"module_args": self._describe_options()}
        # Do not escape the secrets that vault_secret_info returns to a task with no_log: they must stay unchanged.
        keep = "values" if self.hides_output and self.params.get("values") else None
        # Since 2.22, ansible-core masks no_log values only on the screen. Roles also write results to records.
        return pack_names(mask_values(escape_result(result, keep), self.no_log_values))

    def log(self, msg: str, log_args: Mapping[str, Any] | None = None) -> None:
        """Write to syslog or the journal. Drop the message of AnsibleModule's constructor, which has all options."""
        if self._is_inspected:
            super().log(msg, log_args)

    def exit_json(self, **kwargs: Any) -> NoReturn:  # type: ignore[misc]
        """Exit with a result that has no secrets and no control characters. An open point fails the task."""
        outcome = Outcome(self._remarks)
        if not outcome.is_success:
            self.fail_json(**{**kwargs, "msg": outcome.explain(), "error_type": OPEN_POINTS})
        super().exit_json(**self._prepare_result(kwargs))

    def fail_json(self, msg: object, **kwargs: Any) -> NoReturn:  # type: ignore[misc]
        """Fail with a result that has no secrets and no control characters."""
        if not self._is_inspected:
            # The validation of the options has failed. After a YAML mistake, its message may quote a secret.
            self._inspect_task_options()
        if sys.exc_info()[1] is not None:
            # Otherwise, Ansible would add the traceback itself, with the secrets in the messages of the exceptions.
            kwargs.setdefault("exception", traceback.format_exc())
        super().fail_json(**self._prepare_result({**kwargs, "msg": escape_message(msg)}))

    def report(self, *remarks: Remark) -> None:
        """Add open points and notes to the result. meta/runtime.yml must route such a module to `_call`."""
        self._remarks += remarks

    @property
    def consent(self) -> Consent:
        """The risks that the operator has accepted. For another risk, the action asks, and runs the module again."""
        return Consent(read={ACCEPT: self._accepted_risks}.get)

    def need_hvac(self) -> None:
        """Fail if hvac is missing. A module calls this method if only some of its options need Vault."""
        from .vault_api.client import HVAC_IMPORT_ERROR  # noqa: PLC0415

        self.require_library("hvac", HVAC_IMPORT_ERROR)

    def require_library(self, name: str, import_error: object) -> None:
        """Fail with Ansible's message for a missing library, unless `import_error` is None."""
        if import_error is not None:
            self.fail_json(msg=missing_required_lib(name), exception=str(import_error))

    def mask_only(self, secrets: Iterable[str]) -> None:
        """Mask these values in the result, instead of all values of the secret and private options."""
        self.no_log_values = set(secrets)

    @property
    def diff_mode(self) -> bool:
        """Whether the result should have a ``diff``."""
        return bool(self._diff)

    def connection(self, url: str | None = None) -> Connection:
        """Return the connection settings. If `url` is given, it overrides the url option. Raises VaultConfigError."""
        from .vault_api.connection import Connection  # noqa: PLC0415

        return Connection.from_options(self.params, url)

    def login(self, url: str | None = None) -> VaultClient:
        """Return a client that is logged in. Raises VaultError."""
        from .vault_api.client import VaultClient  # noqa: PLC0415
        from .vault_api.login import auth  # noqa: PLC0415

        client = VaultClient(self.connection(url))
        auth.authenticate(client, self.params, os.environ)
        return client

    @contextmanager
    def session(self, url: str | None = None) -> Iterator[VaultClient]:
        """Log in, and revoke the token at the end of the block. Raises VaultError."""
        from .vault_api.login.auth import logging_out  # noqa: PLC0415

        client = self.login(url)
        with logging_out(client):
            yield client

    @property
    def hides_output(self) -> bool:
        """Whether the task has no_log. Only then may the result contain a secret."""
        return bool(self.no_log)

    def run_program(
        self, command: Sequence[str], environment: Mapping[str, str] | None = None, stdin: str | None = None
    ) -> Completed:
        """The `Runner` of a task. It also finds a program in an sbin directory."""
        try:
            result = self.run_command(
                [self.get_bin_path(command[0]) or command[0], *command[1:]],
                data=stdin,
                binary_data=True,
                environ_update=environment,
                handle_exceptions=False,
                expand_user_and_vars=False,
            )
        except OSError as error:
            return Completed(NOT_STARTED, "", f"{command[0]}: {error.strerror}")
        return Completed(*result)

    def run(self, action: Callable[[], Mapping[str, Any]]) -> None:
        """Run the action and exit with its result. Report each exception as a module failure."""
        try:
            result = action()
        except CustodesError as error:
            self.fail_json(msg=str(error), error_type=type(error).__name__, **error.fields)
        except Exception as error:  # noqa: BLE001 - Ansible would show its text unmasked, or only "Module failed."
            self.fail_json(msg=describe_unexpected(error), error_type=type(error).__name__)
        self.exit_json(**result)
