# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Find the variables that were probably meant as one of ours. Ansible ignores them without a word.

This sees only names. Teams have many variables that begin with vault_, both for Ansible Vault and for public roles
that install Vault, so a common prefix is no hint.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator

from .registry import Registry

_COMMON_WORDS = {
    *("addr", "auth", "cert", "command", "config", "directory", "enabled", "file", "group", "host", "hosts", "image"),
    *("key", "keys", "log", "name", "namespace", "nodes", "options", "packages", "password", "path", "port", "python"),
    *("repo", "resources", "seal", "secrets", "service", "state", "timeout", "token", "type", "url", "user"),
    *("username", "vault", "version"),
}
"""Any role can have a variable with such a word, so it is no mistake by itself."""
_SAME_WORDS = {
    "restore": "recovery",
    "backup": "snapshot",
    "openbao": "vault",
    "bao": "vault",
    "k8s": "kubernetes",
    "creds": "credentials",
}
_WORDS_FOR_SNAPSHOT = ("time", "timestamp", "date", "point", "until", "target")
_JOB_PREFIXES = (
    "vault_assess_",
    "vault_protect_",
    "vault_recovery_",
    "vault_failover_",
    "host_detection_",
    "dr_drill_",
)
"""Other roles rarely have a variable that begins like this."""
_SERVER_PREFIX = "vault_server_"
"""Without their second word, these are the variables of the public roles."""

Words = list[str]


def find_near_misses(names: Collection[str], playbook: str, registry: Registry) -> dict[str, str]:
    """Return the variable that was probably meant, by each of the names of a run that is close to one of ours."""
    own = {name: name.split("_") for name in registry.list_read_by(playbook)}
    everything = own | {name: name.split("_") for name in sorted(registry.list_settings())}
    found = {}
    for name in sorted(set(names) - registry.list_names()):
        if name.startswith(("_", "ansible_")):
            continue
        words = re.split("[_-]+", name.lower())
        meant = [registry.removed[name]] if name in registry.removed else []
        meant += [ours for ours, its_words in own.items() if _is_mistyped(words, its_words)]
        meant += [ours for ours, its_words in own.items() if _is_misremembered(words, its_words)]
        meant += [ours for ours, its_words in everything.items() if _is_mistyped(words, its_words)]
        if meant:
            found[name] = meant[0]
    return found


def _is_mistyped(words: Words, ours: Words) -> bool:
    """Examples: vault_RPO, vault_keyshares, vault_rop and vault_kit_dir."""
    if len(words) != len(ours):
        return "".join(words) == "".join(ours)
    return all(map(_is_similar, words, ours))


def _is_misremembered(words: Words, ours: Words) -> bool:
    """Examples: vault_snapshot, vault_restore_snapshot, vault_snapshot_recovery and vault_protect_rpo."""
    if "_".join(ours).startswith(_SERVER_PREFIX) or len(words) < 2:
        return False
    words = [word if word in ours else _SAME_WORDS.get(word, word) for word in words]
    if words == [*ours, "url"]:
        return True
    names_job = "_".join(words).startswith(_JOB_PREFIXES)
    if names_job and words[-1] in _WORDS_FOR_SNAPSHOT and ours == [*words[:-1], "snapshot"]:
        return True
    if words[-1] in _COMMON_WORDS and not names_job:
        return False
    has_same_words = sorted(words) == sorted(ours)
    lacks_word = words in _omit_one(ours) and words[-1] == ours[-1]
    has_extra_word = names_job and ours in _omit_one(words)
    return has_same_words or lacks_word or has_extra_word


def _is_similar(word: str, ours: str) -> bool:
    if word.removesuffix("s") == ours.removesuffix("s"):
        return True
    if word in _COMMON_WORDS:
        return False
    is_abbreviation = len(word) >= 3 and ours.startswith(word)
    has_longer_ending = len(ours) >= 3 and word.startswith(ours) and len(word) <= len(ours) + 3
    if is_abbreviation or has_longer_ending:
        return True
    if len(word) != len(ours):
        shorter, longer = sorted((word, ours), key=len)
        return len(longer) == len(shorter) + 1 and list(shorter) in _omit_one(longer)
    wrong_letters = sum(left != right for left, right in zip(word, ours))
    is_swapped = wrong_letters == 2 and sorted(word) == sorted(ours)
    # With another letter, an abbreviation such as rpo is another abbreviation.
    return is_swapped or (wrong_letters == 1 and len(ours) > 3)


def _omit_one(items: Iterable[str]) -> Iterator[list[str]]:
    whole = list(items)
    return (whole[:position] + whole[position + 1 :] for position in range(len(whole)))
