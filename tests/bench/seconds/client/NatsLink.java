// SPDX-License-Identifier: GPL-2.0-only
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.UUID;

/** A connection to a server of NATS, which gets the messages for the subjects below its inbox. */
final class NatsLink implements Closeable {
    private static final int BUFFER_BYTES = 1 << 18, POLL_MS = 50;

    final String inbox = "r" + UUID.randomUUID().toString().substring(0, 8);
    /** A thread holds its lock while it writes. */
    final DataOutputStream out;
    private final Socket socket;
    private final byte[] in = new byte[BUFFER_BYTES];
    private int at, end;

    NatsLink(String host, int port) throws IOException {
        socket = new Socket(host, port);
        socket.setTcpNoDelay(true);
        socket.setSoTimeout(POLL_MS);
        out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), BUFFER_BYTES));
        say("CONNECT {\"verbose\": false, \"pedantic\": false, \"headers\": true}\r\nSUB " + inbox + ".> 1\r\n");
    }

    void write(String text) throws IOException {
        out.write(text.getBytes(StandardCharsets.ISO_8859_1));
    }

    private void say(String text) throws IOException {
        synchronized (out) {
            write(text);
            out.flush();
        }
    }

    /** Sends a request to JetStream's API. */
    void tell(String subject, String request) throws IOException {
        say("PUB $JS.API." + subject + " " + inbox + ".api " + request.length() + "\r\n" + request + "\r\n");
    }

    /** Sends a request to JetStream's API, and returns its answer. */
    String ask(String subject, String request) throws IOException {
        tell(subject, request);
        for (int ms = 0; ms < Topic.PATIENCE_S * 1000; ms += POLL_MS) {
            ByteBuffer answer = receive();

            if (answer != null)
                return text(answer);
        }
        throw new IOException("NATS does not answer " + subject);
    }

    /** Returns the text of an answer that is no error. */
    static String text(ByteBuffer answer) throws IOException {
        String text = StandardCharsets.ISO_8859_1.decode(answer).toString();

        if (text.contains("\"error\""))
            throw new IOException("NATS says " + text);
        return text;
    }

    /** Returns the payload of the next message, which lasts until the next call, or null after a moment without one. */
    ByteBuffer receive() throws IOException {
        for (;;) {
            int body = at;

            while (body < end && in[body] != '\n')
                body++;
            if (body++ < end) {
                String line = new String(in, at, body - at - 2, StandardCharsets.ISO_8859_1);

                if (!line.startsWith("MSG ") && !line.startsWith("HMSG ")) {
                    at = body;
                    obey(line);
                    continue;
                }
                String[] words = line.split(" ");
                int whole = Integer.parseInt(words[words.length - 1]);
                int headers = words[0].equals("HMSG") ? Integer.parseInt(words[words.length - 2]) : 0;

                if (body + whole + 2 <= end) {
                    at = body + whole + 2;
                    return ByteBuffer.wrap(in, body + headers, whole - headers);
                }
            }
            if (!fill())
                return null;
        }
    }

    private void obey(String line) throws IOException {
        if (line.equals("PING"))
            say("PONG\r\n");
        else if (line.startsWith("-ERR"))
            throw new IOException("NATS says " + line);
    }

    private boolean fill() throws IOException {
        System.arraycopy(in, at, in, 0, end - at);
        end -= at;
        at = 0;
        try {
            int got = socket.getInputStream().read(in, end, in.length - end);

            if (got <= 0)
                throw new EOFException("NATS has closed the connection");
            end += got;
            return true;
        } catch (SocketTimeoutException e) {
            return false;
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
