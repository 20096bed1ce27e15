package conclave;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.util.Collections;
import java.util.TreeMap;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.logging.Logger;
import org.junit.jupiter.api.Test;

class BlockingWatchTest extends TwoRooms {
    private final BlockingQueue<BlockingWatch.Update> updates = new LinkedBlockingQueue<>();

    /** Waits for the next update, and describes it. */
    private String next() throws InterruptedException {
        BlockingWatch.Update update = updates.take();
        TreeMap<String, Object> values = new TreeMap<>();
        update.getEntries().forEach((key, entry) -> values.put(key, entry.getValue()));
        return update.isSnapshot() ? "snapshot " + values : values + " deleted " + update.getDeleted();
    }

    private BlockingRoom joinThrough(Relay relay) throws Exception {
        return BlockingRoom.join(Collections.singletonList(relay.url()), name, true, TwoRooms::token);
    }

    @Test
    void aListenerGetsTheEntriesAndThenWholeTransactions() throws Exception {
        rival.set("job/1", "new");
        rival.set("jobs", 1);
        BlockingWatch watch = room.watch("job/", updates::add);
        rival.transact(tx -> {
            tx.delete("job/1");
            tx.set("job/2", 2);
            tx.set("job/3", 3);
            tx.set("other", 4);
            return null;
        });
        rival.set("job/2", 5);
        assertEquals("snapshot {job/1=new}", next());
        assertEquals("{job/2=2, job/3=3} deleted [job/1]", next());
        assertEquals(rival.entry("job/2").getRev(), updates.take().getEntries().get("job/2").getRev());

        watch.close();
        assertTrue(watch.isClosed());
        assertNull(watch.getCloseCause());
        rival.set("job/2", 6);
        room.watch("job/3", updates::add);
        assertEquals("snapshot {job/3=3}", next());
        assertRefused("bad_request", () -> room.watch("job/*", updates::add));
    }

    @Test
    void aListenerHasTheClassLoaderOfItsCaller() throws Exception {
        BlockingQueue<ClassLoader> seen = new LinkedBlockingQueue<>();
        try (URLClassLoader loader = new URLClassLoader(new URL[0])) {
            threads.submit(() -> {
                Thread.currentThread().setContextClassLoader(loader);
                return room.watch("", update -> seen.add(Thread.currentThread().getContextClassLoader()));
            }).get();
            assertEquals(loader, seen.take());
        }
    }

    @Test
    void aWatchLogsAnOutageOnce() throws Exception {
        BlockingQueue<String> warnings = new LinkedBlockingQueue<>();
        Logger logger = Logger.getLogger("conclave");
        logger.setFilter(record -> !record.getMessage().contains(name) || warnings.add(record.getMessage()));
        try (Relay relay = new Relay(server, threads); BlockingRoom relayed = joinThrough(relay)) {
            relayed.watch("job/", updates::add);
            assertEquals("snapshot {}", next());
            relay.setCut(true);
            assertTrue(warnings.take().contains("a watch is interrupted"));
            rival.set("job/1", 1);
            relay.setCut(false);
            assertEquals("{job/1=1} deleted []", next());
            assertNull(warnings.poll());
        } finally {
            logger.setFilter(null);
        }
    }

    @Test
    void aWatchEndsWithItsRoom() throws Exception {
        BlockingWatch watch = room.watch("", updates::add);
        room.close();
        while (!watch.isClosed()) {
            Thread.yield();
        }
        assertRefused("unavailable", () -> room.watch("", updates::add));
    }

    @Test
    void aWatchResumesAfterAnOutageAndReceivesOnlyItsPrefix() throws Exception {
        String large = String.join("", Collections.nCopies(30_000, "x"));
        rival.set("other/1", large);
        try (Relay relay = new Relay(server, threads); BlockingRoom relayed = joinThrough(relay)) {
            relayed.watch("job/", updates::add);
            relay.setCut(true);
            rival.set("job/1", 1);
            rival.set("other/2", large);
            rival.delete("job/1");
            relay.setCut(false);
            assertEquals("snapshot {}", next());
            assertEquals("{job/1=1} deleted []", next());
            assertEquals("{} deleted [job/1]", next());
            assertTrue(relay.received.get() < large.length(), relay.received + " bytes");
        }
    }

    @Test
    void aNewSessionArrivesAsASnapshot() throws Exception {
        rival.set("job/old", 1);
        try (Relay relay = new Relay(server, threads); BlockingRoom relayed = joinThrough(relay)) {
            relayed.watch("job/", updates::add);
            assertEquals("snapshot {job/old=1}", next());
            rival.close();
            room.close();
            relay.setCut(true);
            request("DELETE", "", null);
            request("PUT", "/stores/default/keys/job%2Fnew?lasting=true", "2");
            relay.setCut(false);
            assertEquals("snapshot {job/new=2}", next());

            request("DELETE", "", null);
            assertEquals("snapshot {}", next());
        }
    }

    @Test
    void aListenerMayBlockThrowAndCallTheRoom() throws Exception {
        CountDownLatch proceed = new CountDownLatch(1);
        room.watch("job/", update -> proceed.await());
        room.watch("job/", update -> {
            room.withLock("seen", 100, SECONDS, lock -> lock.add("seen", 1));
            updates.add(update);
            Thread.currentThread().interrupt();
            throw new IOException("this listener fails on purpose");
        });
        room.set("job/1", 1);
        assertEquals("snapshot {}", next());
        assertEquals("{job/1=1} deleted []", next());
        assertEquals(2L, room.get("seen"));
        proceed.countDown();
    }

    @Test
    void boundKeysEndWithTheirClient() throws Exception {
        rival.setBound("worker/1", "a");
        rival.transact(tx -> {
            tx.setBound("worker/2", "b");
            return null;
        });
        room.watch("worker/", updates::add);
        assertEquals("snapshot {worker/1=a, worker/2=b}", next());
        rival.close();
        assertEquals("{} deleted [worker/1, worker/2]", next());
    }

    @Test
    void aClientIsToldWhenItsBoundKeysAreGone() throws Exception {
        BlockingQueue<Boolean> rejoins = new LinkedBlockingQueue<>();
        room.onRejoin(() -> rejoins.add(room.setIfRev("worker/1", 0, "again")));
        room.setBound("worker/1", "a");
        request("DELETE", "", null);
        assertTrue(rejoins.take());
    }
}
