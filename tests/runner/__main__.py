# SPDX-License-Identifier: GPL-2.0-only
"""The program behind tests/run."""
import os
import signal
import sys

from . import CACHE, TOP, Mistake
from .catalog import Host, read_rows, read_tests
from .choice import Chooser
from .inputs import Tree, clean_commit, git
from .options import KERNELS, parse
from .report import Report
from .results import Results
from .schedule import Schedule


def main() -> int:
    options = parse(sys.argv[1:])
    host = Host.ask()
    os.environ["PYTHONPATH"] = str(TOP / "tests/lib/python")
    # ccache compiles a source only once, also in another clone.
    for name, value in {"CCACHE_DIR": CACHE / "ccache", "CCACHE_BASEDIR": TOP,
                        "CCACHE_NOHASHDIR": 1, "KBROKER_KERNEL": host.first}.items():
        os.environ.setdefault(name, str(value))
    commit = clean_commit()
    drawn = KERNELS[int(git("rev-parse", "HEAD:kmod") or "0", 16) % len(KERNELS)]
    rows = read_rows(host, options.kernel or drawn)
    tests = read_tests(host, rows)
    tree = Tree(tests)
    results = Results(tree, rows)
    chooser = Chooser(host, rows, tests)
    if options.record:
        results.record(chooser.choose(parse(["--tier", "long"])))
        return 0
    jobs = chooser.choose(options)
    if options.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        for job in jobs:
            print(f"{job.name:<60} {job.when:<7} {results.seconds(job) or '-':>5}")
        return 0

    for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        if signal.getsignal(number) != signal.SIG_IGN:
            signal.signal(number, lambda got, _: sys.exit(128 + got))
    report = Report(options.verbose)
    schedule = Schedule(host, rows, results, report, options)
    schedule.plan(jobs)
    schedule.run()
    subject = ""
    if schedule.resumes and not options.on and not options.named:
        same = commit and commit == clean_commit() and tree.untouched(tree.stamps)
        subject = f"tier {options.tier} " + (f"at commit {commit}" if same else "in a changed tree")
    return 0 if report.end(subject) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except Mistake as mistake:
        print(f"tests/run: {mistake}", file=sys.stderr)
        sys.exit(2)
