# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rule that lets the server of a rehearsal answer its clients."""

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.node.new_host import isolation
from ansible_collections.custodes.security_dr.plugins.module_utils.vault_api.configuration import Configuration


def test_only_the_ports_of_the_listeners_may_send():
    text = 'listener "tcp" { address = "[::]:443" cluster_address = "[::]:9" }\nlistener "tcp" {}\n'
    assert isolation._accept_answers(Configuration([("a.hcl", text)])) == "tcp sport { 9, 443, 8200, 8201 } accept"
