# SPDX-License-Identifier: GPL-2.0-only
"""store.py DRIVER: the tests of tests/unit/s3/run. DRIVER is built from tests/unit/tools/s3_store.c."""
import concurrent.futures
import email.utils
import hashlib
import itertools
import os
import pathlib
import random
import re
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
from urllib.parse import quote_plus

from s3_lib import KEY_ID, MISSING, SECRET, Proxy, Server, environment, error, find_rclone, is_signed, write_config
from tap import equal, plan, say

DRIVER = sys.argv[1]
DATA = random.Random(1).randbytes(300000)
MANY = [f"many/{i:04}" for i in range(2100)]
NAMES = itertools.count()
printed = []


def run(*argv, data=b"", **variables):
    done = subprocess.run([DRIVER, *map(str, argv)], input=data, capture_output=True,
                          env={**environment(str(top / "home")), **variables}, timeout=300)
    done.stderr = done.stderr.decode()
    printed.append(done.stderr)
    return done


def refused(name, done, pattern, status=1):
    say(done.returncode == status and re.search(pattern, done.stderr), name, f"status {done.returncode}: {done.stderr}")


def file(text, encoding="utf-8", path=None):
    path = path or top / f"file{next(NAMES)}"
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text.encode(encoding))
    path.chmod(0o600)
    return str(path)


def config(endpoint, **more):
    return "--s3-config", write_config(top / f"config{next(NAMES)}", endpoint, **more)


