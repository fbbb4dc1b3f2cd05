# SPDX-License-Identifier: GPL-2.0-only
"""Types Documentation/operate/oauth.rst, and checks what it tells readers to expect."""
import json
import os
import re
import select
import ssl
import subprocess
import textwrap
import urllib.request
from pathlib import Path

from sasl_lib import bearer_verdict, send_bearer
from serve_clients import connect
from serve_lib import (AS_USER, HOME, PATIENCE, TOP, UID, WORK, Broker, Launcher, directory,
                       is_open, run, sh, write)
from tap import diag, equal, say
from token_lib import message, self_signed
from waits import comes_true, wait_for

HERE, FILES = Path(__file__).parent, Path(os.environ["KEYCLOAK_FILES"])
TLS, KEYCLOAK = HOME / "tls", HOME / "keycloak"
# The test gives this address to the loopback device of its own network.
NAME, ADDRESS = "sso.example.org", "192.0.2.1"
SERVER, PORT, TOKEN_SECONDS = f"https://{NAME}:8443", 9099, 20
ENV = {"PATH": f"{WORK}/bin:{KEYCLOAK}/bin:{WORK}/python/bin:{os.environ['PATH']}",
       "KC_OPTS": f"-Duser.home={HOME} -XX:TieredStopAtLevel=1",
       "KBROKER_SERVE_DATA": f"{HOME}/data"}


def blocks():
    """Returns the page's literal blocks, with the test's directory of certificates."""
    text = (TOP / "Documentation/operate/oauth.rst").read_text().replace("/etc/kbroker/tls", str(TLS))
    found = re.findall(r"::(?: properties)?\n\n((?: +.+\n)+)", text)
    return [textwrap.dedent(block) for block in found]


REGISTER, CONFIGURE, ALLOW, LISTEN, TRY, LIBRDKAFKA, JAVA, JVM, SERVE = blocks()
# Each block gets a new shell, which is given the state of the reader's shell.
PRELUDE = f"""set -eo pipefail; cd {TLS}; {CONFIGURE.splitlines()[0]}
kbroker() {{ kbroker-serve exec kbroker "$@"; }}; hostname() {{ echo localhost; }}
"""


def start(script, **more):
    return subprocess.Popen(("bash", "-c", PRELUDE + script), env=os.environ | ENV, text=True,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, **more)


def typed(script, given=""):
    process = start(script, stderr=subprocess.PIPE)
    output, errors = process.communicate(given, PATIENCE)
    if process.returncode or "warning" in errors:
        raise RuntimeError(f"{script}: status {process.returncode}\n{output}{errors}")
    return output


def ask(path, data=None, method=None, **headers):
    request = urllib.request.Request(SERVER + path, data and data.encode(), headers, method=method)
    context = ssl.create_default_context(cafile=TLS / "ca.pem")
    with urllib.request.urlopen(request, context=context, timeout=PATIENCE) as response:
        return json.loads(response.read() or "null")


def token(realm="company",
          form="grant_type=client_credentials&client_id=billing&client_secret=sesame"):
    return ask(f"/realms/{realm}/protocol/openid-connect/token", form)["access_token"]


def admin(method, path="", **body):
    bearer = token("master", "grant_type=password&client_id=admin-cli&username=a&password=a")
    return ask(f"/admin/realms/company{path}", json.dumps(body) if body else None, method,
               **{"Authorization": f"Bearer {bearer}", "Content-Type": "application/json"})


def login(bearer, port=PORT):
    client = connect(port)
    if port == PORT:
        context = ssl.create_default_context(cafile=TLS / "ca.pem")
        client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
    return bearer_verdict(send_bearer(client, message(bearer)))


def start_keycloak():
    sh("ip", "address", "add", ADDRESS, "dev", "lo")
    hosts = write("hosts", f"127.0.0.1 localhost {os.uname().nodename}\n{ADDRESS} {NAME}\n")
    sh("mount", "--bind", hosts, "/etc/hosts")
    self_signed(directory(TLS) / "ca.pem", TLS / "server.key", NAME, "localhost")
    os.link(TLS / "ca.pem", TLS / "server.pem")
    os.chown(TLS / "server.key", UID, UID)
    sh("tar", "xof", *FILES.glob("keycloak*.tar.gz"), "--strip-components=1", "-C",
       directory(KEYCLOAK))
    server = Launcher("start-dev", f"--http-host={ADDRESS}", f"--hostname={SERVER}",
                      f"--https-certificate-file={TLS}/server.pem",
                      f"--https-certificate-key-file={TLS}/server.key",
                      "--bootstrap-admin-username=a", "--bootstrap-admin-password=a",
                      program=("kc.sh",), env=ENV | {"JAVA_OPTS_APPEND": "-XX:TieredStopAtLevel=1"})
    diag(server.says(r"Keycloak \S+ on JVM")[0])
    typed(f"""curl -sSf --retry 100 --retry-delay 2 --cacert ca.pem {SERVER}/realms/master
        keytool -importcert -noprompt -file ca.pem -keystore trust -storepass secret
        kcadm.sh config truststore --trustpass secret $PWD/trust
        kcadm.sh config credentials --server {SERVER} --realm master --user a --password a""")
    return server


