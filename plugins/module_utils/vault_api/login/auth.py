# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Log in to Vault with its auth methods, through hvac. Source: Vault's API documentation."""

from __future__ import annotations

import json
import os
from base64 import b64encode
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, Optional

from ...base.disk.files import explain, read_secret
from ...base.disk.input_files import open_input
from ...base.errors import VaultApiError, VaultConfigError, VaultError, VaultPermissionError
from ...base.hiding.redaction import Redactor
from ...base.hiding.secret_values import clean_secret, clean_secrets
from ...net.addresses import get_aws_domain
from ...net.aws_mfa import refuse_mfa_prompt
from ...net.proxies import ignore_system_proxies
from ..client import VaultClient, check_token, encode_path
from ..connection import Connection
from ..families import describe_other_family, select_family, select_family_of
from ..products import detect_product, read_variable
from .refusals import explain_login, explaining_denials
from .shell_token import ask_token_helper, locate_token_file, refuse_other_cluster

KUBERNETES_JWT = "/var/run/secrets/kubernetes.io/serviceaccount/token"
"""Path at which Kubernetes mounts the service account token of a pod."""

Options = Mapping[str, Any]


def _get_mount_args(options: Options) -> dict[str, Any]:
    return {"mount_point": options["mount_point"]} if options.get("mount_point") else {}


def _login_approle(client: VaultClient, options: Options) -> None:
    client.hvac.auth.approle.login(
        role_id=options["role_id"], secret_id=options.get("secret_id"), **_get_mount_args(options)
    )


def _find_kubernetes_jwt(options: Options) -> str:
    label = "the service account token of this pod (or set the jwt option)"
    return options.get("jwt") or _read_secret(KUBERNETES_JWT, label)


def _login_kubernetes(client: VaultClient, options: Options) -> None:
    jwt = _find_kubernetes_jwt(options)
    client.hvac.auth.kubernetes.login(role=options["role_id"], jwt=jwt, **_get_mount_args(options))


def _login_jwt(client: VaultClient, options: Options) -> None:
    path = options.get("mount_point")
    client.hvac.auth.jwt.jwt_login(role=options["role_id"], jwt=options["jwt"], **({"path": path} if path else {}))


def _login_userpass(client: VaultClient, options: Options) -> None:
    # Unlike its other logins, hvac's userpass login does not encode the mount and the user name (hvac 2.4.0).
    path = f"/v1/auth/{options.get('mount_point') or 'userpass'}/login/{options['username']}"
    client.hvac.adapter.login(encode_path(path), json={"password": options["password"]})


def _login_ldap(client: VaultClient, options: Options) -> None:
    client.hvac.auth.ldap.login(options["username"], options["password"], **_get_mount_args(options))


def _login_cert(client: VaultClient, options: Options) -> None:
    # Check these files first. OpenSSL opens them by name, so it would follow any link and would block on a FIFO.
    for path in client.connection.client_cert or ():
        try:
            os.close(open_input(path))
        except OSError as error:
            raise VaultConfigError(f"Cannot read the client certificate file {path}: {explain(error)}.") from error
    # The transport already sends the client certificate with every request.
    mount = options.get("mount_point") or "cert"
    body = {"name": options["role_id"]} if options.get("role_id") else {}
    client.hvac.adapter.login(encode_path(f"/v1/auth/{mount}/login"), json=body)


def _login_aws_iam(client: VaultClient, options: Options) -> None:
    access, secret, session = (options.get(f"aws_{name}") for name in ("access_key", "secret_key", "security_token"))
    if not (access and secret):
        access, secret, session = _find_aws_credentials(options.get("aws_profile"))
    from hvac import aws_utils  # noqa: PLC0415 - the client reports a missing hvac

    # hvac's own login signs for the region, but always names the global endpoint, which accepts only us-east-1.
    region = options.get("region") or "us-east-1"
    domain = get_aws_domain(region)
    host = "sts.amazonaws.com" if region == "us-east-1" else f"sts.{region}.{domain}"
    request = aws_utils.generate_sigv4_auth_request(options.get("aws_iam_server_id"))
    request.headers["Host"] = host
    aws_utils.SigV4Auth(access, secret, session, region).add_auth(request)
    headers = json.dumps({name: [value] for name, value in request.headers.items()})
    parts = {"url": f"https://{host}/", "headers": headers, "body": request.body}
    body = {f"iam_request_{name}": b64encode(text.encode()).decode() for name, text in parts.items()}
    client.hvac.adapter.login(
        encode_path(f"/v1/auth/{options.get('mount_point') or 'aws'}/login"),
        json={**body, "iam_http_request_method": request.method, "role": options.get("role_id")},
    )


