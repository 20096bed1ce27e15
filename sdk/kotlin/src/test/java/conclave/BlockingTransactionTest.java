package conclave;

import static java.util.concurrent.TimeUnit.DAYS;
import static java.util.concurrent.TimeUnit.SECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class BlockingTransactionTest extends TwoRooms {
    private final AtomicInteger runs = new AtomicInteger();

    @Test
    void workersCompleteEachJobOnce() throws Exception {
        room.transact(tx -> {
            for (int job = 0; job < 40; job++) {
                tx.set("job/" + job, job);
            }
            return null;
        });
        List<Callable<Object>> workers = new ArrayList<>();
        for (BlockingRoom each : Arrays.asList(room, rival, room, rival)) {
            workers.add(() -> {
                for (String job : each.list("job/").keySet()) {
                    each.transact(tx -> {
                        Object payload = tx.get(job);
                        if (payload != null) {
                            tx.delete(job);
                            tx.set("done/" + job, payload, 1, DAYS);
                            tx.add("count", 1);
                        }
                        return null;
                    });
                }
                return null;
            });
        }
        for (Future<Object> worker : threads.invokeAll(workers)) {
            worker.get();
        }
        assertEquals(40L, room.get("count"));
        assertEquals(40, room.list("done/").size());
        assertEquals(0, room.list("job/").size());
    }

    @Test
    void theWorkMayUseSeveralThreads() throws Exception {
        CyclicBarrier start = new CyclicBarrier(4);
        for (int round = 1; round <= 200; round++) {
            room.transact(tx -> {
                Callable<Object> part = () -> {
                    start.await();
                    for (int i = 0; i < 25; i++) {
                        tx.add("count", 1);
                    }
                    return null;
                };
                for (Future<Object> done : threads.invokeAll(Collections.nCopies(4, part))) {
                    done.get();
                }
                return null;
            });
            assertEquals(100L * round, room.get("count"));
        }
    }

    @Test
    void aPatternIsRefusedAsAPrefix() throws Exception {
        room.set("job/1", 1);
        assertRefused("bad_request", () -> room.list("job/*"));
        room.transact(tx -> {
            assertRefused("bad_request", () -> tx.list("job/*"));
            assertRefused("bad_request", () -> tx.deletePrefix("job/*"));
            return null;
        });
    }

    @Test
    void theWorkRunsOnTheCallingThreadAndSeesItsWrites() throws Exception {
        room.set("a/2", "old");
        room.set("b/1", "old");
        Thread caller = Thread.currentThread();
        BlockingTransaction kept = room.transact(tx -> {
            assertSame(caller, Thread.currentThread());
            tx.set("a/1", 1);
            tx.deletePrefix("b/");
            assertEquals("{a/1=1, a/2=old}", tx.list("a/").toString());
            assertNull(tx.get("b/1"));
            return tx;
        });
        assertEquals("{a/1=1, a/2=old}", rival.list("").toString());
        assertRefused("bad_request", () -> kept.set("late", 1));
    }

    /** Runs work whose first run is followed by a write of the rival, and asserts that it runs a second time. */
    private void assertRunsAgain(
            BlockingTransaction.Work<?> before, Callable<?> write, BlockingTransaction.Work<?> after) throws Exception {
        runs.set(0);
        room.transact(tx -> {
            before.run(tx);
            if (runs.incrementAndGet() == 1) {
                write.call();
            }
            tx.set("copy", String.valueOf(after.run(tx)));
            return null;
        });
        assertEquals(2, runs.get());
    }

    @Test
    void aChangeOfWhatWasReadRunsTheWorkAgain() throws Exception {
        assertRunsAgain(tx -> tx.get("p/1"), () -> rival.add("p/1", 1), tx -> null);
        assertRunsAgain(tx -> tx.get("p/1"), () -> rival.add("p/1", 1), tx -> null);
        assertRunsAgain(tx -> tx.list("p/"), () -> rival.add("p/2", 1), tx -> null);
        // A later list has a newer entry, or lacks the key, and must not hide the change.
        assertRunsAgain(tx -> tx.get("p/1"), () -> rival.add("p/1", 1) + rival.add("p/2", 1), tx -> tx.list("p/"));
        assertRunsAgain(tx -> tx.get("p/1"), () -> rival.deleteIfRev("p/1", rival.entry("p/1").getRev()),
            tx -> tx.list("p/"));
    }

    @Test
    void aListOfSeveralPagesIsOneCondition() throws Exception {
        for (int part = 0; part < 12; part++) {
            String prefix = "p/" + part + "/";
            room.transact(tx -> {
                for (int i = 0; i < 100; i++) {
                    tx.set(prefix + i, i);
                }
                return null;
            });
        }
        assertRunsAgain(tx -> tx.list("p/"), () -> rival.add("p/0/0", 1), tx -> null);
        assertEquals(1200, room.<Integer>transact(tx -> tx.list("p/").size()));
    }

    @Test
    void anExceptionWritesNothingAndIsUnchanged() throws Exception {
        Exception[] kinds = {new IOException(), new IllegalStateException(), new InterruptedException()};
        for (Exception thrown : kinds) {
            assertSame(thrown, assertThrows(Exception.class, () -> room.transact(tx -> {
                tx.set("k", tx.get("other") == null);
                throw thrown;
            })));
        }
        assertNull(room.get("k"));
    }

    @Test
    void anExceptionAboutAStateThatNeverExistedRunsTheWorkAgain() throws Exception {
        Callable<Object> both = () -> rival.transact(tx -> {
            tx.add("a", 1);
            tx.add("b", 1);
            return null;
        });
        both.call();
        assertRunsAgain(tx -> tx.get("a"), both, tx -> {
            assertEquals(tx.get("a"), tx.get("b"));
            return null;
        });
    }

    @Test
    void workThatOnlyReadsBusyKeysRunsTwice() throws Exception {
        BlockingTransaction.Work<String> work = tx -> {
            runs.incrementAndGet();
            String seen = tx.get("a") + " " + tx.get("b");
            rival.add("a", 1);
            return seen;
        };
        assertEquals("1 null", room.transact(work));
        assertEquals("3 null", room.withLock("job", 0, SECONDS, lock -> lock.transact(work)));
        assertEquals(4, runs.get());
    }

    @Test
    void aConflictOverValuesThatFitNoResponseRunsTheWorkAgain() throws Exception {
        String large = String.join("", Collections.nCopies(60_000, "x"));
        for (int key = 0; key < 40; key++) {
            rival.set("large/" + key, large);
        }
        room.transact(tx -> {
            for (int key = 0; key < 40; key++) {
                tx.get("large/" + key);
            }
            if (runs.incrementAndGet() == 1) {
                rival.set("large/0", large + "y");
            }
            return null;
        });
        assertEquals(2, runs.get());
    }

    @Test
    void endlessConflictsEndWithAnErrorThatIsSafeToRetry() {
        ConclaveException error = assertThrows(ConclaveException.class, () -> room.transact(tx -> {
            tx.set("copy", String.valueOf(tx.get("n")));
            return rival.add("n", 1);
        }));
        assertEquals("conflict", error.getCode());
        assertEquals(Retry.SAFE, error.getRetry());
    }

    @Test
    void aLocksTransactionIsFenced() throws Exception {
        AcquiredLock lock = room.acquire("job", 0, SECONDS);
        lock.transact(tx -> {
            tx.set("job", "running");
            tx.add("n", 1);
            return null;
        });
        assertThrows(LockLost.class, () -> lock.transact(tx -> {
            tx.add("n", 1);
            if (runs.incrementAndGet() == 1) {
                breakLock("job");
            }
            return null;
        }));
        assertThrows(LockLost.class, lock::release);
        assertEquals("{job=running, n=1}", rival.list("").toString());
    }

    @Test
    void aWriteCanDependOnARevision() throws Exception {
        BlockingEntry absent = room.entry("k");
        assertFalse(absent.exists());
        assertEquals(0, absent.getRev());
        assertTrue(room.setIfRev("k", 0, "a"));
        assertFalse(rival.setIfRev("k", 0, "b"));
        BlockingEntry first = rival.entry("k");
        assertEquals("a", first.getValue());
        assertTrue(rival.setIfRev("k", first.getRev(), "a", 1, DAYS));
        assertFalse(room.setIfRev("k", first.getRev(), "c"));
        assertFalse(room.deleteIfRev("k", first.getRev()));
        assertFalse(room.<Boolean>withLock("job", 0, SECONDS, lock -> lock.deleteIfRev("k", 0)));
        assertTrue(room.<Boolean>withLock("job", 0, SECONDS, lock -> lock.deleteIfRev("k", lock.entry("k").getRev())));
        assertEquals(Collections.emptyMap(), room.list(""));
    }

    @Test
    void noSignatureHasAKotlinType() {
        List<Class<?>> types = Arrays.asList(BlockingRoom.class, AcquiredLock.class, BlockingEntry.class,
            BlockingTransaction.class, BlockingWatch.class, BlockingWatch.Listener.class, BlockingWatch.Update.class);
        for (Class<?> type : types) {
            for (Method method : type.getMethods()) {
                boolean isInternal = method.isSynthetic() || method.getName().contains("$");
                assertFalse(!isInternal && method.toGenericString().contains("kotlin"), method.toGenericString());
            }
        }
    }
}
