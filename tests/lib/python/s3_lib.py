# SPDX-License-Identifier: GPL-2.0-only
"""A real server of S3 on loopback (rclone), and a proxy before it that makes requests fail."""
import contextlib
import copy
import hashlib
import hmac
import http.client
import http.server
import os
import re
import shutil
import socket
import struct
import subprocess
import threading
import time
import urllib.parse

KEY_ID, SECRET = "TESTKEYID0123456789", "test/Secret+Key=0123456789abcdef"
MISSING = "there is no rclone with 'serve s3'; Debian's lacks it, and 'tools/build/setup.sh s3' needs micromamba to fetch one"
# The faults that send a response's body at this many bytes a second
RATES = {"crawl": 1000, "narrow": 40000}


def find_rclone():
    fetched = os.environ.get("KBROKER_RCLONE", "")
    if os.access(fetched, os.X_OK):
        return fetched
    installed = shutil.which("rclone")
    if installed and b"--auth-key" in subprocess.run([installed, "serve", "s3", "--help"], capture_output=True).stdout:
        return installed
    return None


def environment(home, **more):
    """Without this machine's settings for AWS. A request for another host would go to a closed port on loopback."""
    closed = "http://127.0.0.1:9"
    return {"PATH": os.environ["PATH"], "HOME": home, "http_proxy": closed, "https_proxy": closed, **more}


def write_config(path, endpoint, **more):
    settings = {"endpoint_url": endpoint, "access_key_id": KEY_ID, "secret_access_key": SECRET, **more}
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="ascii") as file:
        file.writelines(f"{name} = {value}\n" for name, value in settings.items())
    return path


class Server:
    """Each directory in top is a bucket, and each file there an object."""

    def __init__(self, top, *options):
        self.process = subprocess.Popen(
            [find_rclone(), "serve", "s3", top, "--addr", "127.0.0.1:0", "--auth-key", f"{KEY_ID},{SECRET}", "--config", "",
             "--no-cleanup", "--etag-hash", "", *options],
            stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, env=environment(top + ".home"))
        said = b""
        for line in self.process.stderr:
            said += line
            found = re.search(rb"://127\.0\.0\.1:(\d+)", line)
            if found:
                self.port = int(found[1])
                threading.Thread(target=self.process.stderr.read, daemon=True).start()
                return
        raise RuntimeError(f"rclone has not started: {said}")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()


def error(status, code, message="as the test wants", more="", **headers):
    """A fault: the proxy answers by itself."""
    body = f'<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>{code}</Code><Message>{message}</Message>{more}</Error>'
    return status, body.encode(), {name.replace("_", "-"): value for name, value in headers.items()}


def is_signed(request):
    """Check a request's signature as Amazon describes it, with the query decoded and encoded again."""
    scope, names, signature = re.fullmatch(rf"AWS4-HMAC-SHA256 Credential={KEY_ID}/(\S+), ?SignedHeaders=(\S+), ?Signature=(\w+)",
                                           request.headers["authorization"]).groups()
    path, _, query = request.path.partition("?")
    query = urllib.parse.urlencode(sorted(urllib.parse.parse_qsl(query)), quote_via=urllib.parse.quote)
    text = "\n".join((request.command, path, query, *(f"{name}:{request.headers[name]}" for name in names.split(";")), "", names,
                      request.headers["x-amz-content-sha256"]))
    key = f"AWS4{SECRET}".encode()
    for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{request.headers['x-amz-date']}\n{scope}\n{hashlib.sha256(text.encode()).hexdigest()}"):
        key = hmac.digest(key, part.encode(), "sha256")
    return key.hex() == signature


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def setup(self):
        super().setup()
        with self.server.lock:
            self.server.connections += 1

    def reset(self):
        self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close_connection = True
        self.rfile.close()
        self.connection.close()

    def stall(self):
        """Until the client gives up."""
        self.server.stalled.set()
        self.close_connection = True
        self.rfile.read()

    def forward(self, body):
        """rclone gets one request at a time. After concurrent PUTs in one directory it may serve half an object with status 200."""
        with self.server.turn, contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.server.upstream)) as upstream:
            headers = {k: v for k, v in self.headers.items() if k.lower() != "expect"}
            upstream.request(self.command, self.path, body, headers)
            response = upstream.getresponse()
            kept = {k: v for k, v in response.headers.items() if k == "Content-Range"}
            return response.status, response.read(), kept

    def serve(self):
        with self.server.lock:
            self.server.requests.append(copy.copy(self))    # the connection reuses self
            fault = self.server.fault(self.command, self.path)
            self.server.faults += fault is not None
        if fault == "reset":
            return self.reset()
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        if len(body) < length:
            return self.reset()
        if fault == "stall":
            return self.stall()
        if fault in ("no range", "chunked"):
            del self.headers["Range"]
        if fault == "slow":
            time.sleep(6)
        if fault == "corrupt":
            body = bytes([body[0] ^ 1]) + body[1:]
        status, body, headers = fault if isinstance(fault, tuple) else self.forward(body or None)
        if fault == "lost":
            return self.reset()
        if isinstance(fault, dict):
            headers = {**headers, **fault}
        if callable(fault):
            body = fault(body)
        self.send_response_only(status)
        chunked = fault in ("chunked", "short chunk")
        framing = {"Transfer-Encoding": "chunked"} if chunked else {"Content-Length": len(body)}
        for name, value in {"Date": self.date_time_string(), **framing, **self.server.more_headers, **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        if chunked:
            body = b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body)
        if fault in ("short", "short chunk", "stall in body"):
            body = body[:len(body) // 2]
            self.close_connection = True
        while body and isinstance(fault, str) and fault in RATES:
            self.wfile.write(body[:RATES[fault] // 4])
            body = body[RATES[fault] // 4:]
            time.sleep(0.25)
        self.wfile.write(body)
        return self.stall() if fault == "stall in body" else None

    do_GET = do_PUT = do_DELETE = serve


class Proxy(http.server.ThreadingHTTPServer):
    """fault(method, path) decides each request: None; a word of Handler.serve(); a response; or a function that changes the body.
    A dictionary adds headers to the response."""

    request_queue_size = 64

    def __init__(self, server, fault=lambda method, path: None, tls=None):
        super().__init__(("127.0.0.1", 0), Handler)
        self.upstream, self.fault, self.more_headers = server.port, fault, {}
        self.lock, self.turn, self.stalled = threading.Lock(), threading.Lock(), threading.Event()
        self.requests, self.connections, self.faults = [], 0, 0
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.endpoint = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def handle_error(self, request, client_address):
        """Broken connections are the point."""

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
