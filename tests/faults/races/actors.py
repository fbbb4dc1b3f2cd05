# SPDX-License-Identifier: GPL-2.0-only
"""The actors whose records are checked. Each is a process that works while stage.going(), calls
stage.step() for what it achieves, and returns what it wrote or read (see ledger.py).
"""
import concurrent.futures
import contextlib
import errno
import itertools
import os
import select
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from device_lib import RECORD, commit, open_, parse_record, record, set_format, txn_abort, txn_begin, txn_commit, txn_join
from ledger import ACKED, DOUBT, REFUSED
from package_lib import kbroker
from txn_lib import Device

PARTITIONS = 3
# What a device may answer while brokers stop and leaders move
AWAY = {errno.ENOENT, errno.ENXIO, errno.ENODEV, errno.ETIMEDOUT, errno.EREMOTE, errno.ENOLINK, errno.EHOSTDOWN}
# What no consumer may be told
WRONG = {KafkaError._BAD_MSG, KafkaError._BAD_COMPRESSION, KafkaError._AUTO_OFFSET_RESET, KafkaError.OFFSET_OUT_OF_RANGE,
         KafkaError.INVALID_MSG}


@contextlib.contextmanager
def attempt(*expected):
    """Ends early if a broker is away; closes the descriptors that were given to the function it yields."""
    fds = []
    try:
        yield lambda fd: fds.append(fd) or fd
    except OSError as error:
        if error.errno not in AWAY and error.errno not in expected:
            raise
        time.sleep(0.1)
    finally:
        for fd in fds:
            os.close(fd)


def values(stage, padding=200):
    return (f"{stage.name} {number} ".encode() + b"." * stage.rng.randrange(padding) for number in itertools.count())


def settings(stage, **more):
    return {"bootstrap.servers": stage.servers, "client.id": stage.name, "log_level": 0, "reconnect.backoff.max.ms": 500,
            "topic.metadata.refresh.interval.ms": 3000} | {name.replace("_", "."): value for name, value in more.items()}


def device_writer(stage, topic, partitions, padding):
    account, fresh = [], values(stage, padding)
    while stage.going():
        with attempt() as keep:
            partition = stage.rng.randrange(partitions)
            device = Device(stage.rng, stage.path(topic, partition))
            keep(device.fd)
            for _ in range(stage.rng.randint(1, 8)):
                some = list(itertools.islice(fresh, 1 if device.format == RECORD or partitions == 1 else stage.rng.randint(1, 5)))
                account.append((DOUBT, [(partition, value) for value in some]))
                device.write(some)
                account[-1] = (ACKED, account[-1][1])
                stage.step()
    return account


def pipe_writer(stage):
    """Return an account for each open of a .pipe node."""
    accounts, fresh = [], values(stage)
    while stage.going():
        partition, written, safe = stage.rng.randrange(PARTITIONS), [], 0
        # EIO: a stop or a new leader may have lost earlier writes.
        with attempt(errno.EIO):
            with open(stage.path("log", f"{partition}.pipe"), "wb", buffering=0) as device:
                for value in itertools.islice(fresh, stage.rng.randint(1, 12)):
                    written.append((partition, value))
                    device.write(value + b"\n")
                    if not stage.rng.randrange(8):
                        os.fsync(device)
                        safe = len(written)
            safe = len(written)
            stage.step()
        accounts.append([(ACKED if at < safe else DOUBT, [one]) for at, one in enumerate(written)])
    return accounts


def keyed_writer(stage):
    writes, fresh = [], values(stage, 2000)
    while stage.going():
        with attempt() as keep:
            fd = keep(open_(stage.path("keyed", 0), os.O_WRONLY, RECORD))
            for _ in range(8):
                key, value = b"%d" % stage.rng.randrange(30), next(fresh) if stage.rng.randrange(4) else None
                writes.append((DOUBT, key, value))
                os.write(fd, record(value, key))
                writes[-1] = (ACKED, key, value)
                stage.step()
    return writes


