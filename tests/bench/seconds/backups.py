# SPDX-License-Identifier: GPL-2.0-only
"""The backup and the restore of one partition, against plain copies of the same files."""
import functools
import re

from bench_lib import BUILD
from rows import Row, Stage
from timed.results import Figures
from timed.rounds import Contender

COPY = f"{BUILD}/tools/tests/kbroker-copy"
# For --seconds 1 or more
MIB = 500
WAYS = {"kbroker": "kbroker", "sha256": "floor", "crc32c": "floor with CRC-32C"}


def copiers(verb: str, stage: Stage) -> list[Contender]:
    def run(way: str, _: float) -> Figures:
        # The output also has the warning that the backup is on the broker's own disk.
        found = dict(re.findall(r"^(\S+) (\d+)$", machine.run(f"time_{verb} {COPY} {way}"), re.M))
        return {"bytes_per_second": size * 1e6 / int(found[verb]),
                "mib": int(found[f"{verb}-kib"]) / 1024}

    # A backup would include the topics and the groups that other rows have left.
    stage.start_kbroker()
    machine = stage.kbroker.machine
    size = int(machine.run(f"fill_saved {max(round(MIB * min(stage.seconds, 1)), 1)}").split()[-1])
    return [Contender(name, functools.partial(run, way), stage.kbroker, unit="")
            for way, name in WAYS.items()]


BACKUP_ROWS = [Row(verb, f"the {verb} of one partition", functools.partial(copiers, verb),
                   nodes=0, seconds=1, rounds=3, warms_up=False)
               for verb in ("backup", "restore")]
