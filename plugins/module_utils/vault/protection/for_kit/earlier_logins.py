# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Remember the logins that a kit has had. A cluster that is restored from an earlier snapshot knows no others."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

from ....report.model import Fix, Note, OpenPoint, Remark
from ....vault_api.own_objects import RECOVERY
from ..access import Login

GENERATIONS = "vault_protect_earlier_logins"
"""The kit's variable with the fields of each `Generation`, oldest first."""


class Generation(NamedTuple):
    """The logins of one period.

    Attributes:
        logins: by role.
        has_aged: they were replaced only because of their age.
        is_exposed: a kit with them is lost.
    """

    logins: dict[str, Login]
    has_aged: bool = False
    is_exposed: bool = False

    def describe_return(self) -> Remark:
        """Return the remark for a restored cluster in which these logins are valid again."""
        fix = Fix("Run protect_vault, which replaces them.")
        if self.is_exposed:
            return OpenPoint("The restored data is from before a change of the keys, so the old kit can log in.", fix)
        return Note("The agents use earlier logins of the kit, because the restored data knows no others.", fix)


def list_generations(kit: Mapping[str, Any]) -> list[Generation]:
    """Return the earlier logins in the variables of a kit."""
    return [Generation(**fields) for fields in kit.get(GENERATIONS, ())]


def find_generation(kit: Mapping[str, Any], accepted: Mapping[str, Any]) -> Generation | None:
    """Return the generation with the recovery login that a cluster has accepted, or None if that is none of them."""
    return next((one for one in list_generations(kit) if one.logins[RECOVERY] == accepted), None)
