import com.auth0.jwt.JWT;
import com.auth0.jwt.algorithms.Algorithm;
import conclave.BlockingRoom;
import io.etcd.jetcd.ByteSequence;
import io.etcd.jetcd.Client;
import io.etcd.jetcd.KV;
import io.etcd.jetcd.KeyValue;
import io.etcd.jetcd.kv.GetResponse;
import io.etcd.jetcd.op.Cmp;
import io.etcd.jetcd.op.CmpTarget;
import io.etcd.jetcd.op.Op;
import io.etcd.jetcd.options.GetOption;
import io.etcd.jetcd.options.PutOption;
import io.etcd.jetcd.options.WatchOption;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.stream.IntStream;

/**
 * Times the calls of Conclave's Java client or of jetcd, one at a time. "bench java" runs it with the arguments SYSTEM,
 * URLS and KEYS. It prints a line for each call, with the median in milliseconds, a tab and a description.
 */
public final class Calls {
    private static final String PREFIX = "5/"; // ten keys
    private static final int KEYS_PER_WRITE = 100;

    private interface Call {
        void run() throws Exception;
    }

    private interface Store extends AutoCloseable {
        void setAll(List<String> keys) throws Exception;

        void setBound(String key) throws Exception;

        /** Reads a key, and writes it on the condition of its revision. */
        void replace(String key) throws Exception;

        /** Reads two keys, and writes both if neither has changed. */
        void swap(String a, String b) throws Exception;

        /** Reads a prefix, and writes a key if nothing under the prefix has changed. */
        void count(String prefix, String key) throws Exception;

        /** Releases a permit for the present entries, and one for each change. */
        AutoCloseable watch(String prefix, Semaphore updates) throws Exception;
    }

    public static void main(String[] args) throws Exception {
        String[] urls = args[1].split(",");
        int keys = Integer.parseInt(args[2]);
        try (Store store = args[0].equals("etcd") ? new Etcd(urls) : new Conclave(urls)) {
            for (int first = 0; first < keys; first += KEYS_PER_WRITE) {
                IntStream numbers = IntStream.range(first, first + KEYS_PER_WRITE);
                store.setAll(numbers.mapToObj(i -> i / 10 + "/" + i % 10).toList());
            }
            time("a read and a conditional write", 500, () -> store.replace("1/0"));
            time("a transaction on two keys", 500, () -> store.swap("1/0", "1/1"));
            time("a transaction that reads a prefix of ten keys", 500, () -> store.count(PREFIX, "1/0"));
            time("a write of a bound key", 500, () -> store.setBound("worker"));
            time("the start of a watch of ten keys", 50, () -> start(store, PREFIX).close());
            time("the start of a watch of all keys", 3, () -> start(store, "").close());
            Semaphore updates = new Semaphore(0);
            try (AutoCloseable watch = store.watch(PREFIX, updates)) {
                updates.acquire();
                time("a write, until a listener has it", 500, () -> {
                    store.setAll(List.of(PREFIX + "0"));
                    updates.acquire();
                });
            }
        }
    }

    private static AutoCloseable start(Store store, String prefix) throws Exception {
        Semaphore updates = new Semaphore(0);
        AutoCloseable watch = store.watch(prefix, updates);
        updates.acquire();
        return watch;
    }

    /** Measures so many calls, after as many for warming up. */
    private static void time(String description, int count, Call call) throws Exception {
        long[] took = new long[count];
        for (int i = 0; i < 2 * count; i++) {
            long begun = System.nanoTime();
            call.run();
            took[i % count] = System.nanoTime() - begun;
        }
        Arrays.sort(took);
        System.out.println(took[count / 2] / 1e6 + "\t" + description);
    }

    private static void require(boolean isApplied) {
        if (!isApplied) {
            throw new IllegalStateException("a condition has failed, although there is no other writer");
        }
    }

    private static final class Conclave implements Store {
        private final BlockingRoom room;

