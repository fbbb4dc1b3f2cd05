# SPDX-License-Identifier: GPL-2.0-only
"""Waiting for a condition. tests/static/waits checks that no timeout goes unnoticed."""
import ast
import linecache
import sys
import threading
import time

from tap import say


class TimedOut(Exception):
    """This is no OSError or RuntimeError, because tests catch those from calls and commands."""


def _poll(condition, seconds, pause):
    begin = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - begin
        if waited > seconds:
            break
        # The pauses grow, or polling would be most of what the machine does.
        time.sleep(pause or min(waited + 0.005, max(0.1, waited / 10), 1))
    return value


def _condition_in(frame):
    """Return the file, line and source text of the condition that the frame waits for."""
    path, line = frame.f_code.co_filename, frame.f_lineno
    text = linecache.getline(path, line).strip()
    for node in ast.walk(ast.parse("".join(linecache.getlines(path)))):
        if isinstance(node, ast.Call) and ast.unparse(node.func).endswith("wait_for") and \
                node.lineno <= line <= node.end_lineno:
            text = ast.unparse(node.args[0]).removeprefix("lambda: ")
    return f"{path}:{line}: {text}"


def comes_true(condition, seconds=60, pause=None):
    """Return whether condition() becomes true in time. @pause fixes the seconds between calls."""
    return bool(_poll(condition, seconds, pause))


def wait_for(condition, seconds=60, pause=None):
    """Return the first true value of condition(), or raise TimedOut."""
    if value := _poll(condition, seconds, pause):
        return value
    message = f"timed out after {seconds:g} s at {_condition_in(sys._getframe(1))}"
    # An exception would end only this thread, and the test could still pass.
    if threading.current_thread() is not threading.main_thread():
        say(False, message)
    raise TimedOut(message)
