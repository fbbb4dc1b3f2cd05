#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""A listener's key and certificate are replaced again and again, while clients write on connections that they keep,
and others connect for each record. None of them may notice more than the new certificate."""
import os
import threading
import time

from device_lib import batch, parse_batches, run, topic
from handshake_lib import Handshake
from tap import equal, say
from tls_lib import Client, Daemon, certificate, clean_up, context, listen, log_text, make_certificates, path
from waits import comes_true

PORT = 9093
RENEWALS = 10


class Writer(threading.Thread):
    """Writes numbered records to its own partition, and never retries."""

    def __init__(self, partition, reconnects):
        super().__init__(daemon=True)
        self.partition, self.reconnects = partition, reconnects
        self.acked, self.names, self.error, self.stopped = 0, [], None, False
        self.start()

    def run(self):
        tls, client = context(), None
        try:
            while not self.stopped:
                if not client:
                    client = Client(PORT, tls)
                    self.names.append(name_in(client.socket))
                error = client.produce("t", self.partition, batch([b"%d" % self.acked]), acks=1)[0]
                if error:
                    raise ValueError(f"Kafka's error {error}")
                self.acked += 1
                if self.reconnects:
                    client.close()
                    client = None
                # a simulated clock moves only while all sleep
                time.sleep(0.01)
        except (OSError, EOFError, ValueError) as error:
            self.error = repr(error)


def name_in(tls):
    """The number that is the name of the server's certificate"""
    return int(tls.getpeercert()["subject"][0][0][1])


def go_on(writers):
    before = [writer.acked for writer in writers]
    return comes_true(lambda: all(writer.error or writer.acked > acked + 2 for writer, acked in zip(writers, before)))


def have(writers, number):
    return comes_true(lambda: all(writer.error or writer.names[-1] == number for writer in writers if writer.reconnects))


def renew(daemon, writers, number):
    """The daemon also looks between the two files, when the key does not belong to the certificate."""
    certificate("next", "server", subject=f"/CN={number}")
    refusals = log_text().count("keeping the current certificate")
    os.rename(path("next.key"), path("server.key"))
    daemon.renew()
    kept = comes_true(lambda: log_text().count("keeping the current certificate") > refusals) and go_on(writers)
    begun = Handshake(PORT, context(), number % 3, 5)
    os.rename(path("next.pem"), path("server.pem"))
    daemon.renew()
    say(kept and have(writers, number) and go_on(writers), f"renewal {number}: new connections have the new certificate",
        log_text())
    # The daemon ends it after ten seconds, which a slow machine may have taken.
    say(begun.is_served() or begun.age() > 10, f"renewal {number}: a handshake that began before it is finished")
    begun.close()


def stored(partition):
    client, total = Client(PORT), 0
    while records := client.fetch("t", partition, total, wait_ms=0)[2]:
        total += sum(count for _, count in parse_batches(records))
    client.close()
    return total


def work():
    topic("t", 6)
    make_certificates()
    certificate("server", "server", subject="/CN=0")
    daemon = Daemon()
    listen(PORT)
    writers = [Writer(partition, partition % 2) for partition in range(6)]
    say(go_on(writers), "six clients write")
    for number in range(1, RENEWALS):
        renew(daemon, writers, number)
    certificate("server", "server", subject=f"/CN={RENEWALS}")
    say(have(writers, RENEWALS) and go_on(writers), "the daemon finds a certificate without a signal, too", log_text())
    for writer in writers:
        writer.stopped = True
        writer.join()
    print(f"# {sum(writer.acked for writer in writers)} records on {sum(len(writer.names) for writer in writers)} connections")
    equal("no connection and no request has failed", [writer.error for writer in writers if writer.error], [])
    equal("those that stayed have their first connection", [writer.names for writer in writers[::2]], [[0]] * 3)
    say(all(writer.names == sorted(writer.names) and len(set(writer.names)) == RENEWALS + 1 for writer in writers[1::2]),
        "the others got each certificate, and never an older one again")
    equal("the broker has each record once", [stored(writer.partition) for writer in writers],
          [writer.acked for writer in writers])


def main():
    try:
        work()
    finally:
        clean_up()


run(main)
