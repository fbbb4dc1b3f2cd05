#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The backups and prunes of released versions leave a tier in their place alone, and a store keeps
its owner when the service is upgraded or rolled back.
"""
import os
import pathlib
import subprocess
import sys

from backup_lib import PLACE, manifests, objects as copies
from device_lib import kbroker, topic
from s3_lib import environment
from tap import equal
from versions import TOP, VERSIONS, built

sys.path.append(str(TOP / "tests/system/tier"))
from tier_client import cat  # noqa: E402
from tier_lib import Service, both_tiers, fill, lines, objects, offload, run, tiered  # noqa: E402

# Earlier versions have no backups, and no tiers.
FIRST, FIRST_TIERED = 3, 6


def released(version, *argv):
    done = subprocess.run((f"{built(version)}/tools/kbroker", *argv), capture_output=True,
                          text=True, check=False)
    if done.returncode:
        raise RuntimeError(f"version {version}, {' '.join(argv)}: {done.stderr}")


def stored():
    return {path: pathlib.Path(path).read_bytes() for path in objects()}


def dumped():
    return kbroker("log", "dump", PLACE, "--topic", "t", "--format", r"%s\n").encode()


def released_service(version):
    return Service(env=environment(PLACE, PATH=f"{built(version)}/tools"))


def prunes(current):
    """A released service writes the tier, so that the commands of its version can verify it."""
    current.stop()
    service = released_service(str(FIRST_TIERED))
    both_tiers("t", 200, 50)
    service.stop()
    current.start()
    topic("plain")
    before = stored()
    for version in (each for each in VERSIONS if int(each) >= FIRST):
        fill("plain", 10)
        kbroker("backup", PLACE)
        released(version, "backup", "verify", PLACE)
        released(version, "backup", "prune", PLACE, "--keep", "1")
        equal(f"the prune of version {version} leaves a backup whole that refers to the tier",
              dumped(), lines(0, 250))
        released(version, "backup", PLACE)
        released(version, "backup", "prune", PLACE, "--keep", "1")
        equal("its own backup has the records of both tiers", dumped(), lines(0, 250))
        for path in manifests():
            released(version, "backup", "prune", PLACE, "--backup", pathlib.Path(path).stem)
        equal("it removes all backups and their objects", (manifests(), copies()), ([], []))
        equal("but nothing of the tier", stored(), before)


def services(current):
    for version in (each for each in VERSIONS if int(each) >= FIRST_TIERED):
        name = f"by-{version}"
        path = tiered(name)
        current.stop()
        service = released_service(version)
        offload(name, 10)
        equal(f"the service of version {version} uploads as the store's owner",
              os.readlink(f"/proc/{service.process.pid}/exe"),
              os.path.realpath(f"{built(version)}/tools/kbroker"))
        service.stop()
        current.start()
        offload(name, 10)
        equal("and the current one continues after it", cat(path), lines(0, 20))


def main(service):
    prunes(service)
    services(service)


run(main)