def settings():
    """Nothing here contacts a server."""
    def found(*argv, url="s3://b/p", **variables):
        done = run(*argv, url, "config", **variables)
        return done.stdout.decode().strip() + done.stderr

    keys = f"access_key_id = id\nsecret_access_key = {SECRET}\n"
    plain = f"endpoint_url = https://s3.example:9000\nregion = r1\n{keys}"
    wanted = f"https://s3.example:9000/b /p/ r1 id {SECRET} -"
    for name, path in {
        "a plain file": file(plain),
        "CRLF and a byte order mark": file(plain.replace("\n", "\r\n"), "utf-8-sig"),
        "CR alone, and no last line end": file(plain.replace("\n", "\r").strip()),
        "comments, blanks and case": file(f"# a\n\n; b\n  Endpoint-URL:\ts3.example:9000/  # c\n  REGION=r1\xa0\n{keys}"),
        "shell variables": file("export AWS_ENDPOINT_URL='https://s3.example:9000'\nAWS_DEFAULT_REGION=r1\n"
                                f'export AWS_ACCESS_KEY_ID=id\nexport AWS_SECRET_ACCESS_KEY="{SECRET}"\n'),
        "s3cmd's names": file(f"[default]\nhost_base = s3.example:9000\nregion = r1\naccess_key = id\nsecret_key = {SECRET}\n"),
        "an only section of any name": file("[mine]\ntype = s3\nsession_token =\n" + plain),
        "the default profile": file(f"[other]\nregion = r2\nsession_token = t\n[default]\n{plain}[last]\nregion = r3\n"),
        "an endpoint among the services": file(f"[default]\nservices = mine\nregion = r1\n{keys}[services mine]\ns3 =\n"
                                               "  endpoint_url = s3.example:9000\nsqs =\n  endpoint_url = sqs.example\n"),
    }.items():
        equal(f"--s3-config: {name}", found("--s3-config", path), wanted)
    refused("UTF-16", run("--s3-config", file(plain, "utf-16"), "s3://b", "config"), "as UTF-8")
    variables = {"AWS_ACCESS_KEY_ID": "e", "AWS_SECRET_ACCESS_KEY": "s\r", "AWS_SESSION_TOKEN": "t", "AWS_REGION": "r9"}
    equal("the environment, and Amazon's endpoint", found(**variables), "https://b.s3.r9.amazonaws.com /p/ r9 e s t")
    for region, domain in ("cn-north-1", "amazonaws.com.cn"), ("eusc-de-east-1", "amazonaws.eu"):
        equal(f"the endpoint of {region}", found(**variables | {"AWS_REGION": region}).split()[0],
              f"https://b.s3.{region}.{domain}")
    equal("a bucket with a dot is in the path", found(url="S3://a.b//x//y/", **variables),
          "https://s3.r9.amazonaws.com/a.b /x/y/ r9 e s t")
    equal("a file's key does not get the environment's token", found("--s3-config", file(keys), **variables),
          f"https://b.s3.r9.amazonaws.com /p/ r9 id {SECRET} -")
    file(plain, path=top / "systemd/s3")
    equal("systemd's credential comes before the environment", found(CREDENTIALS_DIRECTORY=str(top / "systemd"), **variables), wanted)
    file(f"[default]\naws_access_key_id=d\naws_secret_access_key=ds\n[work]\n{keys}", path=top / "aws/.aws/credentials")
    file("[default]\noutput=json\n[profile work]\ns3 =\n    addressing_style = path\nregion = r2\n", path=top / "aws/.aws/config")
    equal("AWS's files", found(url="s3://b", HOME=str(top / "aws")), "https://b.s3.us-east-1.amazonaws.com / us-east-1 d ds -")
    equal("with a profile", found(HOME=str(top / "aws"), AWS_PROFILE="work"), f"https://s3.r2.amazonaws.com/b /p/ r2 id {SECRET} -")
    equal("by its older variable", found(HOME=str(top / "aws"), AWS_DEFAULT_PROFILE="work"),
          f"https://s3.r2.amazonaws.com/b /p/ r2 id {SECRET} -")
    refused("an unknown profile", run("s3://b", "config", HOME=str(top / "aws"), AWS_PROFILE="x"), "no file has the profile x")
    refused("no credentials", run("s3://b", "config"), "no access key")
    for name, text, pattern, status in (
        ("a secret on a line of its own", f"region = r\n{SECRET.replace('=', '')}\n", "line 2: .* NAME = VALUE", 1),
        ("half a key", "access_key_id = id\n", "needs a secret_access_key", 1),
        ("several profiles, but no default", f"[a]\n{keys}[b]\n{keys}", "no profile default\n.*AWS_PROFILE", 1),
        ("credentials in the endpoint", f"{keys}endpoint = https://id:{SECRET}@h\n", "without credentials", 1),
        ("another scheme", f"{keys}endpoint = file:///etc\n", "must have the form", 1),
        ("a wrong number", f"{keys}max_attempts = 0\n", "max_attempts .* from 1 to 1000", 1),
        ("a virtual host of an address", f"{keys}endpoint = 127.0.0.1\naddressing_style = virtual\n", "needs a host name", 1),
        ("a missing CA", f"{keys}ca_bundle = {top}/none\n", "ca_bundle in .* can be read", 1),
        ("a file that is too large", "#" * (2 << 20), "larger than 1 MiB", 1),
        ("a misspelt name gets a warning", f"{keys}endpiont = h\n", "line 3 .* resembles endpoint", 0),
        ("so does any unknown name", f"{keys}chunk_size = 5M\n", "line 3 .* no such setting", 0),
        ("an unknown encryption", f"{keys}server_side_encryption = yes\n", "must be AES256, ", 1),
        ("a key of KMS alone", f"{keys}sse_kms_key_id = k\n", "needs server_side_encryption", 1),
        ("or with another encryption", f"{keys}server_side_encryption = AES256\n"
         "sse_kms_key_id = k\n", "needs server_side_encryption", 1),
        ("or with a blank", f"{keys}server_side_encryption = aws:kms\nsse_kms_key_id = a b\n",
         "sse_kms_key_id .* must be the id", 1),
        ("an empty endpoint does not mean Amazon", f"{keys}endpoint_url =\n", "line 3: the endpoint is empty", 1),
        ("http to another machine gets a warning", f"{keys}endpoint = http://s3.example\n", "does not use TLS", 0),
        ("so does http to its STS", "endpoint_url_sts = http://sts.example\nrole_arn = r\n"
         f"web_identity_token_file = {top}/none\n", "sts.example does not use TLS", 0),
        ("but not to this one", f"{keys}endpoint = http://[::1]:9000\n", r"\A\Z", 0),
    ):
        refused(name, run("--s3-config", file(text), "s3://b", "config"), pattern, status)
    os.chmod(path := file(plain), 0o644)
    refused("a key that all can read gets a warning", run("--s3-config", path, "s3://b", "config"), "chmod 600", 0)
    refused("a missing file", run("--s3-config", top / "none", "s3://b", "config"), "cannot read .*none: No such file")
    for url, pattern in ((f"s3://id:{SECRET}@b/p", "cannot have credentials"), (f"s3://b?secret={SECRET}", "cannot have credentials"),
                         ("s3://host:9000/b", "endpoint_url"), ("s3:///p", "bucket's name"), ("s3://b/a b", "prefix"),
                         ("s3://b/../c", "prefix")):
        refused(f"a wrong URL: {pattern}", run(url, "config", **variables), pattern, 2)


