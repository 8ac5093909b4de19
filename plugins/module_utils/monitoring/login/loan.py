# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A second login, which the hosts of a drill's fault get instead of the generated one. It ends with the fault.

The servers read their users for each request, so no restart is needed.
"""

from __future__ import annotations

import shlex
from typing import Any

from ...base.door.marks import Seconds, Secret, on_host
from ...base.door.tasks import HostTask
from ...base.errors import AlertingError
from ...base.host import receipts
from ...base.host.systemd import Systemd
from . import files

_UNIT = "custodes-drill-login.service"


@on_host
def lend(task: HostTask, password: Secret[str], duration: Seconds) -> dict[str, Any]:
    """Let this host's servers accept the login. systemd revokes it after `duration`, even without the controller."""
    revoke(task)
    options = ["--quiet", "--collect", f"--unit={_UNIT}", "--description=Login for the hosts of a drill"]
    options.append(f"--property=ExecStopPost={shlex.join(files.build_revocation())}")
    result = task.run_program(["systemd-run", *options, "sleep", f"{duration:.0f}"])
    if result.status:
        raise AlertingError(f"Cannot start {_UNIT}, which limits the time of the drill's login: {result.output}")
    receipts.record(f"/run/systemd/transient/{_UNIT}")
    files.add_drill_user(password)
    return {"changed": True}


@on_host
def revoke(task: HostTask) -> dict[str, Any]:
    """End the login now."""
    Systemd(task.run_program).attempt("stop", _UNIT)
    return {"changed": True}
