// SPDX-License-Identifier: GPL-2.0-only
import java.io.*;
import java.net.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.common.utils.Utils;

/**
 * A relay leads from a port of localhost, where Kafka's tests look for a listener, to kbroker. It
 * changes no byte. Where a test has a Java class choose its clients' principal, the relay first
 * logs in as that user.
 */
class Relay {
    private static final ExecutorService THREADS = Executors.newCachedThreadPool();
    /** No port is used twice, because the clients of a failed test may still be running. */
    private static final AtomicInteger PORTS = new AtomicInteger(10000);

    final int port = PORTS.getAndIncrement();
    final String user;
    private ServerSocket server;

    Relay(String user) {
        this.user = user;
    }

    void open(String address) throws IOException {
        var listening = server = new ServerSocket(port, 128, InetAddress.getLoopbackAddress());
        THREADS.submit(() -> {
            while (true) {
                Socket client = listening.accept();
                THREADS.submit(() -> serve(client, address));
            }
        });
    }

    void close() {
        Utils.closeQuietly(server, "relay");
    }

    private long serve(Socket client, String address) throws IOException {
        try (client; var broker = new Connection(address, port, user)) {
            client.setTcpNoDelay(true);
            THREADS.submit(() -> {
                try {
                    return copy(client, broker.socket);
                } finally {
                    broker.socket.shutdownOutput();
                }
            });
            return copy(broker.socket, client);
        }
    }

    private static long copy(Socket from, Socket to) throws IOException {
        var buffer = new byte[65536];
        long total = 0;
        for (int size; (size = from.getInputStream().read(buffer)) > 0; total += size)
            to.getOutputStream().write(buffer, 0, size);
        return total;
    }
}
