# SPDX-License-Identifier: GPL-2.0-only
"""The verdicts on tokens. "run" starts this in an empty directory."""
import hmac
import json
import os
import socket
import struct
import subprocess
import textwrap
import threading
import time
from pathlib import Path

from tap import done_testing, equal, say
from token_lib import (AUDIENCE, ISSUER, Key, Provider, claims, encode, key_set, options,
                       write_keys)

HERE, NOW = os.getcwd(), int(time.time())
EC, RSA, WEAK = Key("ec"), Key("rsa", "RS256"), Key("weak", "RS256", 1024)
LONGER, STRANGER = (Key("p384", "ES384"), Key("p521", "ES512")), Key("stranger")
URL = write_keys(f"{HERE}/keys", EC, RSA, WEAK, *LONGER, 7, {"kty": "OKP", "kid": "ed"},
                 RSA.jwk | {"kid": "pss", "alg": "PS256"}, RSA.jwk | {"kid": "enc", "use": "enc"},
                 RSA.jwk | {"kid": "wrap", "key_ops": ["wrapKey"]},
                 EC.jwk | {"kid": "nested", "keys": [STRANGER.jwk]},
                 EC.jwk | {"kid": "bent", "y": EC.jwk["x"]},
                 {"kty": "oct", "kid": "oct", "k": encode(bytes(32))})
GOOD = EC.token()


def command(given, *words):
    done = subprocess.run(("kbroker", "oauth", "check", *words), capture_output=True, check=False,
                          input=given if isinstance(given, bytes) else given.encode())
    return done.returncode, done.stdout.decode(), done.stderr.decode()


def expect(verdict, name, token, words, url=URL, **configs):
    status, output, errors = command(token, *options(url, **configs))
    say(status == (verdict != "accepted") and f"verdict\t{verdict}\n" in output and
        words in output and "eyJ" not in output and not errors,
        f"{verdict}: {name}", status, output, errors)


def accepted(name, token, principal="oauth:alice", **configs):
    expect("accepted", name, token, f"principal\tUser:{principal}\n", **configs)


def refused(*case, **configs):
    expect("refused", *case, **configs)


def undecided(name, words, **configs):
    expect("undecided", name, GOOD, words, **configs)


def algorithms():
    for alg in "RS256", "RS384", "RS512", "PS256", "PS384", "PS512":
        accepted(alg, RSA.token(header={"alg": alg}))
    for key in EC, *LONGER:
        accepted(key.alg, key.token())
    for alg in "none", "None", "es256", "EdDSA", "", None, 1:
        refused(f"the algorithm {alg!r}", f"{encode({'alg': alg})}.{encode(claims())}.",
                "algorithm is not accepted")
    for kid, secret in ("oct", bytes(32)), ("rsa", RSA.jwk["n"].encode()):
        text = f"{encode({'alg': 'HS256', 'kid': kid})}.{encode(claims())}"
        mac = encode(hmac.digest(secret, text.encode(), "sha256"))
        refused(f"HMAC with the published key {kid}", f"{text}.{mac}", "algorithm is not accepted")
    accepted("the algorithm that its key names", RSA.token(header={"kid": "pss", "alg": "PS256"}))
    refused("another one", RSA.token(header={"kid": "pss"}), "does not fit")
    refused("another curve's", EC.token(header={"alg": "ES384"}), "does not fit")
    refused("another type's", EC.token(header={"kid": "rsa"}), "does not fit")
    refused("a short key", WEAK.token(), "2048 bits")
    for kid in "enc", "wrap":
        refused(f"the key {kid}", RSA.token(header={"kid": kid}), "not meant for signatures")


def signatures():
    for key in EC, RSA:
        head, body, signature = key.token().split(".")
        for name, rest in (("other claims", f"{encode(claims('root'))}.{signature}"),
                           ("no signature", f"{body}."), ("a cut one", f"{body}.{signature[:-2]}"),
                           ("zeros", f"{body}.{'A' * len(signature)}")):
            refused(f"{key.alg} with {name}", f"{head}.{rest}", "signature is wrong")
    for kid in "ec", "nested", "bent":
        forged = STRANGER.token(header={"kid": kid, "jwk": STRANGER.jwk})
        refused(f"a stranger with the id {kid}", forged, "signature is wrong")
    say("principal" not in command(forged, *options(URL))[1], "a forged token names nobody")
    refused("an unknown key", STRANGER.token(), "'stranger', and the provider has 'ec', 'rsa'")
    accepted("no kid", RSA.token(header={"kid": None}))
    refused("a stranger without one", STRANGER.token(header={"kid": None}), "not among")
    refused("a kid that is a number", EC.token(header={"kid": 1}), "not a signed JWT")
    for crit in ["b64"], [], "exp":
        refused(f"crit={crit}", EC.token(header={"crit": crit}), "requires an extension")


