# SPDX-License-Identifier: GPL-2.0-only
"""Keys, tokens and a provider of keys for SASL OAUTHBEARER. The openssl command signs."""
import base64
import http.server
import json
import os
import ssl
import subprocess
import tempfile
import threading
import time

ISSUER, AUDIENCE = "https://issuer.invalid/realm", "kafka"
CONFIG = "sasl.oauthbearer."
CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}


def openssl(*words, given=b""):
    return subprocess.run(("openssl", *words), input=given, capture_output=True, check=True).stdout


def encode(value):
    """Returns bytes, or the JSON of any other value, in base64url."""
    data = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def present(members):
    return {name: value for name, value in members.items() if value is not None}


def claims(sub="alice", seconds=3600, **more):
    """Returns the claims of a good token. A value of None leaves a claim out."""
    now = int(time.time())
    return present({"iss": ISSUER, "aud": AUDIENCE, "sub": sub, "iat": now, "exp": now + seconds,
                    **more})


class Key:
    """A new private key. Its public part is jwk."""

    def __init__(self, kid, alg="ES256", bits=2048):
        self.kid, self.alg, self.file = kid, alg, tempfile.NamedTemporaryFile()
        path = self.file.name
        if alg in CURVES:
            curve, size = CURVES[alg]
            openssl("ecparam", "-genkey", "-name", curve, "-out", path)
            point = openssl("pkey", "-in", path, "-pubout", "-outform", "DER")[-2 * size:]
            jwk = {"kty": "EC", "crv": curve, "x": encode(point[:size]), "y": encode(point[size:])}
        else:
            openssl("genrsa", "-out", path, str(bits))
            modulus = openssl("rsa", "-in", path, "-noout", "-modulus").decode().partition("=")[2]
            jwk = {"kty": "RSA", "n": encode(bytes.fromhex(modulus)), "e": "AQAB"}
        self.jwk = present({"kid": kid, **jwk})

    def sign(self, header, payload, alg=None):
        """Returns a token with exactly these parts."""
        alg, text = alg or self.alg, f"{encode(header)}.{encode(payload)}"
        pss = ("-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest")
        signature = openssl("dgst", f"-sha{alg[2:]}", "-sign", self.file.name,
                            *(pss if alg.startswith("PS") else ()), given=text.encode())
        if self.alg in CURVES:
            # A token has the two integers of this DER sequence with a fixed size.
            der, size = signature[3 if signature[1] & 0x80 else 2:], CURVES[self.alg][1]
            numbers = der[2:2 + der[1]], der[4 + der[1]:]
            signature = b"".join(number.rjust(size, b"\0")[-size:] for number in numbers)
        return f"{text}.{encode(signature)}"

    def token(self, sub="alice", seconds=3600, header=None, **more):
        header = present({"alg": self.alg, "kid": self.kid, **(header or {})})
        return self.sign(header, claims(sub, seconds, **more), header.get("alg"))


def key_set(*keys):
    """Returns the text of a JWKS, of Key objects or their public parts."""
    return json.dumps({"keys": [getattr(key, "jwk", key) for key in keys]})


def write_keys(path, *keys):
    """Replaces a file with a JWKS, and returns its URL."""
    with open(f"{path}.new", "w", encoding="utf-8") as file:
        file.write(key_set(*keys))
    os.replace(file.name, path)
    return f"file:{path}"


def options(url, **more):
    """Returns the --config options for these keys. clock_skew_seconds=0 adds that config."""
    configs = {"jwks_endpoint_url": url, "expected_issuer": ISSUER, "expected_audience": AUDIENCE}
    return [f"--config={CONFIG}{name.replace('_', '.')}={value}"
            for name, value in present(configs | more).items()]


def message(token, authzid=""):
    """Returns a client's first message."""
    return f"n,{authzid and 'a=' + authzid},\1auth=Bearer {token}\1\1".encode()


def self_signed(certificate, key, *names):
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
            "-subj", "/CN=provider", "-keyout", key, "-out", certificate,
            "-addext", "subjectAltName=" + ",".join(f"DNS:{name}" for name in names))


class _Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        provider = self.server
        status, body = provider.status, provider.body.encode()
        provider.requests.append(self.path)
        provider.answers.wait()
        self.send_response(status)
        self.send_header("Location", "/moved")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Provider(http.server.ThreadingHTTPServer):
    """Serves its status and body with HTTPS on loopback. It stalls while answers is cleared."""

    def __init__(self, directory, *keys, name="localhost"):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.status, self.body, self.requests = 200, key_set(*keys), []
        self.url = f"https://{name}:{self.server_port}/keys"
        self.ca = f"{directory}/provider-{self.server_port}.pem"
        self_signed(self.ca, f"{self.ca}.key", name)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.ca, f"{self.ca}.key")
        self.socket = context.wrap_socket(self.socket, True, do_handshake_on_connect=False)
        self.answers = threading.Event()
        self.answers.set()
        threading.Thread(target=self.serve_forever, args=(None,), daemon=True).start()

    def handle_error(self, *_):
        """Clients hang up on certificates and bodies that they refuse."""

    def options(self, **more):
        return options(self.url, **{"jwks_endpoint_ca_file": self.ca, **more})
