# SPDX-License-Identifier: GPL-2.0-only
"""Requests to the web page and to the probes of kbroker-serve."""
import contextlib
import http.client

from serve_lib import PATIENCE


def get(port, path, host="127.0.0.1", method="GET", token=None, **headers):
    """Returns the status and the body."""
    if token:
        headers["Authorization"] = f"Bearer {token}"
    with contextlib.closing(http.client.HTTPConnection(host, port, PATIENCE)) as connection:
        connection.request(method, path, headers=headers)
        response = connection.getresponse()
        return response.status, response.read().decode()
