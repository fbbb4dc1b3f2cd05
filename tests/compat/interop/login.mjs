// SPDX-License-Identifier: GPL-2.0-only
// node login.mjs ...: kafkajs, for logins.py
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
const { Kafka, Partitioners, logLevel } = createRequire(import.meta.url)(process.env.KBROKER_KAFKAJS);
const [, , bootstrap, mechanism, username, password, topic, count] = process.argv;

const ssl = { ca: readFileSync(process.env.KBROKER_CA) };
if (mechanism === 'SSL')
	ssl.key = ssl.cert = readFileSync(process.env.KBROKER_KEYSTORE);
const kafka = new Kafka({ brokers: [bootstrap], ssl, logLevel: logLevel.NOTHING,
	sasl: mechanism === 'SSL' ? undefined : { mechanism: mechanism.toLowerCase(), username, password },
	connectionTimeout: 60000, authenticationTimeout: 60000, requestTimeout: 60000, reauthenticationThreshold: 1000 });

const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
await producer.connect();
for (let i = 0; i < count; i++) {
	await producer.send({ topic, messages: [{ value: `record ${i}` }] });
	await new Promise(done => setTimeout(done, 20));
}
const consumer = kafka.consumer({ groupId: topic });
await consumer.connect();
await consumer.subscribe({ topic, fromBeginning: true });
let got = 0;
await consumer.run({ eachMessage: async ({ message }) => {
	if (String(message.value) !== `record ${got++}` || got == count) {
		console.log(got == count ? `${got} records` : `unexpected: ${message.value}`);
		process.exit(0);
	}
} });
