#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Without --discard, "tier own" gives up no record. It accepts a disk that lacks none."""
from device_lib import DIR, kbroker
from tap import equal
from tier_disks import roll_back, run, snapshot, stopped
from tier_histories import move, own_is_refused, own_succeeds
from tier_lib import alter, in_state, keep_local, offload, offloaded, saved, tiered


def rolled_back(first):
    """Only the store has the offsets 100 to 199 of @first. Return the broker's own history."""
    first.offload(100)
    snapshot()
    second = first.fork("second")
    first.offload(100)
    roll_back()
    in_state(first.name, "not-owner")
    return second


def written_past(first, service):
    second = rolled_back(first)
    own_is_refused("a broker that was rolled back does not become the owner", first.name)
    for count, where in (50, "below"), (50, "at"), (20, "beyond"):
        second.write(count)
        own_is_refused(f"nor does it when its log ends {where} the store's end", first.name)
    service.stop()
    own_is_refused("nor while its service is stopped", first.name)
    service.start()
    second.is_read("its readers get its own records")
    own_succeeds("--discard gives the others up", "--discard")
    offloaded(first.name, second.end)
    second.is_read("the store then has the broker's records")
    equal("and is whole", second.verified(), (0, []))
    with stopped():
        move(DIR)
    own_succeeds("the discarded records do not stand in the way of a later move")


def discarded_more(first, _):
    """The discarded objects reach beyond the log's end."""
    second = rolled_back(first)
    own_succeeds("--discard works before any producer has written", "--discard")
    second.offload(30)
    with stopped():
        move(DIR)
    own_succeeds("a move is accepted although discarded objects end behind the log")
    second.offload(100)
    second.is_read("no discarded record comes back")


def attached_again(first, _):
    rolled_back(first).write(120)
    own_is_refused("the refusal leaves the records in the store", first.name)
    kbroker("topic", "delete", "--now", first.name)
    kbroker("tier", "attach", first.name)
    own_succeeds("after an attach, nothing has to be discarded")
    first.offload(10)
    first.is_read("and the records from before the rollback are back")


def moved(log, service):
    def is_accepted(what):
        with stopped():
            move(DIR)
        in_state(log.name, "not-owner")
        own_succeeds(f"a moved disk is accepted {what}")
        in_state(log.name, "ok")
        service.stop()
        with stopped():
            move(DIR)
        own_succeeds("also while the service is stopped")
        service.start()
        in_state(log.name, "ok")

    tiered("other")
    offload("other", 10)
    is_accepted("with an empty log")
    log.offload(100)
    is_accepted("with all records only in the store")
    keep_local(log.name)
    log.write(10)
    is_accepted("with further records only on the disk")
    log.write(90)
    saved(log.name, 170)
    is_accepted("with the store's newest records on the disk too")
    alter(log.name, "local.retention.ms=1")
    log.offload(10)
    log.is_read("no record is lost")


def uploaded_later(log, service):
    log.offload(100)
    service.stop()
    log.write(100)
    snapshot()
    service.start()
    offloaded(log.name, 200)
    roll_back()
    in_state(log.name, "not-owner")
    own_succeeds("a snapshot is accepted if it has the records that were uploaded after it")
    log.offload(10)
    log.is_read("and it continues them")


run(written_past, discarded_more, attached_again, moved, uploaded_later)