def fill():
    """Before the server starts, since it remembers directories."""
    file("foreign", path=top / "data/bucket/a/b/not <ours> & é")
    file("beside", path=top / "data/bucket/a/bb/other")
    (top / "data/bucket/f/many").mkdir(parents=True)
    (top / "data/bucket/f/data").write_bytes(DATA)
    for key in MANY:
        (top / "data/bucket/f" / key).touch()


def operations(server):
    direct = config(f"http://127.0.0.1:{server.port}")
    store = (*direct, "s3://bucket/a/b")
    for key, data in (("x/data.0-1_2", DATA), ("empty", b"")):
        done = run(*store, "put", key, data=data)
        say(not done.returncode and (top / "data/bucket/a/b" / key).read_bytes() == data, f"put of {len(data)} bytes", done.stderr)
        done = run(*store, "get", key, len(data))
        say(not done.returncode and done.stdout == data, "get", done.stderr)
    done = run(*store, "get", "x/data.0-1_2", len(DATA) - 1)
    equal("an object that is too large has its size", (done.stdout, done.stderr[:5]), (b"300000", "EFBIG"))
    listed = [line.split() for line in run(*store, "list", "").stdout.decode().splitlines()]
    equal("a listing has the store's own objects", sorted(row[:2] for row in listed), [["empty", "0"], ["x/data.0-1_2", "300000"]])
    say(listed and all(abs(int(ms) / 1000 - os.stat(top / "data/bucket/a/b" / key).st_mtime) < 2 for key, _, ms in listed),
        "and their times")
    done = run(*store, "list", "none/")
    equal("an empty listing", (done.returncode, done.stdout), (0, b""))
    equal("remove, also what is not there", [run(*store, "remove", "empty").returncode for _ in range(2)], [0, 0])
    refused("a missing object", run(*store, "get", "empty", 1), "^ENOENT")
    refused("a key cannot leave the prefix", run(*store, "get", "../bb/other", 100), "^EINVAL")
    refused("a missing bucket", run(*direct, "s3://none", "list", ""), "has no bucket none; create it")
    for name in ("access_key_id", "secret_access_key"):
        refused(f"a wrong {name}", run(*config(f"http://127.0.0.1:{server.port}", **{name: "wrongwrongwrong"}), "s3://bucket", "list", ""),
                f"the {name} in {top}/config")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        refused("a closed port", run(*config(f"http://127.0.0.1:{closed.getsockname()[1]}"), "s3://bucket", "list", ""),
                "after 3 attempts: cannot connect .* check endpoint_url")
        closed.listen()
        refused("a handshake that is not answered",
                run(*config(f"127.0.0.1:{closed.getsockname()[1]}", stall_seconds=1), "s3://bucket", "list", ""),
                "after 3 attempts: cannot connect")
    with Proxy(server) as proxy:
        done = run(*config(proxy.endpoint, session_token="to/ken+=", region="eu-west-3"), "s3://bucket/t", "threads", 4, 10)
        say(not done.returncode and proxy.connections <= 8 and len(proxy.requests) > 120, "threads reuse their connections",
            f"{proxy.connections} for {len(proxy.requests)} requests {done.stderr}")
        say(all(r.headers["x-amz-security-token"] == "to/ken+=" and
                re.search("/eu-west-3/s3/.*x-amz-content-sha256.*x-amz-security-token", r.headers["authorization"])
                for r in proxy.requests), "the session token and the region are signed")


