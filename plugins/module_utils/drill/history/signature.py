# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Sign and verify the SHA-256 of drill records. Without the key, an attacker cannot create a valid chain of records.

Sources: ssh-keygen(1), "-Y sign" and "-Y verify"; Vault's API documentation, "Transit secrets engine".
"""

from __future__ import annotations

import base64
import os
import re
import tempfile
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from ...base.disk.files import read_json, write_json
from ...base.errors import DrillError
from ...base.host.commands import NOT_STARTED, TIMED_OUT, Completed, Runner, run_program
from ...base.text import shorten_output
from ...formats.pem import has_private_key
from . import chain
from .versions import check_version

NAMESPACE = "custodes-drill"
"""Namespace of the SSH signatures. It prevents the reuse of signatures that were made for another purpose."""

_MAX_LENGTH = 128 * 1024
"""Maximum number of characters in a transit signature. It leaves room for post-quantum signatures."""

_ASKPASS_VARIABLES = ("DISPLAY", "WAYLAND_DISPLAY", "SSH_ASKPASS_REQUIRE")
"""With one of these, ssh-keygen opens a window to ask for a passphrase."""


def run_command(
    command: Sequence[str], environment: Mapping[str, str] | None = None, stdin: str | None = None
) -> Completed:
    """Run a command without a terminal or a window, so that it reads a passphrase only from `stdin`."""
    unset = [word for name in _ASKPASS_VARIABLES for word in ("-u", name)]
    return run_program(["env", *unset, *command], environment, stdin, timeout=60, has_terminal=False)


class SshSigner:
    """Sign and verify with SSH keys.

    Args:
        key: for signing, the private key file (or the public key file if ssh-agent holds the private key). For
            verification, the signer's identity in the `signers` file.
        signers: allowed signers file, used for verification.
        passphrase: that of the private key.
    """

    method = "ssh"

    def __init__(self, key: str, signers: str = "", run: Runner = run_command, passphrase: str = "") -> None:
        self.key = key
        self._passphrase = passphrase
        self._signers = signers
        self._run = run

    def sign(self, digest: str) -> str:
        """Return the signature of a digest. Raises DrillError."""
        if has_private_key(self.key):
            raise DrillError("Cannot sign the record. Set the path of the SSH key, not its content.")
        # Not through base/: the directory is new and private, and a digest is not a secret.
        with tempfile.TemporaryDirectory() as directory:
            # Standard input is for the passphrase, which ssh-keygen leaves unread if ssh-agent has the key.
            message, signature = Path(directory, "digest"), Path(directory, "digest.sig")
            # Not through base/: the file is in that directory.
            message.write_text(digest)
            argv = ["ssh-keygen", "-q", "-Y", "sign", "-f", self.key, "-n", NAMESPACE, str(message)]
            status, _output, stderr = self._run(argv, stdin=f"{self._passphrase}\n")
            output = signature.read_text() if signature.exists() else ""
        if status != 0 or "SIGNATURE" not in output:
            raise DrillError(
                f"ssh-keygen cannot sign with {self.key}: {shorten_output(stderr)}. If the key has a "
                "passphrase, add the key to ssh-agent."
            )
        return output

    def verify(self, digest: str, signature: str) -> bool:
        """Return whether an allowed signer signed the digest. Raises DrillError."""
        if not self._signers:
            raise DrillError("Cannot verify an SSH signature without allowed_signers. Set the allowed_signers option.")
        if not os.path.exists(self._signers):
            raise DrillError(f"Cannot verify an SSH signature: the allowed signers file {self._signers} is missing.")
        return self._check(["verify", "-f", self._signers, "-I", self.key], digest, signature) is not None

    def has_signed(self, digest: str, signature: str) -> bool:
        """Return whether the signing key made this signature of the digest. Raises DrillError."""
        # No allowed signers file is available during signing. For a valid signature, ssh-keygen prints the key's
        # fingerprint, so compare the output for this signature with the output for a new signature.
        found = self._check(["check-novalidate"], digest, signature)
        return bool(found) and found == self._check(["check-novalidate"], digest, self.sign(digest))

    def _check(self, arguments: Sequence[str], digest: str, signature: str) -> str | None:
        """Return the output of ssh-keygen, or None if it rejects the signature."""
        # Not through base/: tempfile creates a new file with a random name, and a signature is not a secret.
        with tempfile.NamedTemporaryFile("w", suffix=".sig") as file:
            file.write(signature)
            file.flush()
            argv = ["ssh-keygen", "-Y", *arguments, "-n", NAMESPACE, "-s", file.name]
            status, output, stderr = self._run(argv, stdin=digest)
        if status in (NOT_STARTED, TIMED_OUT):
            raise DrillError(f"Cannot run ssh-keygen: {stderr.strip()}.")
        return output if status == 0 else None


class TransitSigner:
    """Sign and verify with a key of Vault's transit engine. The key never leaves Vault.

    Args:
        request: the `request` method of a `VaultClient`.
        key: name of the key.
        mount: mount path of the transit engine.
    """

    method = "vault_transit"

    def __init__(self, request: Callable[..., Any], key: str, mount: str = "transit") -> None:
        self._request = request
        self.key = key
        self._mount = mount.strip("/")

    def sign(self, digest: str) -> str:
        """Return the signature of a digest. Raises VaultError, DrillError."""
        data = self._call("sign", {"input": _encode_input(digest)})
        signature = data.get("signature")
        if not isinstance(signature, str) or not signature.startswith("vault:") or len(signature) > _MAX_LENGTH:
            raise DrillError(
                f"{self._mount}/sign/{self.key} returned no signature. Use a key type that can sign, such as ed25519."
            )
        return signature

    def verify(self, digest: str, signature: str) -> bool:
        """Return whether any version of the key signed the digest. Raises VaultError, DrillError."""
        # Do not send a malformed signature. Vault would return an error, which would hide the other records' results.
        if not re.fullmatch(r"vault:v\d+:[A-Za-z0-9+/]+={0,2}", signature):
            return False
        return self._call("verify", {"input": _encode_input(digest), "signature": signature}).get("valid") is True

    def has_signed(self, digest: str, signature: str) -> bool:
        """Return the result of `verify`, because one transit key both signs and verifies."""
        return self.verify(digest, signature)

    def _call(self, verb: str, body: Mapping[str, Any]) -> Mapping[str, Any]:
        response = self._request("POST", f"{self._mount}/{verb}/{self.key}", json=body)
        data = response.get("data") if isinstance(response, Mapping) else None
        if not isinstance(data, Mapping):
            raise DrillError(
                f"{self._mount}/{verb}/{self.key} returned no data. Check that {self._mount} is a transit engine."
            )
        return data


def _encode_input(digest: str) -> str:
    return base64.b64encode(digest.encode()).decode()


def sign(file: Path, signer: Any, check_mode: bool = False, sha256: str | None = None) -> bool:
    """Sign a record that has no signature. Return whether it was signed, or would be in check mode.

    Args:
        sha256: the hash that the record must have. None accepts any record that matches its own hash.

    Raises:
        DrillError: the record is missing or was modified, it has a signature that this key did not make, or it cannot
            be signed.
        FileError: the record cannot be read or written.
        VaultError: a request to Vault failed.
    """
    try:
        record = read_json(file)
    except FileNotFoundError as error:
        raise DrillError(f"Cannot sign {file}: the record does not exist.") from error
    check_version(record, file)
    if record.get("sha256") != chain.digest(record) or sha256 not in (None, record["sha256"]):
        raise DrillError(f"Cannot sign {file}: it was modified after it was written. Nothing was signed.")
    if record.get("signature") is not None:
        existing = _get_value(record["signature"], signer.method)
        if existing and signer.has_signed(record["sha256"], existing):
            return False
        raise DrillError(
            f"Cannot sign {file}: its signature field is not a valid signature by {signer.key}. Either the field was "
            "forged, or another key signed the record. Nothing was signed. Compare the record with a backup. If the "
            "record is genuine, set its signature field to null and sign it again."
        )
    if not check_mode:
        value = signer.sign(record["sha256"])
        write_json(file, {**record, "signature": {"method": signer.method, "key": signer.key, "value": value}})
    return True


def _get_value(field: object, method: str) -> str:
    """Return the signature in a record's signature field. It is empty if the field is malformed for this method."""
    value = field.get("value") if isinstance(field, Mapping) and field.get("method") == method else None
    return value if isinstance(value, str) and value.isascii() else ""


def verify_records(records: Sequence[tuple[str, Mapping[str, Any]]], signer: Any) -> tuple[list[str], list[str]]:
    """Return two lists of record names: those with an invalid signature, and those not signed with this method.

    Raises DrillError, VaultError.
    """
    invalid, unsigned = [], []
    for name, record in records:
        field = record.get("signature")
        other_methods = [method for method in (SshSigner.method, TransitSigner.method) if method != signer.method]
        if field is None or any(_get_value(field, method) for method in other_methods):
            unsigned.append(name)
        elif not (value := _get_value(field, signer.method)) or not signer.verify(chain.digest(record), value):
            invalid.append(name)
    return invalid, unsigned