def _find_aws_credentials(profile: Optional[str]) -> tuple[str, str, Optional[str]]:
    try:
        import boto3  # noqa: PLC0415 - only this method needs it
    except ImportError as error:
        raise VaultConfigError(
            "auth_method aws_iam needs boto3 to find AWS credentials. Install boto3, or set aws_access_key and "
            "aws_secret_key."
        ) from error
    from botocore.exceptions import BotoCoreError, ClientError  # noqa: PLC0415
    from botocore.session import Session  # noqa: PLC0415

    from ...base.hiding.command_output import hide_in_output  # noqa: PLC0415

    ignore_system_proxies()
    try:
        core = Session(profile=profile)
        refuse_mfa_prompt(core)
        credentials = boto3.session.Session(botocore_session=core).get_credentials()
        frozen = credentials and credentials.get_frozen_credentials()
    except (BotoCoreError, ClientError) as error:
        # The error quotes the output of a credential_process.
        raise VaultConfigError(
            f"auth_method aws_iam cannot get AWS credentials: {hide_in_output(str(error))} Check the AWS profile, or "
            "set aws_access_key and aws_secret_key."
        ) from None
    if frozen is None:
        raise VaultConfigError(
            "auth_method aws_iam found no AWS credentials in the options, the environment, the profile or the host "
            "role. Set aws_access_key and aws_secret_key, or aws_profile."
        )
    return frozen.access_key, frozen.secret_key, frozen.token


METHODS: dict[str, tuple[tuple[str, ...], Callable[[VaultClient, Options], None]]] = {
    "approle": (("role_id",), _login_approle),
    "kubernetes": (("role_id",), _login_kubernetes),
    "jwt": (("role_id", "jwt"), _login_jwt),
    "userpass": (("username", "password"), _login_userpass),
    "ldap": (("username", "password"), _login_ldap),
    "cert": (("cert_auth_public_key", "cert_auth_private_key"), _login_cert),
    "aws_iam": ((), _login_aws_iam),
}
"""Required options and login function of each auth method. `token` is not in this list, because it needs no login."""


def with_token(options: Options, answer: Optional[str]) -> dict[str, Any]:
    """Return the options with the operator's token as the login.

    If the answer is empty, `find_token` looks for the token. If it is None, nobody was asked, and the login stays.
    """
    if answer is None:
        return dict(options)
    token = clean_secret(answer)
    return {**options, "auth_method": "token", **({"token": token} if token else {})}


def find_token(options: Options, environment: Mapping[str, str], server: Optional[VaultClient] = None) -> Optional[str]:
    """Return the token of the options, or else the token that the command `vault` would use, or None.

    Args:
        server: the receiver of the token. Only a caller that sends no token may omit it.

    Raises:
        VaultConfigError: an option is set but empty, or the specified token file cannot be read.
        VaultAuthError: the token is that of the shell, which is set up for another cluster than the server's.
        VaultError: the shell has variables of both products, and the server does not respond.
    """
    for option in ("token", "token_path", "token_file"):
        if options.get(option) is not None and not clean_secret(str(options[option])):
            raise VaultConfigError(f"The option {option} is set but empty. Set a value, or omit the option.")
    if options.get("token") is not None:
        return clean_secret(str(options["token"]))
    name = options.get("token_file") or ".vault-token"
    if options.get("token_path") or options.get("token_file"):
        directory = options.get("token_path") or os.path.expanduser("~")
        return _read_secret(os.path.join(directory, name), "the token file")
    if server is None:
        environment = select_family(environment)
    else:
        environment = select_family_of(environment, server.connection.url, partial(_read_product, server))
    token = clean_secret(read_variable(environment, "TOKEN") or "") or ask_token_helper(environment, options.get("url"))
    if not token and os.path.exists(default := locate_token_file(environment)):
        token = _read_secret(default, "the token file")
    if token and server is not None:
        refuse_other_cluster(environment, server)
    return token or None


