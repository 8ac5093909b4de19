# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Read key shares as people have them: a list, one line, or the output of ``operator init`` as text, JSON or YAML.

The output is read as words, not parsed. Ansible splits a string at its commas, and a prompt or YAML joins its lines.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from itertools import combinations, islice
from typing import Optional, TypeVar

from ...base.errors import Code, CustodesError, VaultConfigError
from ...base.text_files import UTF_16_ADVICE

_Result = TypeVar("_Result")
SHARES_REFUSED = "key_shares_refused"
"""The field of a failed result if a server has refused the key shares."""

_SHARE_BYTES = (32, 33)
"""A single share is the key itself. One of several shares has one more byte."""
_LONGEST_WORD = 24
"""Length of the longest word around the shares. A longer word is a share, even if it is damaged."""
_MAX_COMBINATIONS = 500

_NOISE = re.compile(r"\x1b\[[0-9;]*[m~]|[\u200b\ufeff]|^[ \t]*#.*", re.MULTILINE)
_OTHER_VALUE = re.compile(r"""\b(?:root[_\s]?token|nonce)["']?\s*[:=]\s*["']?[\w.+/=-]*""", re.IGNORECASE)
_LABEL = r"(?<![\w+/])(?:(?:unseal|recovery)[\s_-]?)?(?:key[\s_-]share|key|share)[\s_#-]*\d+\s*[:=]"
_FIELD = re.compile(r"""(?<![\w+/])(?:unseal_|recovery_)?keys(?:_\w+)?["']?\s*:""")
_WORD = re.compile(rf"""({_LABEL})|[^\s,;"'`\u2018\u2019\u201c\u201d\[\]{{}}]+""", re.IGNORECASE)


def find_key_shares(value: object) -> list[str]:
    """Return all shares in a string, a list or a dictionary, in their order. Invalid and repeated shares stay."""
    items = value if isinstance(value, (list, tuple)) else [value or ""]
    original = "\n".join(map(str, items)).strip()
    text, other_values = _OTHER_VALUE.subn(" ", _NOISE.sub("", original))
    words = list(_WORD.finditer(text))
    has_prose = other_values or _FIELD.search(text) or any(word[1] for word in words)
    shares, follows_label = [], False
    for word in words:
        is_share = (follows_label or len(word[0]) > _LONGEST_WORD) if has_prose else word[0].strip("-")
        if is_share and not word[1]:
            shares.append(word[0])
        follows_label = bool(word[1])
    # Output without a share must be refused. It does not mean that the option is not set.
    return [original] if has_prose and not shares else shares


def drop_repeated(shares: Iterable[str]) -> list[str]:
    """Return each share once. The JSON of ``operator init`` has each share in base64 and in hex."""
    distinct: dict[object, str] = {}
    for share in shares:
        distinct.setdefault(_decode(share) or share, share)
    return list(distinct.values())


def describe_invalid(shares: Iterable[str], source: str) -> Optional[str]:
    """Return a message with the positions of the invalid shares in the variable `source`, or None. It has no share."""
    invalid = {str(number): share for number, share in enumerate(shares, 1) if not _decode(share)}
    if not invalid:
        return None
    if any("\0" in share for share in invalid.values()):
        return f"{source} has a NUL character. {UTF_16_ADVICE}"
    return (
        f"In {source}, the key share at position {', '.join(invalid)} is neither base64 (44 characters) nor hex (64 "
        "or 66 characters). Copy the whole share again. If it is encrypted with PGP, decrypt it first."
    )


def check_key_shares(shares: Iterable[str], source: str = "key_shares") -> None:
    """Raise VaultConfigError if a share is invalid. Call it only if shares are needed: they may be placeholders."""
    if problem := describe_invalid(shares, source):
        raise VaultConfigError(f"Cannot use the key shares. {problem} No key share was sent.")


def parse_key_shares(value: object, source: str = "key_shares") -> list[str]:
    """Return the distinct shares in the value of the variable `source`. Raises VaultConfigError for an invalid one."""
    shares = find_key_shares(value)
    check_key_shares(shares, source)
    return drop_repeated(shares)


def iter_choices(shares: Sequence[str], threshold: int) -> Iterator[Sequence[str]]:
    """Yield each way to take `threshold` of the shares. Neighbors come first, because people list them key by key."""
    neighbors = [tuple(shares[start : start + threshold]) for start in range(len(shares) - threshold + 1)]
    yield from neighbors
    yield from (one for one in islice(combinations(shares, threshold), _MAX_COMBINATIONS) if one not in neighbors)


