# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Take the address, the token and the CA of a shell from one family of variables: BAO_ or VAULT_.

A shell can be set up for both products. The command `bao` takes each variable from BAO_ and else from VAULT_, and so
sends the token of one server to the other.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Optional

from ..base.errors import VaultConfigError
from ..net.addresses import normalize_address
from .products import OPENBAO, VAULT

_PREFIXES = {OPENBAO: "BAO_", VAULT: "VAULT_"}
"""In the order of their precedence."""
_OF_ONE_SERVER = (
    *("ADDR", "AGENT_ADDR", "NAMESPACE", "TOKEN", "TOKEN_PATH", "CONFIG_PATH"),
    *("CACERT", "CACERT_BYTES", "CAPATH", "TLS_SERVER_NAME", "CLIENT_CERT", "CLIENT_KEY"),
)

Environment = Mapping[str, str]


def select_family(environ: Environment) -> Environment:
    """Return the variables without those of the other family. An address decides, and else a token."""
    products = _list_in_use(environ)
    with_address = [product for product in products if _get_address(environ, product)]
    return _keep(environ, (with_address or products)[0]) if products else environ


def select_family_of(environ: Environment, url: str, read_product: Callable[[], Optional[str]]) -> Environment:
    """Return `select_family` for a server that an option or an inventory may have named. Raises VaultError.

    Args:
        read_product: asks the server without a token. It is called only if both families are in use.
    """
    products = _list_in_use(environ)
    if len(products) < len(_PREFIXES):
        return select_family(environ)
    named = [product for product in products if _get_address(environ, product) == _simplify(url)]
    product = named[0] if named else read_product()
    if product is None:
        raise VaultConfigError(
            f"Cannot choose a token for {url}: BAO_ and VAULT_ variables are set, and the server does not report its "
            "product. No token was sent. Unset the variables of the other product."
        )
    return _keep(environ, product)


def find_addressed_family(environ: Environment) -> str:
    """Return the only product whose variables have an address, or "". A token of the other one is not used."""
    products = [product for product in _PREFIXES if _get_address(environ, product)]
    return products[0] if len(products) == 1 else ""


def describe_other_family(environ: Environment) -> str:
    """Return a sentence, after a blank, that names the variables which `select_family` leaves out, or ""."""
    selected = select_family(environ)
    unused = [name for name, value in environ.items() if value and name not in selected]
    if not unused:
        return ""
    return f" Not used, because BAO_ and VAULT_ variables are never mixed: {', '.join(sorted(unused))}."


def _list_in_use(environ: Environment) -> list[str]:
    """Two families with the same address describe one server, so neither is left out."""
    addresses = {_get_address(environ, product) for product in _PREFIXES}
    if len(addresses) == 1 and "" not in addresses:
        return []
    return [
        product
        for product, prefix in _PREFIXES.items()
        if _get_address(environ, product) or environ.get(f"{prefix}TOKEN")
    ]


def _get_address(environ: Environment, product: str) -> str:
    prefix = _PREFIXES[product]
    return _simplify(environ.get(f"{prefix}ADDR") or environ.get(f"{prefix}AGENT_ADDR") or "")


def _simplify(url: str) -> str:
    return normalize_address(url).rstrip("/").lower()


def _keep(environ: Environment, product: str) -> Environment:
    others = {prefix + suffix for one, prefix in _PREFIXES.items() if one != product for suffix in _OF_ONE_SERVER}
    return {name: value for name, value in environ.items() if name not in others}
