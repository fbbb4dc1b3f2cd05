// SPDX-License-Identifier: GPL-2.0-only
// The idempotent producer and the transactional one.
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.ApplicationRecoverableException;
import org.apache.kafka.common.errors.OutOfOrderSequenceException;
import org.apache.kafka.common.errors.TimeoutException;

class Producers {
    private static final int PAUSE_MS = 40, RUN = 10;
    private static final int TRANSACTION_RECORDS = 6, ABORT_EVERY = 4;

    private static KafkaProducer<String, String> open(String name, Object... pairs) {
        return new KafkaProducer<>(Clients.config(name, pairs), Clients.serializer(),
            Clients.serializer());
    }

    static void idempotent(String name) throws InterruptedException {
        try (var producer = open(name)) {
            for (int next = 0; Clients.writing; next++) {
                int number = next;
                Clients.report(name, "sent", number);
                producer.send(new ProducerRecord<>(Clients.RECORDS,
                    number / RUN % Clients.PARTITIONS, null, name + ":" + number),
                    (stored, error) -> {
                        if (error == null) {
                            Clients.report(name, "acked", number, stored.partition(),
                                stored.offset());
                        } else {
                            Clients.died(name, error);
                        }
                    });
                Thread.sleep(PAUSE_MS);
            }
        }
        Clients.report(name, "done");
    }

    /** The outcome of a call that has timed out is open, and only the same call may follow. */
    private static void finish(String name, Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                Clients.report(name, "retries", error);
            }
        }
    }

    /** Returns whether the transaction is committed. Otherwise it has to be aborted. */
    private static boolean transact(String name, KafkaProducer<String, String> producer, int number)
        throws InterruptedException {
        try {
            for (int i = 0; i < TRANSACTION_RECORDS; i++) {
                producer.send(new ProducerRecord<>(Clients.TRANSACTIONS, i % Clients.PARTITIONS,
                    null, number + ":" + i));
                Thread.sleep(PAUSE_MS);
            }
            if (number % ABORT_EVERY == 1) {
                producer.flush();
                return false;
            }
            finish(name, producer::commitTransaction);
            return true;
        } catch (ApplicationRecoverableException | OutOfOrderSequenceException fatal) {
            throw fatal;
        } catch (KafkaException error) {
            // If this error is fatal as well, the abort throws it again.
            Clients.report(name, "retries", error, error.getCause());
            return false;
        }
    }

    static void transactional(String name) throws InterruptedException {
        try (var producer = open(name, "transactional.id", name)) {
            finish(name, producer::initTransactions);
            for (int number = 0; Clients.writing; number++) {
                producer.beginTransaction();
                Clients.report(name, "began", number, TRANSACTION_RECORDS);
                if (transact(name, producer, number)) {
                    Clients.report(name, "committed", number);
                } else {
                    finish(name, producer::abortTransaction);
                    Clients.report(name, "aborted", number);
                }
            }
        }
        Clients.report(name, "done");
    }
}
