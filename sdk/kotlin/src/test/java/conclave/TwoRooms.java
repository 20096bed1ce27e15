package conclave;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.auth0.jwt.JWT;
import com.auth0.jwt.algorithms.Algorithm;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URL;
import java.util.Collections;
import java.util.Date;
import java.util.Scanner;
import java.util.UUID;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;

/** A test with two clients in a room of its own, on the node with tokens that the script `check` has started. */
@Timeout(120)
abstract class TwoRooms {
    final String server = System.getenv("CONCLAVE_SERVER_WITH_TOKENS");
    final String name = UUID.randomUUID().toString();
    final ExecutorService threads = Executors.newCachedThreadPool();
    BlockingRoom room;
    BlockingRoom rival;

    @BeforeEach
    void join() throws Exception {
        room = BlockingRoom.join(Collections.singletonList(server), name, true, TwoRooms::token);
        rival = BlockingRoom.join(Collections.singletonList(server), name, true, TwoRooms::token);
    }

    @AfterEach
    void leave() {
        threads.shutdownNow();
        room.close();
        rival.close();
    }

    static String token() {
        return JWT.create().withKeyId("app").withSubject("backend").withClaim("role", "server").withClaim("room", "*")
            .withIssuedAt(new Date()).withExpiresAt(new Date(System.currentTimeMillis() + 600_000))
            .sign(Algorithm.HMAC256(System.getenv("CONCLAVE_SECRET")));
    }

    /** Makes a request of the HTTP API about the test's room. An interrupt does not end it. */
    String request(String method, String path, String body) throws IOException {
        URL url = URI.create(server + "/v1/rooms/" + name + path).toURL();
        HttpURLConnection request = (HttpURLConnection) url.openConnection();
        request.setRequestMethod(method);
        request.setRequestProperty("Authorization", "Bearer " + token());
        if (body != null) {
            request.setDoOutput(true);
            request.setRequestProperty("Content-Type", "application/json");
            request.getOutputStream().write(body.getBytes("UTF-8"));
        }
        try (Scanner response = new Scanner(request.getInputStream(), "UTF-8").useDelimiter("\\A")) {
            return response.hasNext() ? response.next() : "";
        }
    }

    void breakLock(String key) throws IOException {
        request("DELETE", "/locks/default/" + key + "?break=true", null);
    }

    static void assertRefused(String code, Executable call) {
        assertEquals(code, assertThrows(ConclaveException.class, call).getCode());
    }
}
