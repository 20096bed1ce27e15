package conclave

import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.Timeout
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit.SECONDS
import kotlin.time.Duration.Companion.milliseconds

/** The client needs no thread that the application can use up. */
@Timeout(120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class BusyThreadsTest {
    private val cores = Runtime.getRuntime().availableProcessors()
    private val ioThreads = maxOf(64, cores)

    @Test
    fun `every onLost runs while the others block, and can call the room`() = roomTest {
        val room = BlockingRoom.join(listOf(server), roomName, true, null)
        val keys = List(ioThreads + 36) { "job$it" }
        val told = CountDownLatch(keys.size)
        val released = CountDownLatch(keys.size)
        for (key in keys) {
            val lock = room.acquire(key, 60, SECONDS)
            lock.onLost {
                told.countDown()
                told.await()
                if (runCatching { lock.release() }.exceptionOrNull() is LockLost) released.countDown()
            }
        }
        keys.forEach { breakLock(it) }
        assertTrue(released.await(60, SECONDS), "${told.count} callbacks have not run")
        assertEquals(1L, room.withLock(keys[0], 60, SECONDS) { it.add("n", 1) })
        room.close()
    }

    @Test
    fun `calls and timers work while all shared threads are blocked`() = roomTest {
        // After its delay, the unconfined coroutine runs on the default timer thread.
        val pools = listOf(Dispatchers.IO to ioThreads, Dispatchers.Default to cores, Dispatchers.Unconfined to 1)
        val testThread = Thread.currentThread()
        val done = CountDownLatch(1)
        try {
            for ((dispatcher, size) in pools) {
                val blocked = CountDownLatch(size)
                repeat(size) {
                    launch(dispatcher) {
                        while (Thread.currentThread() === testThread) delay(10)
                        blocked.countDown()
                        done.await()
                    }
                }
                blocked.await()
            }
            BlockingRoom.join(listOf(server), roomName, true) { "token" }.use { room ->
                assertEquals(1L, room.withLock("job", 60, SECONDS) { it.add("n", 1) })
            }
            val room = join()
            room.change<Int>("n") { 2 }
            room.withLock("job") {
                this@roomTest.launch {
                    assertRefused("lock_timeout", "not free") { room.withLock("job", 50.milliseconds) {} }
                }.join()
            }
        } finally {
            done.countDown()
        }
    }
}
