# SPDX-License-Identifier: GPL-2.0-only
"""One run of transforms.py, in the machine: transforms_inside.py WAY INPUT OUTPUT SECONDS SIZE RATE

With a RATE of 0, it times the copy of a full topic. The result is a line of JSON.
"""
import base64
import json
import os
import signal
import subprocess
import sys
import threading
import time

WAY, INPUT, OUTPUT = sys.argv[1:4]
SECONDS, SIZE, RATE = float(sys.argv[4]), int(sys.argv[5]), int(sys.argv[6])
LINE = base64.b64encode(os.urandom(SIZE))[:SIZE] + b"\n"
# A full topic has so many bytes for each second of the run, and fits into the page cache twice.
BYTES_PER_SECOND, MOST_BYTES = 100 << 20, 1 << 30
CHUNK_LINES = 1000


def start() -> subprocess.Popen[bytes]:
    """Without a rate, the copy ends when it has caught up."""
    if WAY == "transform":
        idle = "" if RATE else "--idle 1ms"
        script = f"kbroker -q transform {INPUT} {OUTPUT} --group {INPUT} {idle} -- cat"
    else:
        script = (f"kbroker -q consume {INPUT} --from-beginning {'-u' if RATE else '--exit'} | "
                  f"kbroker -q produce {OUTPUT}")
    return subprocess.Popen(["bash", "-o", "pipefail", "-c", script], start_new_session=True)


def full() -> dict[str, float]:
    chunks = max(round(min(SECONDS * BYTES_PER_SECOND, MOST_BYTES) / len(LINE) / CHUNK_LINES), 1)
    with open(f"/dev/kbroker/{INPUT}/0.pipe", "wb") as device:
        device.writelines([LINE * CHUNK_LINES] * chunks)
    os.sync()
    began = time.time()
    status = start().wait()
    ended = time.time()
    records = int(subprocess.check_output(["wc", "-l", f"/dev/kbroker/{OUTPUT}/0.now"]).split()[0])
    if status or records != chunks * CHUNK_LINES:
        raise SystemExit(f"{WAY} has copied {records} of {chunks * CHUNK_LINES} records ({status})")
    return {"records_per_second": records / (ended - began), "seconds": ended - began,
            "ended": ended}


def send(device: int, due: list[float]) -> None:
    for moment in due:
        time.sleep(max(moment - time.time(), 0))
        os.write(device, LINE)


def paced() -> dict[str, float]:
    """A latency lasts from when a record was due until a reader of committed records has it."""
    device, copier = os.open(f"/dev/kbroker/{INPUT}/0", os.O_WRONLY), start()
    # This ends the run if the copy stops.
    signal.alarm(round(SECONDS) + 60)
    try:
        with open(f"/dev/kbroker/{OUTPUT}/0", "rb") as output:
            send(device, [0])
            output.readline()
            began = time.time()
            due = [began + number / RATE for number in range(max(round(SECONDS * RATE), 1))]
            threading.Thread(target=send, args=(device, due), daemon=True).start()
            latencies = sorted(time.time() - moment for moment, _ in zip(due, output))
            ended = time.time()
    finally:
        os.killpg(copier.pid, signal.SIGTERM)
        copier.wait()
    return {"records_per_second": len(due) / (ended - began), "seconds": ended - began,
            "ended": ended, "p50_us": 1e6 * latencies[len(due) // 2],
            "p99_us": 1e6 * latencies[len(due) * 99 // 100]}


signal.signal(signal.SIGALRM, lambda *_: sys.exit(f"{WAY} has stopped copying"))
print(json.dumps(paced() if RATE else full()))
