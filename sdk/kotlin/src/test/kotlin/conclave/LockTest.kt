package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import kotlinx.coroutines.withTimeout
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.fail
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.seconds

class LockTest {
    /** Runs an action under a lock. The room's thread notices nothing until shortly after the block has ended. */
    private suspend fun ConclaveRoom.lockWhileFrozen(action: () -> Unit) = withLock("job") {
        val (frozen, ended) = CountDownLatch(1) to CountDownLatch(1)
        core.scope.launch {
            frozen.countDown()
            ended.await()
            Thread.sleep(100)
        }
        frozen.await()
        try {
            action()
        } finally {
            ended.countDown()
        }
    }

    @Test
    fun `a holder that was frozen beyond its lease fails`() = roomTest {
        val room = join { grace = 2.seconds }
        assertRefused("stale_fence", UNCONFIRMED) { room.lockWhileFrozen { Thread.sleep(2_000) } }
    }

    @Test
    fun `a holder that is removed just before its release fails`() = roomTest {
        val room = join()
        assertRefused("stale_fence", "job") { room.lockWhileFrozen { delete("/peers/${room.peerId}") } }
    }

    @Test
    fun `a holder whose session ends just before its release fails`() = roomTest {
        val room = join()
        assertRefused("stale_fence", "job") { room.lockWhileFrozen { delete("") } }
    }

    @Test
    fun `a block that never suspends is cancelled when its lock is lost`() = roomTest {
        val room = join()
        for (context in listOf(coroutineContext, Dispatchers.Unconfined)) {
            assertRefused("stale_fence", "stage") {
                withContext(context) {
                    room.lock("stage") {
                        breakLock("stage")
                        repeat(6_000) {
                            ensureActive()
                            Thread.sleep(10)
                        }
                        fail("the block was not cancelled")
                    }
                }
            }
        }
    }

    @Test
    fun `only the handle carries the fence, and only until the block ends`() = roomTest {
        val room = join()
        val leaked = room.withLock("order") { held ->
            held.set("order", 1)
            held.store("shop").add("sold", 1)
            held.withLock("stock") { both -> both.transact { it.set("stock", it.get<Int>("order")) } }
            assertRefused("locked", "is locked") { room.set("order", 2) }
            held
        }
        assertRefused("stale_fence", "order") { leaked.set("other", 1) }
        assertEquals(listOf(1, 1), listOf(room.get<Int>("stock"), room.store("shop").get<Int>("sold")))
        assertNull(room.entry("other"))
    }

    @Test
    fun `a nested lock fails if the block waits for it, and warns if it may`() = roomTest {
        val room = join()
        val errors = room.errors.record()
        val queued = CompletableDeferred<Job>()
        room.withLock("k") {
            assertRefused("bad_request", "not reentrant") { room.withLock("other") { room.lock("k") {} } }
            queued.complete(async(Job()) { room.withLock("k") { it.set("k", 1) } })
            assertTrue("not reentrant" in errors.receive().message)
        }
        queued.await().join()
        assertEquals(1, room.get<Int>("k"))
    }

    @Test
    fun `a nested lock outside of the block's job gives up after the write timeout`() = roomTest {
        val room = join()
        val hasty = room.store("default", 100.milliseconds)
        room.withLock("k") {
            assertRefused("bad_request", "not reentrant") { async(Job()) { hasty.withLock("k") {} }.await() }
            assertRefused("bad_request", "not reentrant") {
                runBlocking { withTimeout(20.seconds) { hasty.withLock("k") {} } }
            }
        }
    }

    @Test
    fun `a nested lock queues for longer with its own limit, or in the form without a handle`() = roomTest {
        val room = join()
        val hasty = room.store("default", 100.milliseconds)
        val errors = room.errors.record()
        val queued = room.lock("k") {
            listOf(async(Job()) { hasty.lock("k") { 1 } }, async(Job()) { hasty.withLock("k", 60.seconds) { 2 } })
                .onEach { errors.receive() }
        }
        assertEquals(listOf(1, 2), queued.awaitAll())
    }

    @Test
    fun `a holder hears of its loss while the function of a change blocks`() = roomTest {
        val room = join()
        val (blocks, lost) = CompletableDeferred<Unit>() to CountDownLatch(1)
        val change = async(start = CoroutineStart.LAZY) {
            room.change<Boolean>("k") {
                blocks.complete(Unit)
                lost.await(20, TimeUnit.SECONDS)
            }
        }
        assertRefused("stale_fence", "stage") {
            room.withLock("stage") {
                change.start()
                blocks.await()
                breakLock("stage")
                try {
                    awaitCancellation()
                } finally {
                    lost.countDown()
                }
            }
        }
        assertTrue(change.await())
    }
}