        Conclave(String[] urls) throws Exception {
            room = BlockingRoom.join(List.of(urls), "java", true, () -> JWT.create().withKeyId("app")
                .withSubject("backend").withClaim("role", "server").withClaim("room", "java")
                .withIssuedAt(Instant.now()).withExpiresAt(Instant.now().plusSeconds(600))
                .sign(Algorithm.HMAC256(System.getenv("CONCLAVE_SECRET"))));
        }

        public void setAll(List<String> keys) throws Exception {
            room.transact(tx -> {
                for (String key : keys) {
                    tx.set(key, "value");
                }
                return null;
            });
        }

        public void setBound(String key) throws Exception {
            room.setBound(key, "value");
        }

        public void replace(String key) throws Exception {
            require(room.setIfRev(key, room.entry(key).getRev(), "value"));
        }

        public void swap(String a, String b) throws Exception {
            room.transact(tx -> {
                Object first = tx.get(a);
                tx.set(a, tx.get(b));
                tx.set(b, first);
                return null;
            });
        }

        public void count(String prefix, String key) throws Exception {
            room.transact(tx -> {
                tx.set(key, tx.list(prefix).size());
                return null;
            });
        }

        public AutoCloseable watch(String prefix, Semaphore updates) throws Exception {
            return room.watch(prefix, update -> updates.release());
        }

        public void close() {
            room.close();
        }
    }

    private static final class Etcd implements Store {
        private static final GetOption UNDER = GetOption.builder().isPrefix(true).build();
        private static final ByteSequence VALUE = ByteSequence.from("value", StandardCharsets.UTF_8);
        private final Client client;
        private final KV kv;
        private final PutOption leased;

        Etcd(String[] urls) throws Exception {
            client = Client.builder().endpoints(urls).maxInboundMessageSize(64 << 20).build();
            kv = client.getKVClient();
            leased = PutOption.builder().withLeaseId(client.getLeaseClient().grant(600).get().getID()).build();
        }

        private static ByteSequence path(String key) {
            return ByteSequence.from("java/" + key, StandardCharsets.UTF_8);
        }

        private static Op put(String key, ByteSequence value) {
            return Op.put(path(key), value, PutOption.DEFAULT);
        }

        private static Cmp unchanged(KeyValue entry) {
            return new Cmp(entry.getKey(), Cmp.Op.EQUAL, CmpTarget.modRevision(entry.getModRevision()));
        }

        private KeyValue get(String key) throws Exception {
            return kv.get(path(key)).get().getKvs().get(0);
        }

        public void setAll(List<String> keys) throws Exception {
            kv.txn().Then(keys.stream().map(key -> put(key, VALUE)).toArray(Op[]::new)).commit().get();
        }

        public void setBound(String key) throws Exception {
            kv.put(path(key), VALUE, leased).get();
        }

        public void replace(String key) throws Exception {
            require(kv.txn().If(unchanged(get(key))).Then(put(key, VALUE)).commit().get().isSucceeded());
        }

        public void swap(String a, String b) throws Exception {
            KeyValue first = get(a);
            KeyValue second = get(b);
            require(kv.txn().If(unchanged(first), unchanged(second))
                .Then(put(a, second.getValue()), put(b, first.getValue())).commit().get().isSucceeded());
        }

        /** jetcd has no condition on a range, so this one misses new keys. */
        public void count(String prefix, String key) throws Exception {
            Cmp[] all = kv.get(path(prefix), UNDER).get().getKvs().stream().map(Etcd::unchanged).toArray(Cmp[]::new);
            require(kv.txn().If(all).Then(put(key, VALUE)).commit().get().isSucceeded());
        }

        public AutoCloseable watch(String prefix, Semaphore updates) throws Exception {
            GetResponse present = kv.get(path(prefix), UNDER).get();
            present.getKvs(); // decodes them
            updates.release();
            long next = present.getHeader().getRevision() + 1;
            WatchOption after = WatchOption.builder().isPrefix(true).withRevision(next).build();
            return client.getWatchClient().watch(path(prefix), after, response -> updates.release());
        }

        public void close() {
            client.close();
        }
    }
}
