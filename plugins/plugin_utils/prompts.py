# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ask the user a question from an action."""

from __future__ import annotations

from ansible.errors import AnsiblePromptInterrupt, AnsiblePromptNoninteractive
from ansible.utils.display import Display
from ansible_collections.custodes.security_dr.plugins.action.secret_prompt import FinalLineBreak
from ansible_collections.custodes.security_dr.plugins.module_utils.base.errors import ProtectionError
from ansible_collections.custodes.security_dr.plugins.module_utils.base.text_files import decode_text


def ask(question: str, is_secret: bool) -> str | None:
    """Return the answer, or None without a terminal. Raises ProtectionError."""
    prompt = f"{question}{' (input is hidden)' if is_secret else ''}:"
    try:
        return decode_text(Display().prompt_until(prompt, private=is_secret, complete_input=FinalLineBreak()))
    except AnsiblePromptNoninteractive:
        return None
    except AnsiblePromptInterrupt:
        raise ProtectionError("The prompt was interrupted.") from None
