# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Explain why OpenSSL rejected the certificate of a server."""

from __future__ import annotations

_EXPLANATIONS = {
    ("has expired",): "the server's certificate has expired. Renew it.",
    ("not yet valid",): "the server's certificate is not valid yet. Compare the clocks of both hosts.",
    ("mismatch", "doesn't match", "not valid for"): (
        "the server's certificate is for another host name. Use a host name that the certificate lists."
    ),
    ("unable to get local issuer", "unable to get issuer", "self-signed", "self signed"): (
        "the server's certificate was not issued by a trusted CA. Set {option} to the CA that issued it."
    ),
}


def explain_certificate_error(text: str, option: str = "ca_cert") -> str | None:
    """Return the cause and the next step, or None if the error is not recognized.

    Args:
        text: Message of the TLS error.
        option: Name of the option that sets the trusted CA certificates.
    """
    for phrases, explanation in _EXPLANATIONS.items():
        if any(phrase in text for phrase in phrases):
            return explanation.format(option=option)
    return None
