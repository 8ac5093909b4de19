# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The parts of the inventory and of its recovery kit that only Ansible can read."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ...stores.spec import StoreSpec

if TYPE_CHECKING:
    from ...catalog.kit_record import KitRecord
    from ...kit.copies import Edition


@dataclass(frozen=True, repr=False)
class Inventory:
    """The defaults describe a run outside of a kit.

    Attributes:
        kit: the directory of the kit that the run is inside of.
        earlier_kit: a directory with the saved servers or the Helm release of the time that the run recovers.
        read_kit_hosts: returns the variables of each host in a group of a kit's own inventory.
        read_former_records: gets the stores of this run, and returns the record in each former store of the kit.
        ask_takeover_keys: returns the secrets that a takeover needs, from the kit or from the operator. Its argument
            says whether living nodes have the key that writes.
    """

    hostvars: Mapping[str, Any] = field(default_factory=dict)
    kit: Path | None = None
    earlier_kit: Path | None = None
    read_kit_hosts: Callable[[Path, str], Mapping[str, Any]] = lambda _kit, _group: {}
    find_edition: Callable[[], Edition | None] = lambda: None
    read_former_records: Callable[[list[StoreSpec]], Mapping[str, KitRecord]] = lambda _stores: {}
    ask_takeover_keys: Callable[[bool], dict[str, Any]] = lambda _has_agents: {}
