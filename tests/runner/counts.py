# SPDX-License-Identifier: GPL-2.0-only
"""Counts the results in TAP and KTAP."""
import dataclasses
import re

RESULT = re.compile(r"^(\s*)(ok|not ok)\b\s*(\d+)?\s*-?\s*(.*)$")
SKIP = re.compile(r"#\s*SKIP\b", re.IGNORECASE)
PLAN = re.compile(r"^(\s*)1\.\.(\d+)(?:\s*#\s*skip\S*\s*(.*))?", re.IGNORECASE)


@dataclasses.dataclass
class Count:
    """The results of one job, or of all."""
    passed: int = 0
    failures: list[str] = dataclasses.field(default_factory=list)
    skips: list[str] = dataclasses.field(default_factory=list)


def count(text: str) -> Count:
    """Count the innermost results of TAP or KTAP text: a result that follows
    deeper ones sums those up and is not counted, unless it alone failed."""
    total = Count()
    below: dict[int, tuple[int, int]] = {}  # indent -> (results, failures) since one above
    plans: dict[int, int] = {}      # indent -> results promised
    empty: dict[int, str] = {}      # indent -> why a plan promised none
    done: dict[int, int] = {}       # indent -> results seen against the plan
    for line in text.splitlines():
        if line.lstrip().startswith("Bail out!"):
            total.failures.append(line.strip())
        plan = PLAN.match(line)
        if plan:
            indent = len(plan.group(1).expandtabs(4))
            plans[indent] = int(plan.group(2))
            if plan.group(2) == "0":
                empty[indent] = plan.group(3) or "nothing to test"
            continue
        match = RESULT.match(line)
        if not match:
            continue
        indent = len(match.group(1).expandtabs(4))
        name = match.group(4)
        failed = match.group(2) == "not ok"
        skipped = bool(SKIP.search(name)) and not failed
        inner = [(k, v) for k, v in below.items() if k > indent]
        deeper = sum(v[0] for _, v in inner)
        deeper_failed = sum(v[1] for _, v in inner)
        for key in [k for k in empty if k > indent]:
            why = empty.pop(key)
            if not skipped and not failed and not deeper:
                skipped, name = True, f"{name} # SKIP {why}"
        for key, _ in inner:
            del below[key]
            if key in plans and plans[key] != done.get(key, 0):
                total.failures.append(f"{name}: {done.get(key, 0)} of {plans[key]} tests ran")
            plans.pop(key, None)
            done.pop(key, None)
        done[indent] = done.get(indent, 0) + 1
        here = below.get(indent, (0, 0))
        below[indent] = (here[0] + 1, here[1] + failed)
        if deeper and not (failed and not deeper_failed):
            continue
        if skipped:
            total.skips.append(name)
        elif failed:
            total.failures.append(name)
        else:
            total.passed += 1
    total.skips += empty.values()
    for indent, promised in plans.items():
        if promised and done.get(indent, 0) != promised:
            total.failures.append(f"{done.get(indent, 0)} of {promised} tests ran")
    return total
