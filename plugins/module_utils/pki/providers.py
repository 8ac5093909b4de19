# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Open the certificate authority specified in the module options."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from typing import Any, Protocol

from ..base.errors import CaError
from ..base.host.commands import Runner
from ..report.risks import Consent


class Module(Protocol):
    """The part of an Ansible module that an authority needs."""

    params: Mapping[str, Any]

    @property
    def run_program(self) -> Runner:
        """Runs a program on this host."""

    @property
    def consent(self) -> Consent:
        """The risks that the operator has accepted."""

    def session(self) -> AbstractContextManager[Any]:
        """Log in to Vault."""


@contextmanager
def open_authority(module: Module) -> Iterator[Any]:
    """Open the authority specified in the module options: a VaultPki, a Spire or a StepCa.

    Raises CaError and VaultError.
    """
    # The providers need different libraries, so only the module of the selected provider is imported.
    options = module.params
    if options["provider"] == "vault_pki":
        from ..vault_api.mounts.consistency import avoid_standby_reads  # noqa: PLC0415
        from .dependents import Dependents  # noqa: PLC0415
        from .vault_pki import VaultPki  # noqa: PLC0415

        with module.session() as client:
            active, mount = avoid_standby_reads(client), options["pki_mount"]
            yield VaultPki(active.request, mount, Dependents(active, mount, module.consent).require_none)
    elif options["provider"] == "spire":
        from .spire import Spire  # noqa: PLC0415
        from .spire_clients import Clients  # noqa: PLC0415

        # Only ca_issuer has these options.
        waits = {name: options.get(f"spire_{name}") for name in ("timeout", "workloads", "checked_peers")}
        clients = Clients(**{name: value for name, value in waits.items() if value is not None})
        yield Spire(module.run_program, options["spire_server"], options["spire_socket"], clients)
    elif options["provider"] != "step_ca":
        raise CaError(f"Cannot open the authority: pki/providers.py has no provider {options['provider']}.")
    elif not options["validate_certs"]:
        raise CaError(
            "Cannot use step-ca without verifying its certificate. Set the ca_cert option to the root certificate of "
            "step-ca, and set validate_certs to true."
        )
    else:
        from .step_ca import StepCa  # noqa: PLC0415

        yield StepCa(options["url"] or "", options["ca_cert"], options["timeout"])
