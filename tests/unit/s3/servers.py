# SPDX-License-Identifier: GPL-2.0-only
"""servers.py DRIVER PREFIX: the tests of tests/unit/s3/servers. PREFIX has the servers and the newer libcurl."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import socket
import subprocess
import sys
import tempfile
import threading
import types

from s3_lib import KEY_ID, SECRET, Proxy, environment, is_signed, write_config
from tap import equal, plan, say
from waits import comes_true

DRIVER, PREFIX = sys.argv[1:]
HERE = pathlib.Path(__file__).resolve().parent
ENDPOINT = "http://127.0.0.1:9000"
# More than a page of a listing
KEYS = [f"records/t/0/{number:04}" for number in range(1010)]


def curl(*argv):
    return subprocess.run(("curl", "-sf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u", f"{KEY_ID}:{SECRET}",
                           "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", *argv), capture_output=True, check=False)


@contextlib.contextmanager
def server(argv, **variables):
    with subprocess.Popen(argv, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, cwd=top,
                          env={"HOME": str(top), "PATH": os.environ["PATH"], **variables}) as process:
        try:
            say(comes_true(lambda: not curl("-X", "PUT", f"{ENDPOINT}/bucket").returncode, 300), f"{os.path.basename(argv[0])} starts")
            yield
        finally:
            process.kill()


def minio():
    return server((f"{PREFIX}/bin/minio", "server", "--address", "127.0.0.1:9000", top / "minio"), MINIO_ROOT_USER=KEY_ID,
                  MINIO_ROOT_PASSWORD=SECRET, MINIO_UPDATE="off", MINIO_CALLHOME_ENABLE="off", MINIO_BROWSER="off")


def seaweed():
    (top / "weed").mkdir()
    (top / "weed.json").write_text(json.dumps({"identities": [
        {"name": "test", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin", "Read", "Write", "List"]}]}))
    return server((f"{PREFIX}/bin/weed", "server", "-ip=127.0.0.1", f"-dir={top}/weed", "-master.telemetry=false",
                   "-master.volumeSizeLimitMB=64", "-s3", "-s3.port=9000", f"-s3.config={top}/weed.json"))


def run(variables, *argv, data=b"", config="config"):
    return subprocess.run((DRIVER, "--s3-config", top / config, "s3://bucket/site", *map(str, argv)), input=data, capture_output=True,
                          env=environment(str(top), **variables), timeout=600, check=False)


def operations(name, variables):
    data = os.urandom(9 << 20)
    run(variables, "put", "large", data=data)
    say(run(variables, "get", "large", len(data)).stdout == data, f"{name}: an object is written and read")
    listed = run(variables, "list", "records/")
    say(listed.stdout.decode().split()[::3] == KEYS, f"{name}: two pages are listed", listed.stderr.decode())
    equal(f"{name}: an object is removed", (run(variables, "remove", "large").returncode, run(variables, "get", "large", 1).stderr[:6]),
          (0, b"ENOENT"))
    equal(f"{name}: threads share it", run(variables, "threads", 4, 5).stderr, b"")
    say(b"secret_access_key" in run(variables, "list", "", config="wrong").stderr, f"{name}: a wrong secret is named")


def tokens(variables):
    """libcurl 8.14 would sign the + in a page token as a blank. The proxy gives all answers itself."""
    page = "<ListBucketResult><IsTruncated>{}</IsTruncated><NextContinuationToken>1/a+b/c==</NextContinuationToken></ListBucketResult>"

    def answer(_, path):
        return 200, page.format("false" if "token=" in path or "max-keys=1&" in path else "true").encode(), {}

    with Proxy(types.SimpleNamespace(port=None), answer) as proxy:
        write_config(top / "tokens", proxy.endpoint)
        done = run(variables, "list", "records/", config="tokens")
        equal("libcurl 8.14: a page token with +, / and = is encoded and signed",
              (done.returncode, "token=1%2Fa%2Bb%2Fc%3D%3D&" in proxy.requests[-1].path, all(map(is_signed, proxy.requests))), (0, True, True))


def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)


def relay(listener):
    """The user-mode kernel reaches the server through a Unix socket."""
    while True:
        pair = listener.accept()[0], socket.create_connection(("127.0.0.1", 9000))
        for ends in pair, pair[::-1]:
            threading.Thread(target=copy, args=ends, daemon=True).start()


def commands(name):
    done = subprocess.run((HERE.parents[2] / "tools/vm/uml/run", "--disk", "256", "--forward", f"9000:{top}/relay", "--", HERE / "commands.py"),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    for failed, step, more in re.findall(r"^(not )?ok \d+ - (.*)\n((?:#.*\n)*)", done.stdout, re.M):
        say(not failed, f"{name}: {step}", more)
    say(not done.returncode, f"{name}: the machine ends quietly", done.stdout)


with tempfile.TemporaryDirectory() as temporary:
    top = pathlib.Path(temporary)
    subprocess.run(("ip", "link", "set", "lo", "up"), check=True)
    write_config(top / "config", ENDPOINT)
    write_config(top / "wrong", ENDPOINT, secret_access_key="wrongwrongwrong")
    (top / "libcurl-gnutls.so.4").symlink_to(f"{PREFIX}/lib/libcurl.so.4")
    newer = {"LD_LIBRARY_PATH": f"{top}:{PREFIX}/lib"}
    tokens(newer)
    unix = socket.create_server(str(top / "relay"), family=socket.AF_UNIX)
    threading.Thread(target=relay, args=(unix,), daemon=True).start()
    for start in (minio, seaweed):
        with start(), concurrent.futures.ThreadPoolExecutor(2) as pool:
            equal(f"{start.__name__} takes the objects", {done.stderr for done in pool.map(lambda key: run({}, "put", key), KEYS)}, {b""})
            operations(start.__name__, {})
            operations(f"{start.__name__}, libcurl 8.14", newer)
            commands(start.__name__)
sys.exit(plan())