def certificate(name):
    pem, key = top / "tls.pem", top / "tls.key"
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test",
                    "-addext", f"subjectAltName={name}", "-out", pem, "-keyout", key],
                   check=True, capture_output=True)
    return pem, key


def tls():
    pem, key = certificate("DNS:bucket.localhost")
    with Server(str(top / "data"), "--cert", pem, "--key", key, "--force-path-style=false") as server:
        endpoint = f"localhost:{server.port}"
        store = (*config(endpoint, ca_bundle=pem, addressing_style="virtual"), "s3://bucket")
        done = run(*store, "put", "tls", data=DATA)
        say(run(*store, "get", "tls", len(DATA)).stdout == DATA, "a virtual host with a private CA", done.stderr)
        refused("an unknown CA", run(*config(endpoint, addressing_style="virtual"), "s3://bucket", "list", ""), "not trusted.*ca_bundle")
        refused("a certificate for another name", run(*config(endpoint, ca_bundle=pem), "s3://bucket", "list", ""), "not trusted")


def after_contact(*faults):
    """These faults in turn for the requests after the first listing; then none."""
    rest = iter(faults)
    return lambda method, path: None if "max-keys=1&" in path else next(rest, None)


def faults(server):
    def through(fault, *argv, data=b"", **more):
        with Proxy(server, fault) as proxy:
            done = run(*config(proxy.endpoint, **more), "s3://bucket/f", *argv, data=data)
            done.requests = len(proxy.requests) - 1
            return done

    def retried(verb, fault):
        more = {"stall_seconds": 3} if "stall" in fault else {}
        if verb == "get":
            done = through(after_contact(fault), "get", "data", len(DATA), **more)
            return done, done.stdout
        key = f"put{next(NAMES)}"
        done = through(after_contact(fault), "put", key, data=DATA, **more)
        return done, done.returncode or (top / "data/bucket/f" / key).read_bytes()

    cases = [(verb, fault) for verb in ("get", "put")
             for fault in ("stall", "reset", "lost", error(500, "InternalError"), error(503, "SlowDown"), (502, b"<html>", {}),
                           error(400, "RequestTimeout"))]
    cases += [("get", "stall in body"), ("get", "short"), ("get", "short chunk"), ("put", "corrupt"), ("put", error(200, "InternalError"))]
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        for (verb, fault), (done, data) in zip(cases, pool.map(lambda case: retried(*case), cases)):
            say(not done.returncode and data == DATA and done.requests >= 2,
                f"{verb} is repeated after: {fault if isinstance(fault, str) else fault[0]}", done.stderr)
    equal("the size of a large object in chunks", through(after_contact("chunked"), "get", "data", 10).stdout, b"300000")
    done = through(after_contact(*["short"] * 9), "get", "data", len(DATA), max_attempts=2)
    refused("attempts end", done, "^ECONNRESET: after 2 attempts: the connection .* broke")
    past = email.utils.formatdate(time.time() - 7210, usegmt=True)
    for name, fault, pattern in (
        ("a bucket that vanishes is not a missing object", error(404, "NoSuchBucket"), "^ENXIO"),
        ("nor is a web server's page", (404, b"<html>Not Found</html>", {}), "^EPROTO"),
        ("a full bucket is no missing permission", error(403, "AccessDenied", "Bucket size quota is reached"), "^EDQUOT"),
        ("a wrong region", error(400, "AuthorizationHeaderMalformed", more="<Region>eu-west-1</Region>"), "set region = eu-west-1"),
        ("a redirect is not followed", error(301, "PermanentRedirect", x_amz_bucket_region="r2", Location="/bucket/f/data"), "region = r2"),
        ("a wrong clock", error(403, "RequestTimeTooSkewed", Date=past), "clock of this machine is 2.* ahead of"),
        ("an old token", error(400, "ExpiredToken"), "session_token .* has expired"),
        ("a server that quotes the key", error(400, "Odd", f"{KEY_ID} {SECRET}"), r"\(HTTP 400 Odd\)"),
        ("or writes to the terminal", error(400, "Odd", "\x9b2J&#13;"), r"Odd: \?+2J\?\)"),
        ("also with what XML forbids", error(400, "Odd", "\x1b[2J&#27;"), r"\(HTTP 400 Odd\)"),
    ):
        refused(name, through(after_contact(fault), "get", "data", len(DATA)), pattern)
    denials = after_contact(error(403, "AccessDenied"), None, error(403, "AccessDenied"))
    refused("a refusal that is repeated is not a missing object",
            through(denials, "get", "data", len(DATA)), "^EACCES.* s3:GetObject")
    refused("a console in place of S3", through(lambda *_: (200, b"<html><p>Log in</p></html>", {}), "list", ""), "port of S3")

    def ahead(text):
        return lambda body: body.replace(b"<ListBucketResult", text + b"<ListBucketResult", 1)

    def inside(text):
        return lambda body: body.replace(b"<Contents>", text + b"<Contents>", 1)

    def halve(body):
        return body[:body.rindex(b"<Contents>")]

    done = through(after_contact(None, "short", halve, None, error(503, "SlowDown")), "list", "many/")
    equal("a listing of three pages has each object once, despite faults", (done.stdout.decode().split()[::3], done.requests), (MANY, 6))
    for name, change, pattern in (
        ("that is cut between two objects", halve, "ends too early"),
        ("without its token", lambda body: re.sub(b"<NextC.*</NextContinuationToken>", b"", body), "no token"),
        ("that does not say whether it is whole", lambda body: re.sub(b"<IsT.*</IsTruncated>", b"", body), "whether more pages"),
        ("with an object that has no size", lambda body: body.replace(b"<Size>0</Size>", b"", 1), "lacks its key, its size"),
        ("of another prefix", lambda body: body.replace(b"<Key>f/", b"<Key>g/"), "not under f/many/"),
        ("with a document type", ahead(b'<!DOCTYPE a [<!ENTITY e "f">]>'), "has a DOCTYPE"),
        ("with an entity", inside(b"&e;"), "not well-formed"),
        ("with deep elements", inside(b"<a>" * 200 + b"</a>" * 200), "nested too deeply"),
        ("with a long element", inside(b"<a>" + b"x" * 4096 + b"</a>"), "too long"),
        ("that is huge", lambda body: b" " * (9 << 20), "more than the"),
    ):
        refused(f"a listing {name} fails", through(after_contact(change), "list", "many/", max_attempts=1), "^EPROTO.*" + pattern)
    page = "<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>{}</NextContinuationToken></ListBucketResult>"
    circle = [(200, page.format(i % 3).encode(), {}) for i in range(50)]
    refused("so does one that goes in a circle", through(after_contact(*circle), "list", "many/"), "repeats its pages")

    with Proxy(server, after_contact((200, page.format("1/a+b/c==").encode(), {}), (200, page.replace("true", "false").encode(), {}))) as proxy:
        done = run(*config(proxy.endpoint, session_token="to/ken+="), "s3://bucket/f", "list", "many/")
        equal("a token with +, / and = is encoded and signed", (done.returncode, "token=1%2Fa%2Bb%2Fc%3D%3D&" in proxy.requests[-1].path,
                                                                [is_signed(each) for each in proxy.requests]), (0, True, [True] * 3))

    def foreign(safe):
        """Unless the keys are encoded, Amazon sends a control character as XML 1.0 forbids it."""
        def answer(_, path):
            keys = ("f/a\x01", "f/b\0", "f/c d", "f/own/1", "f/z%")
            listed = "".join(
                f"<Contents><Key>{quote_plus(key, safe) if 'encoding-type=url' in path else key}"
                "</Key><Size>0</Size><LastModified>2026-01-30T12:00:00Z</LastModified></Contents>"
                for key in keys)
            return 200, page.replace("true", "false").replace("<Is", listed + "<Is").encode(), {}
        return answer

    for safe in "/", "":
        done = through(foreign(safe), "list", "", max_attempts=1)
        equal(f"a listing omits foreign keys with control characters ({quote_plus('a/b', safe)})",
              (done.stdout.split()[::3], done.stderr), ([b"own/1"], ""))

    rng = random.Random(2)
    with Proxy(server, lambda *_: rng.choice(["reset", "lost", "short", error(500, "InternalError")] + [None] * 20)) as proxy:
        done = run(*config(proxy.endpoint), "s3://bucket/t", "threads", 8, 6)
        say(not done.returncode and proxy.faults > 10, "threads under random faults", done.stderr)


