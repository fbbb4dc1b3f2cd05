// SPDX-License-Identifier: GPL-2.0-only
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.*;
import java.net.*;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.util.*;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.scram.internals.*;

/** A connection to a listener of kbroker. It comes from 127.0.0.1, as Kafka's tests expect. */
class Connection implements Closeable {
    static final String PASSWORD = "secret";
    /** Hashing the password for each connection would take longer than most tests. */
    private static final Map<String, byte[]> HASHED = new ConcurrentHashMap<>();

    final Socket socket;

    /** Connects, and logs in unless the user is null. */
    Connection(String address, int port, String user) throws IOException {
        socket = new Socket(address, port, InetAddress.getLoopbackAddress(), 0);
        try {
            socket.setTcpNoDelay(true);
            if (user != null)
                logIn(user);
        } catch (IOException | GeneralSecurityException failure) {
            close();
            throw new IOException(failure);
        }
    }

    @SuppressWarnings("unchecked")
    <T extends AbstractResponse> T call(ApiMessage request, int version) throws IOException {
        var header = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, "", 0);
        ByteBuffer body = RequestUtils.serialize(header.data(), header.headerVersion(), request,
            (short) version);
        int size = body.remaining();
        socket.getOutputStream()
            .write(ByteBuffer.allocate(4 + size).putInt(size).put(body).array());
        var in = new DataInputStream(socket.getInputStream());
        var answer = new byte[in.readInt()];
        in.readFully(answer);
        return (T) AbstractResponse.parseResponse(ByteBuffer.wrap(answer), header);
    }

    private String authenticate(String message) throws IOException {
        SaslAuthenticateResponse answer =
            call(new SaslAuthenticateRequestData().setAuthBytes(message.getBytes(UTF_8)), 2);
        if (answer.error() != Errors.NONE)
            throw new IOException(answer.errorMessage());
        return new String(answer.saslAuthBytes(), UTF_8);
    }

    /** RFC 5802 */
    private void logIn(String user) throws IOException, GeneralSecurityException {
        var scram = new ScramFormatter(ScramMechanism.SCRAM_SHA_256);
        call(new SaslHandshakeRequestData().setMechanism("SCRAM-SHA-256"), 1);
        String first = "n=" + user + ",r=" + scram.secureRandomString();
        String challenge = authenticate("n,," + first);
        String[] fields = challenge.split(",.=");
        String last = "c=biws," + fields[0], salt = fields[1];
        if (!HASHED.containsKey(salt)) {
            HASHED.put(salt, scram.saltedPassword(PASSWORD, Base64.getDecoder().decode(salt),
                Integer.parseInt(fields[2])));
        }
        byte[] key = scram.clientKey(HASHED.get(salt));
        byte[] exchange = String.join(",", first, challenge, last).getBytes(UTF_8);
        byte[] proof = ScramFormatter.xor(key, scram.hmac(scram.hash(key), exchange));
        authenticate(last + ",p=" + Base64.getEncoder().encodeToString(proof));
    }

    public void close() throws IOException {
        socket.close();
    }
}