def forms():
    header, text = {"alg": "ES256"}, json.dumps(claims()).encode()
    for name, token in {
            "an opaque token": "2YotnFZFEjr1zCsicMWpAA", "dots": "..", "five parts": GOOD + ".a.b",
            "two parts": GOOD.rpartition(".")[0], "bad base64": "%" + GOOD[1:],
            "an array": EC.sign(header, [claims()]), "deep JSON": EC.sign(header, b"[" * 30000),
            "a claim twice": EC.sign(header, text[:-1] + b', "sub": "root"}'),
            "alg twice": EC.sign(b'{"alg": "none", "alg": "ES256"}', text),
            "bad UTF-8": EC.sign(header, text.replace(b"alice", b"\xff")),
            "NUL in the subject": EC.token("root\0x")}.items():
        refused(name, token, "not a signed JWT")
    accepted("many groups, and a huge number", EC.token(groups=["g" * 40] * 1000, id=1 << 80))
    refused("too many", EC.token(groups=["g" * 40] * 1200), "too long")


def wrong_claims():
    for claim, words, values in (
            ("iss", "no issuer", (None, "", [ISSUER])),
            ("iss", "issuer is not", (ISSUER + "/", ISSUER[:-1], ISSUER.upper())),
            ("aud", "no audience", (None, [], 1, {AUDIENCE: 1})),
            ("aud", "audience is not", ("", "kafk", "kafka2", "a,kafka", ["a", "b"])),
            ("exp", "no expiry", (None,)), ("exp", "has expired", (0, NOW - 31)),
            ("exp", "malformed time", (str(NOW + 3600), NOW * 1000, 1e300, -1, True)),
            ("nbf", "not valid yet", (NOW + 3600,)), ("nbf", "malformed time", ("0",)),
            ("sub", "no subject", (None, "", 1, ["alice"])), ("sub", "too long", ("x" * 244,)),
            ("sub", "control", ("a\nverdict=accepted", "\x1b[m", "a\x7f", "a\x85", " a", "a "))):
        for n, value in enumerate(values, 1):
            refused(f"{claim}, {words} ({n})", EC.token(**{claim: value}), words)
    for name in "ANONYMOUS", "*":
        accepted(f"{name} with the prefix", EC.token(name), f"oauth:{name}")
        refused(f"{name} without it", EC.token(name), "reserved", principal_prefix="")
    refused("an empty item is no audience", EC.token(aud=""), "audience", expected_audience="a,,b")


def dialects():
    cognito = {"aud": None, "token_use": "access", "client_id": AUDIENCE}
    accepted("Cognito's access token", EC.token(**cognito))
    for change in ({"client_id": "other"}, {"client_id": None}, {"token_use": "id"},
                   {"token_use": None}, {"aud": "other"}, {"aud": []}):
        refused(f"the same with {change}", EC.token(**cognito | change), "audience")
    bundle = write_keys(f"{HERE}/bundle", EC.jwk | {"use": "jwt-svid"},
                        RSA.jwk | {"use": "x509-svid"})
    accepted("a SPIFFE bundle", EC.token("spiffe://a/b"), "oauth:spiffe://a/b", url=bundle)
    refused("its key for certificates", RSA.token(), "not meant for signatures", url=bundle)


def right_claims():
    accepted("lists of audiences", EC.token(aud=["a", "b c"]), expected_audience=" x , b c ,y")
    accepted("a fraction, and no iat", EC.token(exp=NOW + 3600.5, iat=None, nbf=NOW))
    accepted("times within the skew", EC.token(exp=NOW - 60, nbf=NOW + 600), clock_skew_seconds=999)
    accepted("the longest name", EC.token("x" * 243), "oauth:" + "x" * 243)
    accepted("another claim and no prefix", EC.token(name="김 철수"), "김 철수",
             sub_claim_name="name", principal_prefix="")
    equal("--json", json.loads(command(EC.token(exp=NOW + 999), "--json", *options(URL))[1]),
          {"verdict": "accepted", "principal": "User:oauth:alice", "expires_ms": (NOW + 999) * 1e3})