def hidden_absence(server):
    """Ceph refuses to read a missing object with a key whose listings are limited to a prefix."""
    denied = error(403, "AccessDenied")

    def read(key, *listings, argv=(1,)):
        answers = after_contact(*listings)
        with Proxy(server, lambda method, path: answers(method, path) if "?" in path else denied
                   ) as proxy:
            return run(*config(proxy.endpoint, max_attempts=2), "s3://bucket/f",
                       "get" if len(argv) == 1 else "range", key, *argv)

    refused("a refused object that is not listed is missing", read("none"), "^ENOENT")
    refused("so is a range of it", read("none", argv=(0, 1)), "^ENOENT")
    refused("also if longer keys are listed", read("dat"), "^ENOENT")
    refused("one that is listed is refused", read("data"), "^EACCES.* s3:GetObject")
    empty = (200, b"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>"
             b"t</NextContinuationToken></ListBucketResult>", {})
    refused("an empty page with a successor proves nothing", read("data", empty, denied), "^EACCES")
    refused("nor does a refused listing", read("none", denied), "^EACCES.* s3:ListBucket")
    refused("or one that fails", read("none", *[error(503, "SlowDown")] * 9), "^EIO.*SlowDown")
    with Proxy(server, after_contact(denied)) as proxy:
        done = run(*config(proxy.endpoint), "s3://bucket/f", "get", "data", len(DATA))
    say(done.stdout == DATA, "an object that is created just after a refusal is read", done.stderr)