class Client:
    """Echo.java or echo.py, with the page's settings"""

    def __init__(self, name, settings, command):
        path = write(name, f"{settings}bootstrap.servers=localhost:{PORT}\ngroup.id=billing\n"
                     "auto.offset.reset=earliest\n")
        self.name, self.process = name, start(f"{command} {path}")
        self.records = self.logins = self.opened = 0

    def echo(self):
        self.records += 1
        print(f"{self.name}-{self.records}", file=self.process.stdin, flush=True)
        if not select.select([self.process.stdout], [], [], PATIENCE)[0]:
            raise RuntimeError(f"{self.name} does not get its record")
        self.logins, self.opened = map(int, self.process.stdout.readline().split()[1:])
        return self.logins


def outlast(clients, name):
    """Passes records until each client has authenticated twice more."""
    before = [(client, client.echo(), client.opened) for client in clients]
    wait_for(lambda: min(client.echo() - logins for client, logins, _ in before) >= 2, PATIENCE, .5)
    for client, _, opened in before:
        # The broker closes the idle connection of the bootstrap, so losses would prove nothing.
        say(client.opened == opened > 0, f"{client.name} needs no new connection {name}",
            opened, client.opened)


def sessions(first):
    admin("PUT", accessTokenLifespan=TOKEN_SECONDS)
    clients = (Client("librdkafka", LIBRDKAFKA, f"python3 {HERE}/echo.py"),
               Client("Java", JAVA, f"{JVM}java -cp '{FILES}/*' {HERE}/Echo.java"))
    for client in clients:
        client.echo()
    outlast(clients, "while its tokens expire")
    old, = admin("GET", "/components?name=rsa-generated")
    admin("POST", "/components", name="new", providerId="rsa-generated",
          providerType=old["providerType"], config={"priority": ["200"]})
    outlast(clients, "through a rotation of the keys")
    for client in clients:
        client.process.communicate("", PATIENCE)
        equal(f"{client.name} has got all of its records", client.process.returncode, 0)
        diag(f"{client.records} records, {client.logins} logins on open connections")
    equal("the old key still counts", login(first), "accepted")
    admin("DELETE", f"/components/{old['id']}")
    typed("kbroker-serve exec killall -HUP kbroker-tokend")
    say(comes_true(lambda: login(first) == "refused"), "it is dropped once the provider removes it")


def algorithms():
    for alg, verdict in (("HS512", "refused"), ("EdDSA", "refused"), ("PS256", "accepted"),
                         ("ES256", "accepted")):
        admin("PUT", accessTokenLifespan=3600, defaultSignatureAlgorithm=alg)
        equal(f"Keycloak's {alg} is {verdict}", login(token()), verdict)


def main():
    keycloak = start_keycloak()
    # The launcher opens only its own listener's port, which the page's listener then takes over.
    with Broker("-d", "data", "-p", PORT, "--outbound", "--share", TLS):
        typed(f"kbroker listener delete 0.0.0.0:{PORT}")
        typed(REGISTER + CONFIGURE + ALLOW + LISTEN)
        said = typed(TRY)
        say("accepted" in said and "User:oauth:billing\n" in said, "the five steps work", said)
        admin("PUT", accessTokenLifespan=3600)
        sessions(token())
        algorithms()
        last = token()
        served = Launcher(PRELUDE + SERVE, program=(*AS_USER, "bash", "-c"))
        served.says(":9092")
        equal("the page's kbroker-serve takes a token", login(last, 9092), "accepted")
        keycloak.process.kill()
        wait_for(lambda: not is_open(8443, ADDRESS))
        typed("kbroker broker restart")
        equal("logins go on without Keycloak, after a restart", login(last), "accepted")
        say(comes_true(lambda: "cannot get the keys" in typed("kbroker broker status 2>&1")),
            "the status shows the outage")


run(main)