def typed():
    for name, given in {
            "CRLF": f" {GOOD}\r\n", "a mark": GOOD.encode("utf-8-sig"), "quotes": f'"{GOOD}"\n',
            "a header": f"Authorization: Bearer {GOOD}",
            "wrapped lines": textwrap.fill(GOOD),
            "a response": json.dumps({"token_type": "Bearer", "access_token": GOOD})}.items():
        accepted(f"input with {name}", given)
    Path("token").write_text(GOOD, encoding="ascii")
    for given, words, status, message in (
            ("", ["token"], 0, ""), ("", ["missing"], 1, "cannot read missing"),
            ("", ["."], 1, "directory"), ("\n", [], 1, "no token"), ("", [GOOD], 2, "in a file"),
            ('{"error": "invalid_client"}', [], 1, "invalid_client"), ("{}", [], 1, "access_token"),
            (GOOD.encode("utf-16"), [], 1, "as UTF-8"),
            (GOOD, ["--config=a=b"], 2, "not a config")):
        got, _, errors = command(given, *options(URL), *words)
        say(got == status and message in errors and GOOD not in errors,
            f"status {status}: {message or 'a file'}", got, errors)


def settings():
    undecided("no issuer", "issuer is not set", expected_issuer=" ")
    undecided("no audience", "audience is not set", expected_audience=",")
    undecided("no URL", "url is not set", url=None)
    for url in "http://127.0.0.1/", "file:keys", "file://keys", "/keys":
        undecided(url, "must begin with https", url=url)
    undecided("a missing file", "No such file", url=URL + "x")
    undecided("an endless file", "larger than", url="file:/dev/zero")
    Path("wide 100%").write_text(key_set(EC), encoding="utf-16")
    undecided("keys in UTF-16", "as UTF-8", url=f"file://{HERE}/wide%20100%25")
    Path("marked 100%").write_text(key_set(EC), encoding="utf-8-sig")
    accepted("keys with a mark, at a URL with escapes", GOOD, url=f"file://{HERE}/marked%20100%25")


def serve_names(server):
    """Gives every name the address 127.0.0.1."""
    record = struct.pack(">HHHIH4B", 0xc00c, 1, 1, 60, 4, 127, 0, 0, 1)
    while True:
        query, peer = server.recvfrom(512)
        count = int(query.endswith(b"\0\1\0\1"))
        head = query[:2] + struct.pack(">5H", 0x8180, 1, count, 0, 0)
        server.sendto(head + query[12:] + record * count, peer)


def providers():
    server = socket.socket(type=socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    threading.Thread(target=serve_names, args=(server,), daemon=True).start()
    provider, other = Provider(HERE, EC, name="sso.test"), Provider(HERE, STRANGER)
    at = {"url": provider.url, "jwks_endpoint_ca_file": provider.ca}
    accepted("keys by DNS and HTTPS, from within the sandbox", GOOD, **at)
    refused("URLs in the token", STRANGER.token(header=dict.fromkeys(("jku", "x5u"),
                                                                     provider.url + "/own")),
            "not among", **at)
    undecided("an unknown authority", "ca.file", url=provider.url)
    for name, path, words in (("another", other.ca, "certificate"), ("no", f"{HERE}/x", "No such"),
                              ("a relative", "keys", "absolute")):
        undecided(f"{name} file of authorities", words, **at | {"jwks_endpoint_ca_file": path})
    undecided("another name", "subject name", **at | {"url": provider.url.replace("sso", "x")})
    for provider.status, provider.body, words in (
            (503, provider.body, "status 503"), (302, "", "redirects"), (200, "<p>", "not a key"),
            (200, '{"keys": {}}', "array"), (200, " " * (2 << 20), "larger than"),
            (200, key_set(WEAK), "has no key"),
            (200, json.dumps({"jwks_uri": other.url}), "its keys are at")):
        undecided(f"a provider's answer: {words}", words, **at)
    equal("only the configured URL was fetched", set(provider.requests), {"/keys"})


for part in (algorithms, signatures, forms, wrong_claims, right_claims, dialects, typed, settings,
             providers):
    part()
done_testing()
