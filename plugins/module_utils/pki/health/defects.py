# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Name the reasons, besides an expiry, why a PKI mount cannot issue a certificate that a client accepts."""

from __future__ import annotations

from enum import Enum, auto
from typing import NamedTuple


class Defect(Enum):
    """One reason. The assessment has a message for each."""

    # Vault refuses the request.
    NO_ISSUERS = auto()
    NO_DEFAULT = auto()
    UNKNOWN_ISSUER = auto()
    NO_KEY = auto()
    NO_USAGE = auto()
    REVOKED = auto()
    INVALID_URLS = auto()
    # A client rejects the issuer's chain.
    REVOKED_IN_CHAIN = auto()
    INCOMPLETE_CHAIN = auto()
    WRONG_CHAIN = auto()
    NOT_YET_VALID = auto()
    PATH_LENGTH = auto()
    ISSUER_NAME = auto()
    # Only one role fails.
    ROLE_ENDED = auto()
    ROLE_NAMES = auto()
    ROLE_PURPOSE = auto()
    # A client that checks CRLs fails.
    NO_CRL = auto()
    NO_CRL_SIGNING = auto()


ROLE_DEFECTS = (Defect.ROLE_ENDED, Defect.ROLE_NAMES, Defect.ROLE_PURPOSE)
"""The defects that leave the issuer's other roles working."""


class Problem(NamedTuple):
    """A defect, and the common name of the CA certificate that causes it, if there is one."""

    defect: Defect
    ca: str = ""
