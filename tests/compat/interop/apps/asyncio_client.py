#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A client with aiokafka.

	asyncio_client.py BROKER TOPIC produce CODEC FIRST LAST: records with these numbers as keys and values
	asyncio_client.py BROKER TOPIC consume GROUP COUNT: print the values of so many as a member, and commit them
"""
import asyncio
import sys

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer


async def produce(broker, topic, codec, first, last):
    async with AIOKafkaProducer(bootstrap_servers=broker, enable_idempotence=True,
                                compression_type=None if codec == "none" else codec) as producer:
        sent = [await producer.send(topic, b"%d" % i, b"%d" % i) for i in range(int(first), int(last) + 1)]
        await asyncio.gather(*sent)


async def consume(broker, topic, group, count):
    left = int(count)
    async with AIOKafkaConsumer(topic, bootstrap_servers=broker, group_id=group, enable_auto_commit=False,
                                auto_offset_reset="earliest") as consumer:
        while left:
            for records in (await consumer.getmany(timeout_ms=1000, max_records=left)).values():
                left -= len(records)
                for record in records:
                    print(record.value.decode())
        await consumer.commit()


work = {"produce": produce, "consume": consume}[sys.argv[3]]
asyncio.run(asyncio.wait_for(work(*sys.argv[1:3], *sys.argv[4:]), 60))
