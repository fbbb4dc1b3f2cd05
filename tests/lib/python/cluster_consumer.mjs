// SPDX-License-Identifier: GPL-2.0-only
// kafkajs as a consumer of a topic from its beginning, a group of its own. Prints
// "PARTITION OFFSET VALUE" for each record; it may go back and print some again.
//	node cluster_consumer.mjs SERVERS TOPIC PATH-OF-KAFKAJS
import { createRequire } from 'node:module';
import { randomUUID } from 'node:crypto';
const require = createRequire(import.meta.url);
const [, , servers, topic, path] = process.argv;
const { Kafka, logLevel } = require(path);

const kafka = new Kafka({ clientId: 'chaos', brokers: servers.split(','), logLevel: logLevel.NOTHING,
	connectionTimeout: 1000, requestTimeout: 10000 });
const consumer = kafka.consumer({ groupId: randomUUID(), maxWaitTimeInMs: 1000,
	retry: { maxRetryTime: 1000, restartOnFailure: async () => true } });

await consumer.connect();
await consumer.subscribe({ topics: [topic], fromBeginning: true });
await consumer.run({
	eachMessage: async ({ partition, message }) => console.log(`${partition} ${message.offset} ${message.value}`),
});