def device_transactions(stage):
    account, fresh = [], values(stage)
    while stage.going():
        fate, records, node, txn = REFUSED, [], stage.node(), None
        # EXDEV: the broker was restarted between two opens.
        with attempt(errno.ECANCELED, errno.EXDEV) as keep:
            for partition in stage.rng.sample(range(PARTITIONS), stage.rng.randint(1, PARTITIONS)):
                device = Device(stage.rng, f"/dev/{node.name}/txn/{partition}")
                keep(device.fd)
                if txn is None:
                    txn = keep(txn_begin(device.fd))
                else:
                    txn_join(device.fd, txn)
                some = [next(fresh), next(fresh)]
                records += [(partition, value) for value in some]
                device.write(some)
            how = stage.rng.choice(("commit", "commit", "commit", "abort", "close"))
            if how == "abort":
                txn_abort(txn)
            elif how == "commit":
                fate = DOUBT
                txn_commit(txn)
                fate = ACKED
                stage.step()
        account.append((fate, records))
    return account


@contextlib.contextmanager
def until_misled(stage):
    """Before 2.1 librdkafka believes a node that was cut off and still calls itself the leader. That node lacks the producer's
    last batches, and refuses the next one. The ledger finds out whether any of them was lost.
    """
    try:
        yield
    except KafkaException as error:
        if len(stage.nodes) == 1 or "sequence desynchronization" not in error.args[0].str():
            raise
        print(f"# {stage.name} begins anew: {error.args[0].str()}", flush=True)


def client_writer(stage):
    fates, fresh = {}, values(stage)

    def told(error, message):
        if not error:
            fates[message.partition(), message.value()] = ACKED
            stage.step()

    while stage.going():
        producer = Producer(settings(stage, enable_idempotence=True, linger_ms=0, message_timeout_ms=0,
                                     compression_type=stage.rng.choice(("none", "gzip", "snappy", "lz4", "zstd"))))
        with until_misled(stage):
            while stage.going():
                for value in itertools.islice(fresh, stage.rng.choice((1, 3, 10))):
                    partition = stage.rng.randrange(PARTITIONS)
                    fates[partition, value] = DOUBT
                    producer.produce("log", value, partition=partition, on_delivery=told)
                producer.flush()
    return [(fate, [written]) for written, fate in fates.items()]


def insist(call):
    """Call a step of a transaction until it is decided; False if the transaction must be aborted."""
    while True:
        try:
            call(60)
            return True
        except KafkaException as error:
            if error.args[0].txn_requires_abort():
                print(f"# a transaction must be aborted: {error.args[0].str()}", flush=True)
                return False
            if not error.args[0].retriable():
                raise


def transact(stage, account, fresh):
    producer = Producer(settings(stage, transactional_id=stage.name, linger_ms=0, transaction_timeout_ms=900000))
    insist(producer.init_transactions)
    while stage.going():
        records = [(stage.rng.randrange(PARTITIONS), value) for value in itertools.islice(fresh, stage.rng.randint(1, 6))]
        account.append((DOUBT, records))
        producer.begin_transaction()
        for partition, value in records:
            producer.produce("txn", value, partition=partition)
        # Once the transaction has failed, librdkafka keeps the records that it would have sent again until the abort.
        producer.flush(60)
        if stage.rng.randrange(3) and insist(producer.commit_transaction):
            account[-1] = (ACKED, records)
            stage.step()
        else:
            insist(producer.abort_transaction)
            account[-1] = (REFUSED, records)


def client_transactions(stage):
    account, fresh, misled = [], values(stage), True
    # Also when the time is over: the next producer's start aborts what the last one has left open.
    while misled:
        with until_misled(stage):
            transact(stage, account, fresh)
            misled = False
    return account


def take(fd):
    """The next record, or None if none comes soon"""
    try:
        data = os.read(fd, 4096)
    except BlockingIOError:
        select.select([fd], [], [], 0.2)
        return None
    if not data:
        raise OSError(errno.ENODEV, "the broker has stopped")
    return parse_record(data)


