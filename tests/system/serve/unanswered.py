# SPDX-License-Identifier: GPL-2.0-only
"""A node that cannot serve a new connection refuses or resets it, and never just closes it.

franz-go takes the end of the stream before a first response for a wrong TLS or SASL setting, and
fails its records.
"""
import collections
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

from listener_client import array
from serve_clients import METADATA, connect
from serve_lib import PATIENCE, Broker, run
from tap import equal, say
from waits import wait_for

API_VERSIONS = 18
OPTIONS = ("--no-web", "--disk-size", "256M")
# The host holds a silent client back for a second, and a busy machine can delay this test longer.
PROMPT = 0.9


def outcome(action):
    try:
        action()
    except EOFError:
        return "closed"
    except ConnectionRefusedError:
        return "refused"
    except ConnectionError:
        return "reset"
    return "answered"


def ask(client, key=API_VERSIONS):
    client.send(key, *((0, b"") if key == API_VERSIONS else (1, array([]))))
    client.receive()
    return client


def knock():
    """Returns the outcome for a client whose request is a moment behind its connection."""
    def action():
        began = time.monotonic()
        with contextlib.closing(connect()) as client:
            time.sleep(0.01)
            client.send(API_VERSIONS, 0, b"")
            delays.append(time.monotonic() - began)
            client.receive()

    delays = []
    result = outcome(action)
    return "late" if any(delay > PROMPT for delay in delays) else result


def whole_life(way, env):
    def keep_knocking():
        while not done:
            seen.append(knock())
            time.sleep(0.002)

    def sees(wanted):
        first = len(seen)
        wait_for(lambda: wanted in seen[first:], PATIENCE)

    seen, done = [], False
    with ThreadPoolExecutor(1) as pool:
        knocking = pool.submit(keep_knocking)
        try:
            sees("refused")
            with Broker(*OPTIONS, env=env) as broker:
                sees("answered")
                broker.sh("kbroker broker restart")
                sees("answered")
            sees("refused")
        finally:
            done = True
        knocking.result()
    say("closed" not in seen, f"{way}: a start, a restart and a stop close no new connection",
        collections.Counter(seen))


def stopped_broker(way, env):
    with Broker(*OPTIONS, env=env) as broker:
        new, old = ask(connect()), ask(ask(connect()), METADATA)
        broker.sh("kbroker broker stop")
        equal(f"{way}: a stop resets a client that has only asked for versions",
              outcome(new.receive), "reset")
        equal(f"{way}: it closes the connection of an older one", outcome(old.receive), "closed")
        equal(f"{way}: a port without a listener resets its clients",
              {knock() for _ in range(20)} - {"late"}, {"reset"})


def both_ways():
    for way, env in (("kernel", {}), ("libslirp", {"KBROKER_SERVE_SLIRP": "1"})):
        whole_life(way, env)
        stopped_broker(way, env)


run(both_ways)