def collect_shares(
    ask: Callable[[str], Optional[str]],
    purpose: str,
    threshold: Optional[int] = None,
    are_right: Callable[[Sequence[str]], Optional[bool]] = lambda _shares: None,
    given: Sequence[str] = (),
) -> list[str]:
    """Ask the key holders in turn, until they have entered `threshold` right shares, or an empty answer.

    Every job asks for shares with this function. After a mistake, the other holders need not type again.

    Args:
        ask: returns a hidden answer, or None if no operator can answer.
        purpose: a sentence that says which shares are needed, and what for.
        are_right: tests `threshold` shares. It returns None if it cannot.
        given: the shares that the run already has. They take the place of the first answer.

    Returns:
        The distinct shares. After an empty answer, they can be too few, or wrong.
    """
    shares: list[str] = []
    rejected: set[Sequence[str]] = set()
    remark, first_answer = purpose, " ".join(given)
    while answer := first_answer or (ask(_format_question(remark, len(shares), threshold)) or "").strip():
        found, first_answer = find_key_shares(answer), ""
        if remark := describe_invalid(found, "that answer") or "":
            continue
        known, shares = len(shares), drop_repeated([*shares, *found])
        if len(shares) == known:
            remark = "That share was already entered."
        if not threshold or len(shares) < threshold:
            continue
        # Only the combination shows a wrong share, so a further share takes the place of each earlier one in turn.
        for choice in islice(combinations(reversed(shares), threshold), _MAX_COMBINATIONS):
            if choice in rejected:
                continue
            is_right = are_right(choice[::-1])
            if is_right is not False:
                return list(choice[::-1]) if is_right else shares
            rejected.add(choice)
        remark = "These shares do not fit: at least one is wrong. The right ones need not be entered again."
    return shares


def use_with_corrections(
    use: Callable[[Sequence[str]], _Result],
    ask: Callable[[str], Optional[str]],
    threshold: Optional[int],
    *,
    purpose: str = "",
    given: Sequence[str] = (),
    test: Callable[[Sequence[str]], Optional[bool]] = lambda _shares: None,
) -> _Result:
    """Return the result of `use` for the first shares that its server accepts. After a refusal, ask again.

    Args:
        test: returns False for shares that are wrong, which then reach no server. For the others, see `collect_shares`.

    Raises:
        CustodesError: `use` has failed for another reason, or the operator has given up.
    """
    results: list[_Result] = []
    refusals: dict[frozenset[str], CustodesError] = {}

    def are_right(shares: Sequence[str]) -> bool:
        if frozenset(shares) in refusals or test(shares) is False:
            return False
        try:
            results.append(use(shares))
        except CustodesError as error:
            if not is_refusal(error):
                raise
            refusals[frozenset(shares)] = error
        return bool(results)

    entered = given if given and are_right(given) else collect_shares(ask, purpose, threshold, are_right, given)
    if results:
        return results[0]
    if refusals:
        raise next(iter(refusals.values()))
    return use(entered)


def is_refusal(error: BaseException | None) -> bool:
    """Return whether the error, or one of its causes, is that a server has refused the key shares."""
    return isinstance(error, CustodesError) and (error.cause is Code.KEY_SHARE_REFUSED or is_refusal(error.__cause__))


def _format_question(remark: str, entered: int, threshold: Optional[int]) -> str:
    if not threshold:
        share = f"key share {entered + 1}"
    elif entered < threshold:
        share = f"key share {entered + 1} of {threshold}"
    else:
        share = "the corrected key share, or another one"
    return f"{remark}\nEnter {share}. You can paste several. An empty answer ends".lstrip()


@contextmanager
def marking_refused_shares() -> Iterator[None]:
    """Add SHARES_REFUSED to the fields of an error that such a refusal has caused."""
    try:
        yield
    except CustodesError as error:
        if is_refusal(error):
            error.fields = {**error.fields, SHARES_REFUSED: True}
        raise


def _decode(share: str) -> Optional[bytes]:
    try:
        data = bytes.fromhex(share) if len(share) >= 64 else base64.b64decode(share, validate=True)
    except ValueError:
        return None
    return data if len(data) in _SHARE_BYTES else None