def device_reader(stage, topic):
    seen, offsets = {partition: [] for partition in range(PARTITIONS)}, [0] * PARTITIONS
    while stage.going():
        with attempt() as keep:
            partition = stage.rng.randrange(PARTITIONS)
            fd = keep(os.open(stage.path(topic, partition), os.O_RDONLY | os.O_NONBLOCK))
            set_format(fd, RECORD)
            # a follower may not have come so far
            if os.lseek(fd, offsets[partition], os.SEEK_SET) < offsets[partition]:
                continue
            while stage.going() and (got := take(fd) or take(fd)) and stage.rng.randrange(100):
                seen[partition].append(got["value"])
                offsets[partition] = got["offset"] + 1
                stage.step()
    return seen


def lasting_reader(stage, topic):
    """Keeps its open and its epoll set through restarts. Only a plain stop may end the file."""
    seen = {partition: [] for partition in range(PARTITIONS)}
    while stage.going():
        stops, counts = stage.stops[0], [0] * PARTITIONS
        with attempt() as keep, select.epoll() as events:
            fd = keep(open_(stage.path(topic, "all"), os.O_RDONLY | os.O_NONBLOCK, RECORD))
            events.register(fd, select.EPOLLIN | select.EPOLLET)
            while stage.going():
                try:
                    data = os.read(fd, 4096)
                except BlockingIOError:
                    events.poll(1)
                    continue
                if not data:
                    assert stops % 2 or stops != stage.stops[0], "a restart has ended the file"
                    break
                got = parse_record(data)
                known, at = seen[got["partition"]], counts[got["partition"]]
                if at == len(known):
                    known.append(got["value"])
                    stage.step()
                assert known[at] == got["value"], f"{got} in the place of {known[at]}"
                counts[got["partition"]] += 1
    return seen


def library_writer(stage):
    """Writes rounds through libkbroker. A record that is called "not stored" must be absent."""
    account, fresh = [], values(stage)
    with kbroker.Producer("log", devices=f"/dev/{stage.node().name}", wait=True) as producer:
        while stage.going():
            receipts = []
            with contextlib.suppress(kbroker.Error):
                for value in itertools.islice(fresh, stage.rng.randint(1, 6)):
                    receipts.append(producer.send(value, partition=stage.rng.randrange(PARTITIONS)))
            for receipt in receipts:
                fate = ACKED
                try:
                    receipt.wait()
                    stage.step()
                except kbroker.Error as error:
                    fate = DOUBT if error.perhaps_stored else REFUSED
                account.append((fate, [(receipt.partition, receipt.value)]))
    return account


def blocking_read(fd, polls):
    if polls:
        select.select([fd], [], [])
    return os.read(fd, 4096)


