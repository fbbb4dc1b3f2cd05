# SPDX-License-Identifier: GPL-2.0-only
"""An operator's own authority. Unlike those of tls_lib, its certificates can end within seconds."""
import os
import pathlib
import threading
import time

from clock_lib import DAY
from tls_lib import make_key, openssl, path

AUTHORITY = path("ca.pem")
YEAR = 365 * DAY
CONFIG = """[req]
distinguished_name = names
[names]
commonName = supplied
[issuer]
database = index
new_certs_dir = .
rand_serial = yes
default_md = sha256
policy = names
[extensions]
"""
# Two machines may join at once.
joining = threading.Lock()


def _sign(name, seconds, extensions, *issuer):
    # A story may set the clock back.
    begin, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + each))
                  for each in (-30 * DAY, seconds))
    pathlib.Path(path("config")).write_text(CONFIG + "\n".join(extensions), encoding="ascii")
    pathlib.Path(path("index")).write_bytes(b"")
    if not os.path.exists(path(f"{name}.csr")):
        make_key(name)
        openssl("req", "-new", "-key", f"{name}.key", "-subj", f"/CN={name}", "-config", "config",
                "-out", f"{name}.csr")
    openssl("ca", "-batch", "-notext", "-config", "config", "-name", "issuer", "-keyfile", "ca.key",
            *issuer, "-extensions", "extensions", "-startdate", begin, "-enddate", end,
            "-in", f"{name}.csr", "-out", "new")
    os.rename(path("new"), path(f"{name}.pem"))


def issue(machine, seconds=YEAR):
    """The certificate has all addresses to which the machine can move."""
    if not os.path.exists(AUTHORITY):
        _sign("ca", 2 * YEAR, ("basicConstraints = critical, CA:true",
                               "keyUsage = keyCertSign, cRLSign"), "-selfsign")
    addresses = ", ".join(f"IP:10.99.0.{last}" for last in range(machine.id, 90, 10))
    _sign(machine.name, seconds, (f"subjectAltName = {addresses}",
                                  "extendedKeyUsage = serverAuth, clientAuth"), "-cert", AUTHORITY)


def certificate_options(machine):
    own = path(f"{machine.name}.pem")
    with joining:
        if not os.path.exists(own):
            issue(machine)
    return "--certificate", own, "--key", path(f"{machine.name}.key"), "--ca", AUTHORITY