def versions(server):
    """Cloudflare's R2 has no versions, but its answer to a PUT has the id of one."""
    key = file(os.urandom(32).hex())
    version = {"x-amz-version-id": "1"}
    for name, headers, wanted in (
        ("a version id in the answers to PUT and DELETE shows no versions",
         {"PUT": version, "DELETE": version}, b"no"),
        ("nor does the id null", {"GET": {"x-amz-version-id": "null"}}, b"no"),
        ("an id in the answer to GET does", {"GET": version}, b"yes"),
        ("so does a delete marker", {"DELETE": version | {"x-amz-delete-marker": "true"}}, b"yes"),
    ):
        with Proxy(server, lambda method, _, headers=headers: headers.get(method)) as proxy:
            for kind, more in ("plain", ()), ("encrypted", ("--key-file", key)):
                done = run(*config(proxy.endpoint), *more, f"s3://bucket/{kind}", "versioned", "v")
                say(done.stdout.strip() == wanted, f"{name} ({kind})", done.stderr)


def encryption(server):
    header = "x-amz-server-side-encryption"
    names = header, f"{header}-aws-kms-key-id"
    arn = "arn:aws:kms:eu-west-1:123456789012:alias/a_b"

    def sent(request):
        signed = re.search(r"SignedHeaders=([^,]*)", request.headers["authorization"])[1].split(";")
        return [request.headers[name] for name in names if name in signed] \
            if is_signed(request) and signed == sorted(signed) else "not signed"

    def policy(method, _):
        return error(403, "AccessDenied") if method == "PUT" and \
            header not in proxy.requests[-1].headers else None

    for more, wanted in (
        ({"server_side_encryption": "aes256"}, ["AES256"]),
        ({"server_side_encryption": "aws:kms", "sse_kms_key_id": arn, "session_token": "t"},
         ["aws:kms", arn]),
    ):
        with Proxy(server, policy) as proxy:
            store = *config(proxy.endpoint, **more), "s3://bucket/f"
            errors = [run(*store, *argv, data=b"x").stderr for argv in (
                ("checked", "sse"), ("copy", "sse", "sse2"), ("get", "sse2", 1), ("remove", "sse"))]
            equal(f"{wanted[0]} is sent and signed with uploads and copies only",
                  (errors, [sent(each) for each in proxy.requests if "?" not in each.path]),
                  ([""] * 4, [wanted] * 3 + [[]] * 2))
    with Proxy(server, policy) as proxy:
        refused("a refused upload names that setting",
                run(*config(proxy.endpoint), "s3://bucket/f", "put", "sse"),
                "^EACCES.*s3:PutObject.*server_side_encryption")


