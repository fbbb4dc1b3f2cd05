# SPDX-License-Identifier: GPL-2.0-only
"""The results of a test, printed as TAP. tests/lib/tap.sh does the same for shell scripts."""
import os
import sys
import threading
import traceback

results = []
_lock = threading.RLock()


def diag(text):
    """Print each line as a comment."""
    print("".join(f"# {line}\n" for line in str(text).splitlines()), end="", flush=True)


def say(good, name, *details):
    """Report one check, and return whether it passed. A failure shows the end of each detail."""
    with _lock:
        results.append(bool(good))
        print(f"{'ok' if good else 'not ok'} {len(results)} - {name}", flush=True)
        for detail in () if good else details:
            diag("\n".join(str(detail).splitlines()[-30:]))
    return bool(good)


def equal(name, got, wanted):
    if not say(got == wanted, name):
        diag(f"  wanted {wanted!r:.300}\n  got    {got!r:.300}")


def skip(name, why):
    say(True, f"{name} # SKIP {why}")


def skip_all(why):
    """End a test of which nothing can run here."""
    print(f"1..0 # SKIP {why}", flush=True)
    sys.exit(0)


def aborted():
    """Report the exception that is being handled, which kept the other checks from running."""
    diag(traceback.format_exc())
    reason = str(sys.exc_info()[1]).partition("\n")[0]
    say(False, f"the test ran to its end ({reason})")


def plan():
    """Print the number of checks after the last one, and return the test's exit status."""
    print(f"1..{len(results)}", flush=True)
    return 0 if all(results) else 1


def done_testing():
    """Print the plan and exit, without waiting for threads that still block in a call."""
    os._exit(plan())


def _thread_failed(failure):
    if failure.exc_type is not SystemExit:
        lines = traceback.format_exception(failure.exc_type, failure.exc_value,
                                           failure.exc_traceback)
        say(False, f"a thread ran to its end ({failure.exc_value!r:.200})", "".join(lines))


threading.excepthook = _thread_failed
