#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
"""A standalone broker announces all that expires, and nothing else, also to a user without rights.
"""
import json
import pathlib
import re
import shutil
import struct
import subprocess
import time

from clock_lib import DAY, later
from device_lib import batch, kbroker, run, topic
from monitor_lib import Monitor
from tap import equal, say
from tls_lib import (HOST, Client, Daemon, authority, certificate, clean_up, context, listen,
                     logged, make_certificates, openssl, path)
from waits import comes_true, wait_for

PORT = 9093


def read(name):
    return pathlib.Path(path(f"{name}.pem")).read_text("ascii")


def write(name, text):
    pathlib.Path(path(name)).write_text(text, "ascii")


def bundle(name, *parts):
    write(f"{name}.pem", "".join(map(read, parts)))


def gets_in(name):
    try:
        client = Client(PORT, context(name))
        try:
            return client.produce("t", 0, batch())[0] == 0
        finally:
            client.close()
    except (OSError, EOFError, struct.error):
        return False


def check():
    done = subprocess.run(("kbroker", "broker", "status", "--check"), stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, check=False)
    return done.returncode, done.stdout


class Site:
    def __init__(self, daemon, monitor):
        self.daemon, self.monitor = daemon, monitor

    def findings(self):
        return "\n".join(f"{labels['kind']}: {labels['text']}"
                         for labels, _ in self.monitor.series("kbroker_certificate_finding"))

    def shows(self, name, pattern):
        """There is one finding, which matches."""
        self.daemon.renew()
        say(comes_true(lambda: re.fullmatch(f"{pattern}.*", self.findings())), name,
            self.findings())

    def is_quiet(self, name):
        self.daemon.renew()
        # The server keeps a sample for a moment.
        since = time.time() * 1000
        wait_for(lambda: 0 < json.loads(self.monitor.get("/state"))["time_ms"] - since < 600_000)
        say(comes_true(lambda: not self.findings()), name, self.findings())

    def has_loaded(self, name, days):
        self.daemon.renew()
        wait_for(lambda: any(
            name in labels["name"] and round((end - time.time()) / DAY) == days
            for labels, end in self.monitor.series("kbroker_certificate_expiry_time_seconds")))


def own_certificate(site):
    name = f"certificate 'CN=server' in {path('server.pem')}, which listener {HOST}:{PORT} uses"
    site.has_loaded("CN=server", 365)
    with later(334):
        site.is_quiet("31 days before its end, a certificate needs no attention")
    for days, kind, level, status in (336, "expiring", "warning", 0), (366, "expired", "error", 1):
        with later(days):
            site.shows(f"day {days}: the metrics name it", f"certificate_{kind}: The {name}")
            say(comes_true(lambda: f"{level}: The {name}" in site.monitor.notices()),
                "so does the page", site.monitor.notices())
            say(name in kbroker("top", "--json", "-i", "100"), "and top")
            code, said = check()
            say(code == status and name in said, f"the check too, with status {status}", said)
    write("server.pem", "no certificate\n")
    site.shows("a refused renewal is named", "renewal_refused: .* no certificate in PEM form")
    for life, age in (90, 62), (1, 0.85):
        certificate("server", "server", days=life)
        site.has_loaded("CN=server", life)
        with later(age):
            site.is_quiet(f"a certificate for {life} days may be renewed after {age}")
    with later(0.95):
        site.shows("but not much later", "certificate_expiring")


def intermediate(site):
    certificate("middle", "ca", days=200)
    certificate("server", "server", issuer="middle", days=365)
    bundle("server", "server", "middle")
    site.has_loaded("CN=middle", 200)
    say("(authority 'CN=middle' in " in kbroker("listener", "list"), "the list names an issuer")
    end = json.loads(kbroker("listener", "list", "--json"))[0]["valid_until_ms"]
    equal("that ends first, and has its date", round((end / 1000 - time.time()) / DAY), 200)
    with later(180):
        certificate("server", "server", issuer="middle", days=1)
        bundle("server", "server", "middle")
        site.has_loaded("CN=server", 1)
        site.shows("a short-lived certificate does not hide it",
                   "certificate_expiring: The authority 'CN=middle'")
    certificate("server", "server", days=900)
    site.has_loaded("CN=server", 900)


def client_authorities(site):
    certificate("alice", "client", issuer="old", days=900)
    with later(101):
        site.is_quiet("an expired authority without clients is no finding")
        say(not gets_in("alice") and logged("depends on the CA 'CN=old', which expired"),
            "the log blames it for a client's refusal")
        site.shows("which makes it a problem", "certificate_expired: The authority 'CN=old'")
    with later(90):
        for issuer in "ca", "old", "ca":
            certificate("alice", "client", issuer=issuer, days=900)
            say(gets_in("alice"), f"the client changes to the authority {issuer}")
            if issuer == "old":
                site.shows("which is announced", "certificate_expiring: The authority 'CN=old'")
            else:
                site.is_quiet("the old one no longer counts")


