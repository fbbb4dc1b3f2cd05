#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""TLS listeners and clocks that are wrong: both ends say what the matter is with a certificate that is not valid yet,
and it is used once its time has come."""
import os
import re
import subprocess
import time

from clock_lib import DAY, later
from device_lib import DIR, batch, kbroker, run, topic
from tap import equal, say
from tls_lib import HOST, Client, Daemon, certificate, clean_up, context, listen, log_text, logged, make_certificates, path
from waits import comes_true

PORT, MUTUAL = 9093, 9096
TOO_EARLY = r"the certificate in \S+ is not valid before (\S+ \S+) UTC: check this machine's clock"


def refusal(port, name=None):
    """Why the client is not served, or "" """
    try:
        client = Client(port, context(name))
        client.produce("t", 0, batch())
        client.close()
        return ""
    except (OSError, EOFError) as error:
        return repr(error)


def subject():
    client = Client(PORT)
    name = client.socket.getpeercert()["subject"][0][0][1]
    client.close()
    return name


def new_listener(issued):
    try:
        listen(PORT + 1, name="early")
        said = "it listens"
    except RuntimeError as error:
        said = str(error)
    found = re.search(TOO_EARLY, said)
    say(found and found[1] in issued, "'listener add' refuses a certificate that is not valid yet, and says from when it is", said)
    say(f":{PORT + 1}" not in kbroker("listener", "list"), "no listener is left")


def clients():
    listen(MUTUAL, "--client-ca", path("ca.pem"))
    said = refusal(MUTUAL, "alice")
    say("certificate expired" in said, "a client whose certificate is not valid yet gets an alert about its dates", said)
    say(logged("its certificate is not valid yet: compare the clocks of both machines"), "the daemon says why", log_text())
    with later(3):
        equal("it is served when its time has come", refusal(MUTUAL, "alice"), "")
    for days, version, text, alert in ((-2, "-tls1_3", "certificate is not yet valid", "Certificate is bad"),
                                       (40, "-tls1_3", "certificate has expired", "Certificate is expired"),
                                       (40, "-tls1_2", "certificate has expired", "Certificate is expired")):
        before = len(log_text())
        done = subprocess.run(("openssl", "s_client", "-connect", f"{HOST}:{PORT}", "-CAfile", path("ca.pem"), "-verify_return_error",
                               version, "-attime", str(int(time.time()) + days * DAY)), stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=120, check=False)
        say(done.returncode and text in done.stderr, f"a client whose clock is {days} days off says: {text}", done.stderr)
        say(comes_true(lambda at=before, alert=alert: f"it refused the handshake: {alert}" in log_text()[at:]),
            f"{version}: the daemon logs the client's alert", log_text())


def renewal(daemon):
    """The clock of the authority is ahead of the broker's."""
    for kind in ("key", "pem"):
        os.rename(path(f"early.{kind}"), path(f"server.{kind}"))
    daemon.renew()
    say(logged(f"{PORT}: keeping the current certificate: {TOO_EARLY}"), "a renewed certificate is not used too early", log_text())
    equal("clients get the present one", subject(), "server")
    said = log_text().count(f"{PORT}: keeping")
    # nothing shows that the daemon has looked again, which it does every ten seconds
    time.sleep(11)
    equal("the daemon says that once", log_text().count(f"{PORT}: keeping"), said)
    with later(3):
        say(comes_true(lambda: subject() == "early"), "it is used when its time has come", log_text())


def start():
    """A machine starts before its clock is set."""
    kbroker("broker", "stop")
    with open(path("server.properties"), "w", encoding="ascii") as out:
        out.write(f"log.dirs={DIR}\nlisteners=SSL://{HOST}:{PORT}\nssl.keystore.certificate.chain={path('server.pem')}\n"
                  f"ssl.keystore.key={path('server.key')}\n")
    said = kbroker("broker", "start", "--config", path("server.properties"))
    say(re.search(f"does not listen on {HOST}:{PORT}: {TOO_EARLY}", said), "a broker whose clock is behind starts with a warning", said)
    said = kbroker("listener", "list")
    say(re.search(TOO_EARLY, said), "the list of listeners has the reason", said)
    with later(3):
        say(comes_true(lambda: not refusal(PORT)), "the listener opens when the clock is right")


def main():
    try:
        topic("t")
        make_certificates()
        with later(2):
            issued = [time.strftime("%Y-%m-%d %H:%M", time.gmtime())]
            certificate("early", "server")
            issued.append(time.strftime("%Y-%m-%d %H:%M", time.gmtime()))
            certificate("alice", "client")
        daemon = Daemon()
        listen(PORT)
        new_listener(issued)
        clients()
        renewal(daemon)
        start()
    finally:
        clean_up()


run(main)
