# Copyright: (c) 2026, the custodes.security_dr authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Compare the combination of a simulated snapshot and an escrow snapshot with `gzip -dc FILE | gzip -1`.

    python -m benchmarks.escrow [MEBIBYTES]

Any change of a snapshot has to unpack it and pack it again. The combination also verifies its input and its result.
"""

import heapq
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path

from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.archive import verify_file
from benchmarks._measure import Row, main, ratio, run
from lab import archives, sealed

RUNS = 3
COMBINE = """
import sys
from pathlib import Path
from ansible_collections.custodes.security_dr.plugins.module_utils.vault.snapshot.combination import Keys, combine
source, escrow, dest = map(Path, sys.argv[2:])
combine(source, sys.argv[1], Keys.read_file(escrow), dest)
"""
PIPELINE = 'set -o pipefail; gzip -dc "$1" | gzip -1 > "$2"'


@dataclass
class WithKeys:
    """Entries that can be iterated repeatedly."""

    keys: list
    data: archives.Entries

    def __iter__(self):
        return heapq.merge(self.keys, (entry for entry in self.data if entry[0] != "core/keyring"))


def measure():
    mebibytes = int(sys.argv[1]) if sys.argv[1:] else 512
    with tempfile.TemporaryDirectory(prefix="custodes-escrow-benchmark-") as directory:
        source, escrow, dest = (str(Path(directory, name)) for name in ("source", "escrow", "dest"))
        entries = WithKeys(sealed.list_kms_entries(), archives.Entries(mebibytes * 2**20, 900, 1150))
        archives.write_archive(source, entries, level=1)
        archives.write_archive(escrow, sealed.list_escrow_entries())
        ours = [sys.executable, "-c", COMBINE, verify_file(source).sha256, source, escrow, dest]
        pairs = [(run(ours), run(["bash", "-c", PIPELINE, "bash", source, dest])) for _number in range(RUNS)]
    yield ratio(f"combination of {mebibytes} MiB with an escrow snapshot vs gzip -dc and gzip -1", pairs, 1.0)
    yield Row("the same, peak memory", max(pair[0].peak_mib for pair in pairs), "MiB", 60)


if __name__ == "__main__":
    sys.exit(main(measure))