def revocations(site):
    write("index", "")
    write("revoke", "[ca]\ndefault_ca = it\n[it]\ndatabase = index\ndefault_md = sha256\n")
    signer = "ca", "-config", "revoke", "-cert", "ca.pem", "-keyfile", "ca.key"

    def append_list():
        openssl(*signer, "-gencrl", "-crldays", "120", "-out", "list.pem")
        bundle("clients", "clients", "list")
        site.has_loaded("revocation list", 120)

    certificate("eve", "client", days=900)
    openssl(*signer, "-revoke", "eve.pem")
    append_list()
    with later(100):
        site.shows("a revocation list is announced",
                   "certificate_expiring: The revocation list of 'CN=ca'")
    with later(121):
        site.shows("and then a problem", "certificate_expired: The revocation list of 'CN=ca'")
        equal("it admits and refuses as before", (gets_in("alice"), gets_in("eve")), (True, False))
        append_list()
        site.is_quiet("a newer list may be appended")
    bundle("clients", "ca")


def mirrors(site):
    certificate("copier", "client", days=200)
    openssl("pkcs12", "-export", "-in", "copier.pem", "-inkey", "copier.key", "-certfile", "ca.pem",
            "-passout", "pass:sesame", "-out", "copier.p12")
    key = f"ssl.key.location={path('copier.key')}\n"
    for direction, place, settings in (
            ("--to", "copier.pem", f"{key}ssl.certificate.location={path('copier.pem')}"),
            ("--from", "copier.p12",
             f"ssl.keystore.location={path('copier.p12')}\nssl.keystore.password=sesame"),
            ("--from", "settings",
             f"{key}ssl.keystore.certificate.chain={' '.join(read('copier').split())}")):
        write("client", f"security.protocol=SSL\nssl.ca.location={path('ca.pem')}\n{settings}\n")
        with subprocess.Popen(("kbroker", "mirror", direction, f"{HOST}:{PORT + 1}", "--name", "m",
                               "--client-config", path("client"), "t")) as mirror:
            try:
                site.has_loaded(place, 200)
                with later(180):
                    site.shows(f"the certificate of a mirror {direction} in {place}",
                               f"certificate_expiring: .*'CN=copier' in .*{place}, which mirror m")
            finally:
                mirror.kill()
        kbroker("mirror", "delete", "m")


def mirrors_list(site):
    openssl("ca", "-config", "revoke", "-cert", "middle.pem", "-keyfile", "middle.key", "-gencrl",
            "-crldays", "130", "-out", "list.pem")
    write("client", f"security.protocol=SSL\nssl.ca.location={path('ca.pem')}\n"
          f"ssl.crl.location={path('list.pem')}\n")
    with subprocess.Popen(("kbroker", "mirror", "--from", f"{HOST}:{PORT + 1}", "--name", "m",
                           "--client-config", path("client"), "t")) as mirror:
        try:
            site.has_loaded("list.pem", 130)
            with later(120):
                site.shows("a mirror's revocation list of an issuer that only the server has",
                           "certificate_expiring: The revocation list of 'CN=middle'.*mirror m")
        finally:
            mirror.kill()
    kbroker("mirror", "delete", "m")


def restart(site):
    site.daemon.kill()
    say(comes_true(lambda: "is closed: kbroker-tlsd is not running" in site.monitor.notices()),
        "the page names a listener without its daemon")
    equal("whose dates no longer count",
          site.monitor.series("kbroker_certificate_expiry_time_seconds"), [])
    with later(901):
        site.daemon = Daemon()
        say(logged("not open"), "a daemon that starts with an expired certificate")
        site.shows("names it", "tls_unusable: .*server.pem expired on")


def main():
    try:
        topic("t")
        make_certificates()
        authority("ca", days=3650)
        authority("old", days=100)
        certificate("server", "server", days=365)
        bundle("clients", "old", "ca")
        daemon = Daemon()
        listen(PORT, "--client-ca", path("clients.pem"))
        with Monitor() as monitor:
            site = Site(daemon, monitor)
            own_certificate(site)
            intermediate(site)
            client_authorities(site)
            revocations(site)
            if shutil.which("kbroker-mirror"):
                mirrors(site)
                mirrors_list(site)
            restart(site)
    finally:
        clean_up()


run(main)
