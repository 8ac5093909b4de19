# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Write the reference of the playbooks' variables from their declarations."""

from ansible_collections.custodes.security_dr.plugins.module_utils.settings.synonyms import ORDERS
from ansible_collections.custodes.security_dr.plugins.plugin_utils.inputs.variables import load_registry


def _quote(names):
    return ", ".join(f"`{name}`" for name in names)


def _format_table(descriptions):
    rows = [f"| `{name}` | {description} |" for name, description in descriptions.items()]
    return "\n".join(["| variable | meaning |", "| --- | --- |", *rows])


def playbook_variables():
    """Return a section for each playbook."""
    registry = load_registry()
    parts = ["## Variables of many playbooks", _format_table(registry.shared)]
    for name, playbook in registry.playbooks.items():
        parts.append(f"## {name}")
        if playbook.variables:
            parts.append(_format_table(playbook.variables))
        if roles := [f"[`{role}`](../../roles/{role}/README.md)" for role in playbook.roles]:
            parts.append(f"Roles whose variables apply: {', '.join(roles)}.")
        if playbook.also:
            parts.append(f"It also reads {_quote(playbook.also)}.")
    parts += ["## Variables that the collection sets", f"The roles and the kit set {_quote(registry.written)}."]
    return "\n\n".join(parts) + "\n"


def synonyms():
    """Return the table of the orders."""
    rows = [f"| {order.value} | {_quote(order.playbooks)} | {_quote(order.names)} |" for order in ORDERS]
    return "\n".join(["| value | playbooks | order |", "| --- | --- | --- |", *rows]) + "\n"
