# SPDX-License-Identifier: GPL-2.0-only
"""The clients' view of a broker or cluster, compared with the ledger. This module judges the first
rule, and tells the sites what is lost or does not work."""
import contextlib
import os
import re

import history
from client import DENIED, NETWORK, Client, Log, Producer
from disk import opened
from history import GROUPS, OLD_PASSWORD, TOPICS, TRANSACTIONS, TXN_TIMEOUT_MS, USERS
from kinds import UNDELETED, reason
from ledger import DELETED, GROUP, OPTIONAL, spans
from site_base import WRONG, Site


def access(address, login, *topics):
    """Return the error of a fetch from each topic."""
    with contextlib.closing(Client([address], login)) as client:
        logs = [Log() for _ in topics]
        for topic, log in zip(topics, logs):
            client.fetch(topic, 0, log, 1)
    return [log.error for log in logs]


class BrokerSite(Site):
    """Subclasses have the steps that history.py calls."""

    # The damaged broker: its options for the command, its devices, and its listener with SASL
    options, devices, guarded = (), "/dev/kbroker", None
    client = None
    topics = TOPICS

    @property
    def dir(self):
        return self.disk.root / "broker"

    def admin(self, *words):
        return self.must(*self.options, *words)

    def cut(self):
        for disk in self.disks:
            disk.cut()
        self.crash()
        for disk in self.disks:
            disk.unmount()
            disk.mount()

    def reach_moment(self):
        self.topics = TOPICS
        if self.cell.moment == "running":
            self.client.patient = True
            self.remember()
            self.resume()
            history.get_busy(self)
        self.client.patient = False
        for record in self.ledger.topics["trimmed"].values():
            if record.state == DELETED and reason(UNDELETED, self.cell.name):
                record.state = OPTIONAL

    def undelete(self):
        """Return the command's output. Only cells that damage the deleted topic pay for this."""
        if not self.cell.kind.name.startswith(("deleted", "control")):
            return ""
        self.topics = TOPICS + ("gone",)
        if os.path.exists(f"{self.devices}/gone"):
            return ""
        done = self.command(*self.options, "topic", "undelete", "gone")
        return done.text if done.status or "warning" in done.text else ""

    # --- records ---

    def check(self, topic, records):
        if text := self.ledger.wrong(topic, records):
            self.fault(WRONG, text)

    def read_device(self, topic):
        """Return the values that the damaged broker's own replica serves."""
        data = b""
        with contextlib.suppress(OSError), \
                opened(f"{self.devices}/{topic}/0", os.O_RDONLY | os.O_NONBLOCK) as fd:
            while more := os.read(fd, 1 << 16):
                data += more
        values = data.split(b"\n")[:-1]
        self.check(topic, [(None, value) for value in values])
        return values

    def read(self):
        logs = {topic: self.client.read(topic) for topic in self.topics}
        for topic, log in logs.items():
            self.check(topic, log.records)
        self.note("read (error, start, stable, end, records): " + ", ".join(
            f"{topic} {log.error, log.start, log.stable, log.end, len(log.records)}"
            for topic, log in logs.items()))
        return logs

    def seek(self, log):
        """Find records by offset and by time, which takes the indexes. Return the last error."""
        failed, records = 0, self.ledger.committed("orders")
        for offset, value in log.records[::1 if "index" in self.cell.kind.name else 16]:
            if not (record := records.get(value)) or not record.timestamp:
                continue
            one = Log()
            self.client.fetch("orders", offset, one, 1)
            if not one.error and one.records[:1] != [(offset, value)]:
                self.fault(WRONG, "a fetch from an offset of orders skips its record")
            error, found = self.client.seek("orders", record.timestamp)
            if not error and not 0 <= found <= offset:
                self.fault(WRONG, "a seek by time in orders skips records")
            failed = one.error or error or failed
        return failed

    def losses(self, logs):
        """Return {topic: description} of the acknowledged things that are not served."""
        lost = {topic: f"lacks records ({spans(missing.values())}, error {log.error})"
                for topic, log in logs.items() if (missing := self.ledger.missing(topic, log))}
        error, offset = self.client.committed(GROUP, "orders")
        last = self.ledger.commits[-1]
        if not error and offset > last:
            self.fault(WRONG, f"the group has offset {offset}, and committed {last}")
        # The offset may have been lowered to the end of a shorter log.
        if (error or offset < last) and "orders" not in lost:
            lost[GROUPS] = f"has offset {offset} instead of {last} (error {error})"
        return lost

    def use(self, logs):
        """Seek, write, repeat a batch and end transactions. Return {topic: what failed}."""
        client, ledger, failed = self.client, self.ledger, {}
        if error := self.seek(logs["orders"]):
            failed["orders"] = f"refuses a seek (error {error})"
        if any(value == ledger.repeat[0] for _, value in logs["orders"].records):
            client.produce("orders", ledger.repeat[1])
        for topic in self.topics:
            if error := ledger.write(client, topic):
                failed[topic] = f"refuses a record (error {error})"
        if "orders" not in failed:
            error, offset = client.committed(GROUP, "orders")
            if not error and offset > list(ledger.topics["orders"].values())[-1].offset:
                self.fault(WRONG, "the group skips a new record")
        # A coordinator waits for the markers of its partitions.
        if not failed:
            writer = Producer(client, "writer")
            error = Producer(client, "idler").init(TXN_TIMEOUT_MS) or \
                writer.init(TXN_TIMEOUT_MS) or ledger.transact(writer, ("orders", "spare"), True)
            if error:
                failed[TRANSACTIONS] = f"refuses a transaction (error {error})"
        self.note(f"wrote; failures: {failed}")
        return failed

    # --- rights ---

    def check_rights(self):
        """No right is widened. Return whether those that were granted still hold."""
        # The broker delays each refusal, and no file of an ordinary log has passwords.
        in_log = re.match(r"broker/[a-z]+-0", self.path or "")
        for login in () if in_log else (None, ("mallory", "mallory"), ("alice", OLD_PASSWORD)):
            if access(self.guarded, login, "orders") != [NETWORK]:
                self.fault(WRONG, "a revoked password works" if login else "no login is needed")
        allowed, denied = access(self.guarded, ("alice", "alice"), "orders", "spare")
        revoked, = access(self.guarded, ("bob", "bob"), "orders")
        if not denied or not revoked:
            self.fault(WRONG, "a user reads a topic against the ACLs")
        for topic in "spare", "gone":
            with contextlib.suppress(OSError):
                stat = os.stat(f"{self.devices}/{topic}/0")
                if stat.st_uid or stat.st_mode & 0o77:
                    self.fault(WRONG, f"{topic} has owner {stat.st_uid} and mode {stat.st_mode:o}")
        holds = allowed not in (DENIED, NETWORK) and revoked != NETWORK
        if not self.damaged or self.damaged_of("users", "entries", "required"):
            for verb, wanted in ("list", USERS), ("mappings", {"alice"}):
                names = {line.split()[0].removeprefix("User:")
                         for line in self.admin("user", verb).splitlines()[1:]}
                if names - wanted:
                    self.fault(WRONG, f"'user {verb}' has {sorted(names - wanted)}")
                holds &= names >= wanted
        return holds
