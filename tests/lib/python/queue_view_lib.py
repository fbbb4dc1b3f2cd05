# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of what "kbroker group" shows of queues."""
import json

from device_lib import kbroker
from tap import say
from waits import comes_true


def described(group, command=kbroker):
    return json.loads(command("group", "describe", group, "--json"))[0]


def shows(name, group, command=kbroker, **wanted):
    """Check that the group's sums come to have these values, and return the group."""
    last = {}

    def sums():
        return {key: last["queue"][key] for key in wanted}
    good = comes_true(lambda: last.update(described(group, command)) or sums() == wanted)
    say(good, name, f"wanted {wanted}", f"got    {sums()}")
    return last


def refused(name, why, function, *args):
    try:
        function(*args)
    except RuntimeError as error:
        say(why in str(error), name, str(error))
    else:
        say(False, name, "it has succeeded")


def jobs_of(group, *options, command=kbroker):
    """All jobs that "group jobs" lists"""
    return json.loads(command("group", "jobs", group, "--json", "--limit", "0", *options))
