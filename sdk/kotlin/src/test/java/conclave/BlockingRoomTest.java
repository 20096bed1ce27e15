package conclave;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.Collections;
import java.util.Date;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Future;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class BlockingRoomTest extends TwoRooms {
    @Test
    void valuesArePlainJava() throws Exception {
        assertNull(room.get("k"));
        Object items = Arrays.asList("Zoë", 1L, 1.5, new BigDecimal("1e400"), true, null);
        Object value = Collections.singletonMap("all", items);
        room.set("k", value);
        assertEquals(value, rival.get("k"));
        assertTrue(rival.compareAndSet("k", rival.get("k"), 1));
        assertEquals(3, room.add("k", 2));
        assertRefused("bad_request", () -> room.set("k", new Date()));
        assertRefused("unauthenticated", () -> BlockingRoom.join(Collections.singletonList(server), name, true, null));
    }

    @Test
    void compareAndSetWritesOnlyOverTheExpectedValue() throws Exception {
        assertFalse(room.compareAndSet("k", "a", "b"));
        assertTrue(room.compareAndSet("k", null, "a"));
        assertFalse(rival.compareAndSet("k", null, "b"));
        assertFalse(room.<Boolean>withLock("job", 0, SECONDS, lock -> lock.compareAndSet("k", "b", "c")));
        assertTrue(room.<Boolean>withLock("job", 0, SECONDS, lock -> lock.compareAndSet("k", "a", "c")));
        assertEquals("c", rival.get("k"));
        request("PUT", "/stores/default/keys/k", "null");
        assertTrue(room.compareAndSet("k", room.get("k"), "d"));
    }

    @Test
    void threadsAndPeersTakeTurns() throws Exception {
        Callable<Object> buy = () -> {
            for (BlockingRoom each : Arrays.asList(room, rival, room, rival)) {
                each.withLock("stock", 100, SECONDS, lock -> {
                    lock.set("stock", (Long) lock.get("stock") - 1);
                    return lock.add("sold", 1);
                });
            }
            return null;
        };
        room.set("stock", 32);
        for (Future<Object> buyer : threads.invokeAll(Collections.nCopies(8, buy))) {
            buyer.get();
        }
        assertEquals(Arrays.asList(0L, 32L), Arrays.asList(room.get("stock"), room.get("sold")));
    }

    @Test
    void theWorkRunsOnTheCallingThreadAndItsExceptionFreesTheLock() throws Exception {
        assertSame(Thread.currentThread(), room.withLock("job", 0, SECONDS, lock -> Thread.currentThread()));
        IOException failure = new IOException();
        assertSame(failure, assertThrows(IOException.class, () -> room.withLock("job", 0, SECONDS, lock -> {
            assertRefused("locked", () -> rival.withLock("job", 0, SECONDS, other -> null));
            assertRefused("lock_timeout", () -> rival.withLock("job", 10, MILLISECONDS, other -> null));
            assertRefused("bad_request", () -> room.withLock("job", Long.MAX_VALUE, SECONDS, again -> null));
            throw failure;
        })));
        BlockingLock leaked = rival.withLock("job", 0, SECONDS, lock -> lock);
        assertTrue(leaked.isLost());
        assertThrows(LockLost.class, () -> leaked.set("k", 1));
    }

    @Test
    void aLostLockInterruptsItsThread() {
        LockLost lost = assertThrows(LockLost.class, () -> room.withLock("job", 0, SECONDS, lock -> {
            breakLock("job");
            Thread.sleep(100_000);
            return null;
        }));
        assertInstanceOf(InterruptedException.class, lost.getSuppressed()[0]);
        assertFalse(Thread.interrupted());
    }

    @Test
    void workThatIgnoresTheInterruptCanNeitherWriteNorSucceed() throws Exception {
        LockLost lost = assertThrows(LockLost.class, () -> room.withLock("job", 0, SECONDS, lock -> {
            assertFalse(lock.isLost());
            Future<Long> next = threads.submit(() -> room.withLock("job", 100, SECONDS, BlockingLock::getFence));
            breakLock("job");
            while (!Thread.interrupted()) {
                Thread.yield();
            }
            assertTrue(lock.isLost());
            assertThrows(LockLost.class, () -> lock.set("k", 1));
            assertThrows(TimeoutException.class, () -> next.get(200, MILLISECONDS));
            return "done";
        }));
        assertEquals(Collections.emptyList(), Arrays.asList(lost.getSuppressed()));
        assertNull(rival.get("k"));
    }

    @Test
    void theLossOfAnOuterLockStillInterruptsAfterAnInnerOne() {
        LockLost lost = assertThrows(LockLost.class, () -> room.withLock("outer", 0, SECONDS, outer -> {
            outer.withLock("inner", 0, SECONDS, inner -> {
                breakLock("outer");
                assertThrows(InterruptedException.class, () -> Thread.sleep(100_000));
                return assertThrows(LockLost.class, () -> inner.set("k", 1));
            });
            assertTrue(Thread.currentThread().isInterrupted());
            return null;
        }));
        assertEquals(Collections.emptyList(), Arrays.asList(lost.getSuppressed()));
        assertFalse(Thread.interrupted());
    }

    @Test
    void anInterruptEndsAWaitAndOutlastsWorkThatHasSucceeded() throws Exception {
        Thread caller = Thread.currentThread();
        rival.withLock("job", 0, SECONDS, held -> {
            threads.submit(() -> {
                while (caller.getState() == Thread.State.RUNNABLE) {
                    Thread.yield();
                }
                caller.interrupt();
            });
            return assertThrows(InterruptedException.class, () -> room.withLock("job", 100, SECONDS, lock -> null));
        });
        assertEquals("done", room.withLock("job", 100, SECONDS, lock -> {
            caller.interrupt();
            return "done";
        }));
        assertTrue(Thread.interrupted());
        assertFalse(rival.<Boolean>withLock("job", 0, SECONDS, BlockingLock::isLost));
    }

    @Test
    void closingTheRoomEndsTheWorkUnderItsLocks() throws Exception {
        CountDownLatch holds = new CountDownLatch(1);
        Future<LockLost> work = threads.submit(() -> assertThrows(LockLost.class, () ->
            room.withLock("job", 0, SECONDS, lock -> {
                holds.countDown();
                Thread.sleep(100_000);
                return null;
            })));
        holds.await();
        room.close();
        work.get();
        assertRefused("unavailable", () -> room.get("k"));
        assertRefused("unavailable", () -> room.withLock("job", 0, SECONDS, lock -> null));
        assertTrue(room.isClosed());
        assertNull(room.getCloseCause());
    }

    @Test
    void closingKeepsALockUntilItsWorkHasEnded() throws Exception {
        CountDownLatch holds = new CountDownLatch(1);
        AcquiredLock other = rival.acquire("other", 0, SECONDS);
        Future<?> waiter = threads.submit(() ->
            assertRefused("unavailable", () -> room.withLock("other", Long.MAX_VALUE, DAYS, lock -> null)));
        Future<String> work = threads.submit(() -> room.withLock("job", 0, SECONDS, lock -> {
            holds.countDown();
            assertThrows(InterruptedException.class, () -> Thread.sleep(100_000));
            waiter.get();
            assertRefused("unavailable", () -> room.acquire("new", 0, SECONDS));
            assertRefused("locked", () -> rival.acquire("job", 0, SECONDS));
            lock.set("saved", true);
            return "done";
        }));
        holds.await();
        room.close();
        assertEquals(true, rival.get("saved"));
        assertEquals("done", work.get());
        rival.acquire("job", 0, SECONDS).release();
        other.release();
    }

    @Test
    void closingWaitsNeitherForItsOwnThreadNorForHandles() throws Exception {
        AcquiredLock handle = room.acquire("handle", 0, SECONDS);
        room.withLock("job", 0, SECONDS, lock -> {
            room.close();
            assertRefused("locked", () -> rival.acquire("job", 0, SECONDS));
            return lock.add("n", 1);
        });
        rival.acquire("handle", 100, SECONDS).release();
        assertTrue(handle.isLost());
        assertThrows(LockLost.class, handle::release);
    }

    @Test
    void anInterruptThatWasSetBeforeALossRemains() {
        assertThrows(LockLost.class, () -> room.withLock("job", 0, SECONDS, lock -> {
            Thread.currentThread().interrupt();
            breakLock("job");
            while (!lock.isLost()) {
                Thread.yield();
            }
            return null;
        }));
        assertTrue(Thread.interrupted());
    }

    @Test
    void theLossOfTwoLocksLeavesNoInterrupt() {
        assertThrows(LockLost.class, () -> room.withLock("a", 0, SECONDS, a -> a.withLock("b", 0, SECONDS, b -> {
            request("DELETE", "", null);
            while (!a.isLost() || !b.isLost()) {
                Thread.yield();
            }
            return null;
        })));
        assertFalse(Thread.interrupted());
    }

    @Test
    void aPersistentRoomCarriesOnInTheNextSession() throws Exception {
        room.set("old", 1);
        AcquiredLock old = room.acquire("job", 0, SECONDS);
        CountDownLatch lost = new CountDownLatch(1);
        old.onLost(lost::countDown);
        request("DELETE", "", null);
        lost.await();
        assertThrows(LockLost.class, () -> old.set("k", 1));
        assertThrows(LockLost.class, old::release);
        // A call that overlaps the end of the session fails with it, so wait for the next one.
        while (!answers(room)) {
            Thread.yield();
        }
        assertEquals(1L, room.<Long>withLock("job", 100, SECONDS, lock -> lock.add("old", 1)));
        assertFalse(room.isClosed());
    }

    private static boolean answers(BlockingRoom room) throws Exception {
        try {
            room.get("k");
            return true;
        } catch (ConclaveException e) {
            assertNull(room.getCloseCause());
            return false;
        }
    }

    @Test
    void aRemovedPeerStaysClosedAndSaysWhy() throws Exception {
        rival.close();
        request("DELETE", "/peers/" + onlyPeer(), null);
        while (!room.isClosed()) {
            Thread.yield();
        }
        assertEquals("forbidden", room.getCloseCause().getCode());
        assertRefused("forbidden", () -> room.get("k"));
    }

    private String onlyPeer() throws IOException {
        String peers;
        do {
            peers = request("GET", "/peers", null);
        } while (peers.split("\"peer\":").length != 2);
        return peers.replaceAll("(?s).*\"peer\": ?\"([^\"]+)\".*", "$1");
    }

    @Test
    void anyThreadReleasesAnAcquiredLock() throws Exception {
        AcquiredLock lock = room.acquire("job", 0, SECONDS);
        lock.set("k", lock.getFence());
        assertRefused("locked", () -> room.acquire("job", 0, SECONDS));
        assertRefused("bad_request", () -> lock.acquire("job", 100, SECONDS));
        threads.submit(() -> {
            lock.release();
            return null;
        }).get();
        lock.release();
        assertThrows(LockLost.class, () -> lock.set("k", 0));
        try (AcquiredLock next = rival.acquire("job", 0, SECONDS)) {
            assertTrue(next.getFence() > (Long) next.get("k"));
        }
        room.acquire("job", 0, SECONDS).release();
    }

    @Test
    void keysAreDeletedExpireAndAreListedInPages() throws Exception {
        Map<String, Object> orders = new TreeMap<>();
        StringBuilder ops = new StringBuilder();
        for (long i = 0; i < 1100; i++) {
            orders.put("order/" + i, i);
            ops.append(",{\"do\":\"put\",\"key\":\"order/" + i + "\",\"value\":" + i + "}");
            if (i % 100 == 99) {
                request("POST", "/txn", "{\"then\":[" + ops.substring(1) + "]}");
                ops.setLength(0);
            }
        }
        room.set("order/a", 1, 1, SECONDS);
        room.add("order/b", 1, 1, SECONDS);
        assertTrue(room.compareAndSet("order/c", null, 1, 1, SECONDS));
        assertRefused("bad_request", () -> room.set("order/d", 1, 0, SECONDS));
        room.set("other", 1);
        room.delete("order/7");
        room.delete("order/7");
        orders.remove("order/7");
        while (rival.get("order/c") != null) {
            Thread.sleep(50);
        }
        assertEquals(orders, rival.list("order/"));
        assertEquals(orders.size() + 1, rival.list("").size());
    }
}
