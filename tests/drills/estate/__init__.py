# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab of test_estate.py: five hosts that were set up by hand, and then got the README's playbooks.

Begin with `build.py`. Both log stores and S3 are **simulated**.
"""