def ranges(server):
    size = len(DATA)

    def check(name, *store):
        for offset, count in ((0, 1), (0, size), (70000, 200000), (size - 1, 1)):
            done = run(*store, "range", "data", offset, count)
            say(done.stdout == b"%d\n" % size + DATA[offset:offset + count],
                f"{name}: {count} bytes from {offset}", done.stderr)
        for key, offset, count in (("data", size - 1, 2), ("data", size, 1), ("data", 1 << 40, 9),
                                   (MANY[0], 0, 1)):
            refused(f"{name}: {key} lacks {count} bytes from {offset}",
                    run(*store, "range", key, offset, count), "^ERANGE: [^:]*(://)?[^:]* shorter")
        refused(f"{name}: a range of a missing object", run(*store, "range", "no", 0, 1), "^ENOENT")

    check("a directory", top / "data/bucket/f")
    for name, fault in (("S3", None), ("a server that ignores ranges", "no range"),
                        ("and sends chunks", "chunked")):
        with Proxy(server, lambda _, path, fault=fault: None if "?" in path else fault) as proxy:
            check(name, *config(proxy.endpoint), "s3://bucket/f")
    for name, body, header in (
        ("another beginning", DATA[11:20], "bytes 11-19/300000"),
        ("an earlier end", DATA[10:19], "bytes 10-18/300000"),
        ("a later end", DATA[10:21], "bytes 10-20/300000"),
        ("too few bytes", DATA[10:19], "bytes 10-19/300000"),
        ("too many bytes", DATA[10:], "bytes 10-19/300000"),
        ("no size", DATA[10:20], "bytes 10-19/*"),
        ("no Content-Range", DATA[10:20], None),
    ):
        with Proxy(server, after_contact((206, body, {"Content-Range": header} if header else {}))
                   ) as proxy:
            refused(f"a range with {name} is refused",
                    run(*config(proxy.endpoint, max_attempts=1), "s3://bucket/f", "range", "data",
                        10, 10), "^EPROTO.* different byte range")


def deadlines(server):
    def through(fault, *argv):
        with Proxy(server, fault) as proxy:
            done = run(*config(proxy.endpoint, max_attempts=1, stall_seconds=1000), "s3://bucket/f",
                       *argv, data=DATA)
            return done, proxy.requests[1:]

    def always(fault):
        return after_contact(*[fault] * 100)

    get = "get", "data", len(DATA)
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        crawling = pool.submit(through, after_contact("crawl"), *get)
        ranged = pool.submit(through, after_contact("crawl"), "range", "data", 1, len(DATA) - 1)
        unanswered = pool.submit(through, after_contact("stall"), "put", "late")
        narrow = pool.submit(through, always("narrow"), *get)
        slow = pool.submit(through, always("slow"), "threads", 1, 1)
    for name, case, output in (("a GET that crawls", crawling, DATA),
                               ("a range that crawls", ranged, b"300000\n" + DATA[1:]),
                               ("a PUT without an answer", unanswered, b"")):
        done, requests = case.result()
        say(not done.returncode and done.stdout == output and len(requests) >= 2,
            f"{name} is repeated, also with max_attempts = 1", done.stderr)
    done, requests = narrow.result()
    say(done.stdout == DATA and len(requests) >= 2, "a GET over a slow line ends", done.stderr)
    done, requests = slow.result()
    methods = [each.command for each in requests]
    equal("only the first request to a slow server is repeated",
          (done.stderr, methods[:2], methods.count("GET"), methods.count("DELETE")),
          ("", ["PUT", "PUT"], 1, 1))


