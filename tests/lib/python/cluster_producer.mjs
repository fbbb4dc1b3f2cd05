// SPDX-License-Identifier: GPL-2.0-only
// kafkajs as a producer of the lines of its standard input, one after the other. Prints
// "offset N" for each, or "gave up".
//	node cluster_producer.mjs SERVERS TOPIC PARTITION PATH-OF-KAFKAJS
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
const require = createRequire(import.meta.url);
const [, , servers, topic, partition, path] = process.argv;
const { Kafka, logLevel } = require(path);

// A new client asks the first server that answers, and believes it: not always the same.
const order = servers.split(',');
const client = () => new Kafka({ clientId: 'chaos', brokers: [...order], logLevel: logLevel.NOTHING,
	connectionTimeout: 1000, requestTimeout: 5000, retry: { retries: 10, maxRetryTime: 1000, initialRetryTime: 50 } });
let producer = null;

async function send(value) {
	try {
		if (!producer) {
			producer = client().producer({ idempotent: true, maxInFlightRequests: 1 });
			await producer.connect();
		}
		const [told] = await producer.send({ topic, acks: -1, messages: [{ partition: Number(partition), value }] });
		return `offset ${told.baseOffset}`;
	} catch {
		// Its sequence number would be used again for another record.
		producer?.disconnect().catch(() => {});
		producer = null;
		order.push(order.shift());
		return 'gave up';
	}
}

for await (const line of createInterface({ input: process.stdin }))
	console.log(await send(line));
process.exit(0);
