# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Generate and shrink histories. A history is a text: ``PRODUCT SEAL MODE EVENT...``."""

import itertools
import random

EVENTS = (
    *("restart", "rekey", "rotate_root", "rotate_seal", "retire_seal", "upgrade", "delete_mount", "back_up", "escrow"),
    *("prove", "slow_store", "absent_store", "stop_agent", "step_clock", "damage_snapshot", "damage_log", "foreign"),
    *("clone_snapshot", "clone_disk", "restore_by_hand", "recover", "rewind", "delete_most", "revoke_logins"),
    "move_store",
)
LENGTH = 8
SETUPS = [
    (product, *kind.split())
    for kind in ("transit log", "shamir log", "transit snapshots", "transit log", "transit log", "shamir snapshots")
    for product in ("openbao", "vault")
]
"""The histories take turns. Only ``transit log`` allows every event, so it has more turns."""
_IMPOSSIBLE = {"shamir": ("rotate_seal", "retire_seal", "escrow"), "snapshots": ("stop_agent", "damage_log")}

REGRESSIONS = {
    "delayed-backup": "openbao transit log slow_store",
    "disk-copy": "openbao transit log clone_disk",
    "disk-copy-without-log": "openbao shamir snapshots clone_disk",
    "clock-hides-lag": "openbao transit log step_clock restart absent_store",
    "backup-from-tomorrow": "openbao transit snapshots step_clock back_up",
    "root-key-in-log": "openbao transit log escrow rotate_root",
    "flagged-branch": "openbao shamir log restore_by_hand",
    "upgrade-in-log": "openbao shamir log upgrade",
    "listing-of-two-clusters": "openbao shamir log foreign restart",
    "escrow-of-two-clusters": "openbao transit snapshots escrow clone_snapshot",
    "damaged-branch": "openbao transit log restart rewind damage_snapshot",
    "abandoned-tomorrow": "openbao shamir snapshots step_clock restore_by_hand",
    "restored-copy": "openbao shamir snapshots clone_snapshot",
    "backup-after-rewind": "openbao shamir snapshots delete_mount delete_mount back_up rewind back_up",
    "revoked-logins": "vault transit log revoke_logins",
    "mass-deletion": "openbao transit log delete_most",
    "mass-deletion-without-log": "openbao shamir snapshots delete_most",
    "damage-after-deletion": "openbao transit log delete_most damage_log",
    "clone-beside-flagged": "openbao transit snapshots delete_most move_store clone_snapshot escrow",
    "second-of-a-snapshot": "openbao shamir snapshots back_up",
    "moved-store": "openbao shamir snapshots move_store",
}
"""The shortest history of each fault that was found."""


def list_events(setup):
    return [event for event in EVENTS if not any(event in _IMPOSSIBLE.get(word, ()) for word in setup)]


def parse(history):
    """Return the setup and the events. Raises ValueError."""
    words = history.split()
    setup, events = tuple(words[:3]), words[3:]
    if setup not in SETUPS or not set(events) <= set(list_events(setup)):
        raise ValueError(
            f"Cannot run {history!r}. Use one of {', '.join(REGRESSIONS)}, or 'openbao|vault transit|shamir "
            f"log|snapshots EVENT...' with these events: {' '.join(list_events(setup))}"
        )
    return setup, events


def generate(seed):
    """Yield histories until, for all events A and B, one history has A and later B. A and B may be the same."""
    chance = random.Random(seed)  # noqa: S311 - a seed must repeat its histories
    missing = set(itertools.product(EVENTS, repeat=2))
    setups = itertools.cycle(SETUPS)

    def count_new(events):
        return len(missing.intersection(itertools.combinations(events, 2)))

    while missing:
        setup = next(setups)
        possible = list_events(setup)
        best = chance.choices(possible, k=LENGTH)
        for _attempt in range(5000):
            other = list(best)
            del other[chance.randrange(LENGTH)]
            other.insert(chance.randrange(LENGTH), chance.choice(possible))
            best = max(other, best, key=count_new)
        if count_new(best):
            missing.difference_update(itertools.combinations(best, 2))
            yield " ".join([*setup, *best])


def shrink(history, still_fails, runs):
    """Return the shortest failing history that this number of runs finds by leaving out single events."""
    setup, events = parse(history)
    for position in reversed(range(len(events))[-runs:] if runs else ()):
        shorter = events[:position] + events[position + 1 :]
        if still_fails(" ".join([*setup, *shorter])):
            events = shorter
    return " ".join([*setup, *events])
