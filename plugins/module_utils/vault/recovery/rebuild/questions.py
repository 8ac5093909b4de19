# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The questions of a recovery that builds its servers, and their answers. A variable replaces each of them."""

from __future__ import annotations

import base64
import os
from collections.abc import Iterable, Mapping

from ....base.disk.files import MAX_SECRET_BYTES, explain, read_regular
from ....base.errors import RecoveryError
from ....pki.own_pki import list_sign_paths
from ...node.server.saved import Need
from ...snapshot.passport import get_passport
from ..engine.context import Context
from ..engine.run import Question
from ..engine.settings import PKI_TOKEN
from .conversion import read_converted
from .progress import RebuildRun
from .rewrite import has_seal

SECRETS = "vault_recovery_server_secrets"
_SEAL, _BINARY, _TAKEOVER = "seal", "binary", "takeover"


def list_for_plan(context: Context) -> list[Question]:
    """Return the questions on which the plan depends."""
    questions = []
    if _can_use_seal(context) and context.settings.restore.seal_lost is None:
        text = (
            f"Can the new hosts use the key of the {get_seal_type(context)} seal? Type usable, or type lost to recover "
            "with the escrow snapshot and the recovery keys"
        )
        questions.append(Question(name=_SEAL, text=text, is_secret=False, choices=["usable", "lost"]))
    return questions + list_for_program(context)


def list_for_program(context: Context) -> list[Question]:
    """Return the question for vault_binary, if the saved program is unusable."""
    problem = context.journal.get(RebuildRun).program_problem
    text = f"Enter the path of the server's program (vault_binary), because {problem}"
    return [Question(name=_BINARY, text=text, is_secret=False, choices=[])] if problem else []


def list_for_purpose(context: Context) -> list[Question]:
    """Return the question whether the new cluster replaces production."""
    nodes = "pods" if context.run.kubernetes else "hosts"
    text = f"Type takeover if these {nodes} replace production, or type rehearsal"
    question = Question(name=_TAKEOVER, text=text, is_secret=False, choices=[_TAKEOVER, "rehearsal"])
    return [question] if context.takes_over is None else []


def list_for_secrets(context: Context) -> list[Question]:
    """Return the questions for the values that the kit does not hold."""
    progress = context.journal.get(RebuildRun)
    questions = list_for_needs(context)
    # Production would not know the certificates that a copy has signed, and could not revoke them.
    offers_pki = context.takes_over and progress.list_uncertified() and not context.settings.pki_token
    if progress.own_pki and offers_pki and not context.settings.certificate_command:
        paths = " or ".join(list_sign_paths(progress.own_pki))
        text = (
            f"Enter a token that may sign the nodes' certificates at {paths}, and that is older than the snapshot. "
            "Leave it empty to keep the temporary CA"
        )
        questions.append(Question(name=PKI_TOKEN, text=text, is_secret=True, choices=[]))
    return questions


def list_for_needs(context: Context) -> list[Question]:
    """Return the questions for the withheld values of the servers."""
    return [_ask_for(need) for need in list_open_needs(context.journal.get(RebuildRun))]


def _ask_for(need: Need) -> Question:
    subject = f"the path of your copy of {need['name']}" if need["is_file"] else need["name"]
    text = f"Enter {subject}, which is {need['description']}. Leave it empty to omit that setting"
    return Question(name=_name_answer(need), text=text, is_secret=True, choices=[])


def _name_answer(need: Need) -> str:
    return f"secret {need['name']}"


def list_open_needs(progress: RebuildRun) -> list[Need]:
    """Return the withheld values that neither a variable nor a file on the host provides."""
    needs = {}
    for host, plan in progress.plans.items() if progress.installs else ():
        report = progress.reports[host]
        provided = {*report["given_secrets"], *report["survey"]["secret_files"]}
        needs.update({need["name"]: need for need in plan["server"]["needs"] if need["name"] not in provided})
    return list(needs.values())


def read_typed_secrets(needs: Iterable[Need], typed: Mapping[str, str | None]) -> dict[str, str]:
    """Return the answered needs in the form of SECRETS. Raises RecoveryError."""
    secrets = {}
    for need in needs:
        answer = typed.get(_name_answer(need))
        if answer is not None:
            secrets[need["name"]] = _read_file(need, answer) if answer and need["is_file"] else answer
    return secrets


def _read_file(need: Need, path: str) -> str:
    try:
        content = read_regular(os.path.expanduser(path), MAX_SECRET_BYTES)
    except OSError as error:
        # The answer may be the secret itself, so the message does not show it.
        raise RecoveryError(
            f"Cannot read your copy of {need['name']}: {explain(error)}. Enter the path of a file on the controller."
        ) from None
    return content.decode() if content.isascii() else f"base64:{base64.b64encode(content).decode()}"


def get_seal_type(context: Context) -> str:
    """Return the seal of the chosen snapshot."""
    return get_passport(context.state["chosen"])["seal_type"]


def _can_use_seal(context: Context) -> bool:
    return get_seal_type(context) != "shamir" and has_seal(context.journal.get(RebuildRun).servers)


def is_seal_lost(context: Context) -> bool:
    """Return whether the new servers get no seal stanza."""
    settings = context.settings
    return not _can_use_seal(context) or bool(settings.restore.seal_lost) or settings.typed.get(_SEAL) == "lost"


def get_binary(context: Context) -> str:
    """Return the path of the operator's program, or ""."""
    return os.path.expanduser(context.settings.binary or context.settings.typed.get(_BINARY) or "")


def is_takeover(context: Context) -> bool | None:
    """Return whether the operator has typed that the nodes replace production, or None without an answer."""
    answer = context.settings.typed.get(_TAKEOVER)
    return None if answer is None else answer == _TAKEOVER


def is_converted(context: Context) -> bool:
    """Return whether the servers are from a configuration snapshot."""
    return any(read_converted(context.inventory.hostvars, host.name) for host in context.settings.hosts)


def get_pki_token(context: Context) -> str:
    """Return the token with which the restored cluster signs, or ""."""
    return str(context.settings.pki_token or context.settings.typed.get(PKI_TOKEN) or "").strip()
