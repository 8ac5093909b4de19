# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the live cluster with exactly one state."""

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.objects import single_secrets


def run_comparison(job, request, selection, *, allow_other_cluster):
    compared = single_secrets.compare_state(job, request, selection, allow_other_cluster=allow_other_cluster)
    return single_secrets.publish(job, compared)