def _read_product(server: VaultClient) -> Optional[str]:
    health = server.status("sys/health")[1]
    return detect_product(str(health.get("version") or ""), health)


def _read_secret(path: str, label: str) -> str:
    try:
        value = read_secret(path)
    except OSError as error:
        raise VaultConfigError(f"Cannot read {label} at {path}: {explain(error)}.") from error
    if not value:
        raise VaultConfigError(f"{label} at {path} is empty.")
    return value


def validate(options: Options, environment: Mapping[str, str], required: bool = True) -> None:
    """Raise VaultConfigError if a required option of the auth method is missing."""
    method = options.get("auth_method") or "token"
    if method == "token":
        if required and find_token(options, environment) is None:
            raise _make_no_token_error(environment)
        return
    missing = [name for name in METHODS[method][0] if not options.get(name)]
    if missing:
        raise VaultConfigError(f"auth_method {method} needs {' and '.join(missing)}.")


def _make_no_token_error(environment: Mapping[str, str]) -> VaultConfigError:
    return VaultConfigError(
        "Cannot log in to Vault: no token found. The module checked the options token, token_path and "
        "token_file, the variable BAO_TOKEN or VAULT_TOKEN, the token helper, and ~/.vault-token (or "
        "BAO_TOKEN_PATH). For the token of a Vault Agent (VAULT_AGENT_ADDR), set token_file to its sink. "
        f"Log in with 'vault login' or 'bao login', or choose another auth_method.{describe_other_family(environment)}"
    )


_SINGLE_LINE = ("mount_point", "namespace", "username", "region", "aws_access_key", "aws_iam_server_id")
"""Options that become part of a URL or a header. The server itself trims an AppRole's role ID and secret ID."""


def check_offline(options: Options, environment: Mapping[str, str]) -> None:
    """Raise VaultConfigError if no server can accept this login. Reads the login's files, and sends no request."""
    options = clean_secrets(options)
    validate(options, environment)
    method = options.get("auth_method") or "token"
    if method == "token":
        check_token(find_token(options, environment))
    if method == "kubernetes":
        _find_kubernetes_jwt(options)
    for name in _SINGLE_LINE if method == "approle" else (*_SINGLE_LINE, "role_id"):
        if not str(options.get(name) or "").isprintable():
            raise VaultConfigError(f"The option {name} contains a line break or another control character.")


def _log_in(client: VaultClient, method: str, options: Options) -> None:
    try:
        METHODS[method][1](client, options)
    except VaultError as error:
        # A server can quote the credentials, and the agent reports errors without a module's redaction.
        error.args = (Redactor(options).text(str(error)),)
        raise


def authenticate(client: VaultClient, options: Options, environment: Mapping[str, str]) -> None:
    """Authenticate the client to Vault.

    Raises:
        VaultConfigError: an option is missing.
        VaultAuthError: Vault refused the login.
        VaultError: the request failed for another reason.
    """
    options = clean_secrets(options)
    validate(options, environment, required=False)
    method = options.get("auth_method") or "token"
    if method == "token":
        token = find_token(options, environment, client)
        if token is None:
            raise _make_no_token_error(environment)
        client.token = token
        return
    try:
        _log_in(client, method, options)
    except (VaultPermissionError, VaultApiError) as error:
        # Other errors, such as a redirect to a dead leader or a decryption error, do not mean that the
        # credentials are wrong.
        if isinstance(error, VaultApiError) and error.status not in (400, 403, 404):
            raise
        mount = options.get("mount_point") or method.replace("aws_iam", "aws")
        raise explain_login(error, method, mount) from error
    client.owns_token = True


@contextmanager
def session(connection: Connection, options: Options) -> Iterator[VaultClient]:
    """Log in, and revoke the login's token at the end of the block. Raises VaultError."""
    client = VaultClient(connection)
    authenticate(client, options, os.environ)
    with logging_out(client):
        yield client


@contextmanager
def logging_out(client: VaultClient) -> Iterator[None]:
    """Explain the denials of a client that has logged in, and revoke its token at the end of the block."""
    try:
        with explaining_denials(client):
            yield
    finally:
        client.logout()
