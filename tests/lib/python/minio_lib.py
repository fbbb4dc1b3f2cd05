# SPDX-License-Identifier: GPL-2.0-only
"""MinIO on loopback, with one bucket. "tools/build/setup.sh s3-servers" fetches the program."""
import os
import socket
import subprocess

from s3_lib import KEY_ID, SECRET
from waits import wait_for

CURL = ("curl", "-sf", "--noproxy", "*", "--aws-sigv4", "aws:amz:us-east-1:s3", "-u",
        f"{KEY_ID}:{SECRET}", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD")
MISSING = "there is no MinIO; 'tools/build/setup.sh s3-servers' needs micromamba to fetch it"


class Minio:
    def __init__(self, program, directory):
        self.program, self.directory = program, directory
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        self.endpoint = f"http://127.0.0.1:{self.port}"
        self.start()

    def start(self):
        self.process = subprocess.Popen(
            (self.program, "server", "--address", f"127.0.0.1:{self.port}", self.directory),
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env={"HOME": f"{self.directory}.home", "PATH": os.environ["PATH"],
                 "MINIO_ROOT_USER": KEY_ID, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_UPDATE": "off",
                 "MINIO_CALLHOME_ENABLE": "off", "MINIO_BROWSER": "off"})

    def has_bucket(self):
        return any(not subprocess.run((*CURL, *how, f"{self.endpoint}/bucket"),
                                      capture_output=True, check=False).returncode
                   for how in (("-I",), ("-X", "PUT")))

    def kill(self):
        self.process.kill()
        self.process.wait()

    def __enter__(self):
        try:
            wait_for(self.has_bucket, 300)
        except BaseException:
            self.kill()
            raise
        return self

    def __exit__(self, *_):
        self.kill()
