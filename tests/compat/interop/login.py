# SPDX-License-Identifier: GPL-2.0-only
"""login.py kcat|confluent ...: the clients on librdkafka, for logins.py."""
import os
import subprocess
import sys

client, bootstrap, mechanism, user, password, topic, count = sys.argv[1:]
config = {"bootstrap.servers": bootstrap, "ssl.ca.location": os.environ["KBROKER_CA"]}
if mechanism == "SSL":
    keystore = os.environ["KBROKER_KEYSTORE"]
    config |= {"security.protocol": "ssl", "ssl.certificate.location": keystore, "ssl.key.location": keystore}
else:
    config |= {"security.protocol": "sasl_ssl", "sasl.mechanism": mechanism, "sasl.username": user, "sasl.password": password}
values = [f"record {i}".encode() for i in range(int(count))]


def with_kcat() -> list[bytes]:
    kcat = ["kcat", "-t", topic] + [word for name, value in config.items() for word in ("-X", f"{name}={value}")]
    subprocess.run(kcat + ["-P"], input=b"\n".join(values) + b"\n", timeout=100, check=True)
    return subprocess.run(kcat + ["-C", "-e", "-q", "-o", "beginning"], stdout=subprocess.PIPE, timeout=100, check=True).stdout.splitlines()


def with_confluent() -> list[bytes]:
    from confluent_kafka import Consumer, KafkaError, Producer

    def give_up(error: KafkaError) -> None:
        if error.code() == KafkaError._AUTHENTICATION:
            print(error.str(), flush=True)
            os._exit(1)
    producer = Producer(config | {"error_cb": give_up, "enable.idempotence": True})
    for value in values:
        producer.produce(topic, value)
    producer.flush(100)
    consumer = Consumer(config | {"group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    got = [message.value() for message in consumer.consume(len(values), 100)]
    consumer.close()
    return got


received = with_kcat() if client == "kcat" else with_confluent()
print(f"{count} records" if received == values else received)
