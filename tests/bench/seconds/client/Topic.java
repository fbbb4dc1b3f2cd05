// SPDX-License-Identifier: GPL-2.0-only
import java.util.function.LongConsumer;

/** A topic on a server. A record carries the time at which it was due, by System.nanoTime(). */
interface Topic {
    int PATIENCE_S = 120;

    /** Hears of each record that was sent. */
    interface Answers {
        /** The failure is null if the server has acknowledged the record. */
        void answered(long due, Exception failure);
    }

    interface Writer {
        /** Waits only if the buffer is full. */
        void send(long due, byte[] value) throws Exception;

        /** Returns the bytes that have gone to the server. */
        double bytes();

        /** The records that have no answer yet fail. */
        void close() throws Exception;
    }

    interface Reader {
        /** Passes on the records that arrive within a moment. */
        void poll(LongConsumer dues) throws Exception;

        void close() throws Exception;
    }

    /** Returns when each partition has taken a record. */
    void create(Options options) throws Exception;

    void delete() throws Exception;

    long records() throws Exception;

    Writer writer(Options options, Answers answers) throws Exception;

    /** The reader gets all partitions, from their first records or from their ends. */
    Reader reader(boolean fromStart) throws Exception;

    /** The options are server, topic, partitions, and for TLS a file with the certificate as trust. */
    static Topic of(Options options) {
        return options.text("server").startsWith(NatsTopic.SCHEME) ? new NatsTopic(options) : new KafkaTopic(options);
    }
}