def sleeper(stage):
    """Waits without a limit for a record that is the only one to come, so that a lost wake-up is a hang."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        while stage.going():
            with attempt() as keep:
                fd = keep(open_(stage.path("bell", 0), os.O_RDONLY, RECORD))
                os.lseek(fd, 0, os.SEEK_END)
                waiting, rung = pool.submit(blocking_read, fd, stage.rng.randrange(2)), False
                while not rung:
                    with attempt() as keep_writer:
                        rung = os.write(keep_writer(open_(stage.path("bell", 0), os.O_WRONLY, RECORD)), record(b"ring"))
                if waiting.result():
                    stage.step()
            time.sleep(0.02)


def poll(consumer):
    """The next message, or None if none comes soon"""
    message = consumer.poll(0.2)
    if message is not None and message.error():
        if message.error().code() in WRONG:
            raise KafkaException(message.error())
        return None
    return message


def close(stage, consumer):
    """librdkafka 2.0 has been seen to wait for ever here, without a connection to the coordinator. The check at the end of
    the round finds out whether the group still works.
    """
    closing = threading.Thread(target=consumer.close, daemon=True)
    closing.start()
    closing.join(stage.patience / 3)
    if closing.is_alive():
        print(f"# {stage.name}: a consumer does not close, and is left behind", flush=True)


def client_reader(stage, topic, needed=None):
    """With @needed it reads for as long as needed(what it has seen)."""
    seen = {partition: [] for partition in range(PARTITIONS)}
    consumer = Consumer(settings(stage, group_id=stage.name, enable_auto_commit=False, check_crcs=True,
                                 isolation_level="read_committed", auto_offset_reset="error"))
    places = [TopicPartition(topic, partition, 0) for partition in seen]
    consumer.assign(places)
    while needed(seen) if needed else stage.going():
        try:
            message = poll(consumer)
        except KafkaException as error:
            # Before 2.1 librdkafka sends no leader epoch, so a node that was cut off may find its offset out of range.
            if error.args[0].code() != KafkaError._AUTO_OFFSET_RESET or len(stage.nodes) == 1 or needed:
                raise
            consumer.unassign()
            consumer.assign(places)
            continue
        if message is not None:
            seen[message.partition()].append(message.value())
            places[message.partition()].offset = message.offset() + 1
            if not needed:
                stage.step()
    close(stage, consumer)
    return seen


def commit_since(stage, fd, outages):
    """ESTALE is right only for a member that has lived through an outage (C11, S7)."""
    try:
        commit(fd)
    except OSError as error:
        if error.errno != errno.ESTALE or (stage.outages[0] == outages and not outages % 2):
            raise


def device_member(stage, group, got=None, needed=None):
    """Comes and goes. With @needed it is the last member, which adds to @got for as long as needed()."""
    got = set() if got is None else got
    while (needed or stage.going)():
        with attempt() as keep:
            outages = stage.outages[0]
            fd = keep(os.open(stage.path("log", "@" + group), os.O_RDONLY | os.O_NONBLOCK))
            set_format(fd, RECORD)
            leave = time.monotonic() + 2 * stage.rng.random()
            while needed() if needed else time.monotonic() < leave:
                if taken := take(fd):
                    got.add(taken["value"])
            if not needed:
                if stage.rng.randrange(2):
                    commit_since(stage, fd, outages)
                stage.step()
    return got


def client_member(stage, group, got=None, needed=None):
    """The same with the classic protocol. It calls poll(): when partitions move within consume(),
    librdkafka before 2.1 drops records whose offsets it commits.
    """
    got = set() if got is None else got
    while (needed or stage.going)():
        consumer = Consumer(settings(stage, group_id=group, auto_offset_reset="earliest", auto_commit_interval_ms=200,
                                     heartbeat_interval_ms=300, session_timeout_ms=6000))
        leave = []
        consumer.subscribe(["log"], on_assign=lambda *_: leave.append(time.monotonic() + 4 * stage.rng.random()))
        while needed() if needed else stage.going() and not (leave and time.monotonic() > leave[0]):
            if (message := poll(consumer)) is not None:
                got.add(message.value())
        if leave and not needed:
            stage.step()
        close(stage, consumer)
    return got


CAST = {"writer1": (device_writer, "log", PARTITIONS, 200), "writer2": (device_writer, "log", PARTITIONS, 200),
        "short": (device_writer, "short", 1, 3000), "keyed": (keyed_writer,), "producer": (client_writer,),
        "txn1": (device_transactions,), "txn2": (device_transactions,), "txn-producer": (client_transactions,),
        "reader": (device_reader, "log"), "txn-reader": (device_reader, "txn"), "txn-consumer": (client_reader, "txn"),
        "member1": (device_member, "devices"), "member2": (device_member, "devices"), "mixed": (device_member, "mixed"),
        "classic1": (client_member, "classic"), "classic2": (client_member, "classic"), "sleeper": (sleeper,),
        "lasting": (lasting_reader, "log"), "library": (library_writer,), "pipe": (pipe_writer,)}