def digests(server):
    sha256 = hashlib.sha256(DATA).hexdigest()

    def sent(fault, *argv, **more):
        """Return the errors, and for each PUT its signed digest and whether it has MD5."""
        with Proxy(server, lambda method, _: fault(proxy.requests[-1].headers)
                   if method == "PUT" else None) as proxy:
            done = run(*config(proxy.endpoint, **more), "s3://bucket/f", *argv, data=DATA)
            return done.stderr, [(each.headers["x-amz-content-sha256"],
                                  "content-md5" in each.headers) for each in proxy.requests[1:]]

    def without_md5(fault):
        return lambda headers: None if "content-md5" in headers else fault

    bare, both = (sha256, False), (sha256, True)
    equal("an upload has both digests", sent(lambda _: None, "put", "sum"), ("", [both]))
    equal("one that is read back has no MD5, and is signed over http",
          sent(lambda _: None, "checked", "sum"), ("", [bare, bare]))
    for name, fault in (("Amazon", error(400, "InvalidRequest", "Content-MD5 is required")),
                        ("MinIO", error(400, "MissingContentMD5")),
                        ("a policy", error(403, "AccessDenied")), ("a gateway", (400, b"", {}))):
        equal(f"{name} demands MD5, which is remembered",
              sent(without_md5(fault), "checked", "sum"), ("", [bare, both, both]))
    errors, puts = sent(without_md5("reset"), "checked", "sum", max_attempts=1)
    equal("so does a server that hangs up", (errors, puts[-3:]), ("", [bare, both, both]))
    for fault, name in (error(400, "QuotaExceeded"), "EDQUOT"), (error(503, "SlowDown"), "EIO"):
        errors, puts = sent(lambda _, fault=fault: fault, "checked", "sum", max_attempts=1)
        equal(f"{name} is no demand for MD5", (errors.split(":")[0], puts), (name, [bare]))


def unsigned(server, pem, key):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem, key)
    sha256 = hashlib.sha256(DATA).hexdigest()
    for name, refusal, wanted in (
        ("over https, an upload that is read back is not hashed", None,
         ["UNSIGNED-PAYLOAD"] * 2),
        ("unless a policy demands that", error(403, "AccessDenied"),
         ["UNSIGNED-PAYLOAD", sha256, sha256]),
    ):
        def fault(*_, refusal=refusal):
            return refusal if "UNSIGNED" in proxy.requests[-1].headers["x-amz-content-sha256"] \
                else None
        with Proxy(server, fault, context) as proxy:
            done = run(*config(proxy.endpoint, ca_bundle=pem), "s3://bucket/f", "checked",
                       "unsigned", data=DATA)
            equal(name, (done.stderr, [r.headers["x-amz-content-sha256"] for r in proxy.requests[1:]
                                       if is_signed(r)]), ("", wanted))
    say((top / "data/bucket/f/unsigned").read_bytes() == DATA, "the server has those bytes")


def interruptions(server):
    """Without the signal each would take a quarter of an hour."""
    for name, fault in (("a stalled request", "stall"), ("the pauses between attempts", error(503, "SlowDown", Retry_After=20))):
        with Proxy(server, after_contact(*[fault] * 1000)) as proxy:
            process = subprocess.Popen([DRIVER, *config(proxy.endpoint, stall_seconds=1000, max_attempts=50), "s3://bucket/f", "threads", "2", "1"],
                                       stderr=subprocess.PIPE, env=environment(str(top / "home")),
                                       preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
            while proxy.faults < 2 and process.poll() is None:
                time.sleep(0.01)
            process.send_signal(signal.SIGINT)
            try:
                equal(f"Ctrl-C ends {name}", (process.communicate(timeout=60)[1].count(b"EINTR"), proxy.faults), (2, 2))
            finally:
                process.kill()


with tempfile.TemporaryDirectory() as temporary:
    top = pathlib.Path(temporary)
    settings()
    if find_rclone():
        fill()
        with Server(str(top / "data")) as rclone:
            operations(rclone)
            faults(rclone)
            hidden_absence(rclone)
            versions(rclone)
            encryption(rclone)
            ranges(rclone)
            deadlines(rclone)
            digests(rclone)
            unsigned(rclone, *certificate("IP:127.0.0.1"))
            interruptions(rclone)
        tls()
    else:
        say(True, f"requests # SKIP {MISSING}")
    equal("no message has a secret", [text for text in printed if SECRET[:15] in text or KEY_ID in text], [])
sys.exit(plan())
