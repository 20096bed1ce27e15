package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.cancelAndJoin
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import kotlinx.serialization.KSerializer
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertFalse
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import java.lang.reflect.Proxy
import java.util.concurrent.CountDownLatch
import java.util.concurrent.TimeUnit
import kotlin.math.abs
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.seconds

class TransactionTest {
    @Test
    fun `a transaction over a prefix fills no more seats than there are`() = roomTest {
        val clients = List(6) { join() }
        val seated = clients.mapIndexed { i, room ->
            async { room.transact { tx -> (tx.entries<Int>("seat/").size < 2).also { if (it) tx.set("seat/$i", i) } } }
        }
        assertEquals(2, seated.awaitAll().count { it })
        val seen = clients[0].transact { tx ->
            tx.set("seat/early", 0)
            tx.deletePrefix("seat/")
            tx.set("seat/late", 1)
            tx.entries<Int>("seat/")
        }
        assertEquals(mapOf("seat/late" to 1), seen)
        assertEquals(listOf("seat/late"), clients[0].entries.value.map { it.key })
    }

    @Test
    fun `a transaction that throws, leaks or always loses writes nothing`() = roomTest {
        val (room, rival) = join() to join()
        assertTrue(runCatching { room.transact { it.set("k", 1).also { error("mine") } } }.isFailure)
        assertRefused("bad_request", "is over") { room.transact { it }.set("k", 1) }
        assertRefused("conflict", "others") {
            room.store("default", 8.seconds).transact { tx ->
                tx.set("k", tx.get<Int>("n"))
                runBlocking { rival.add("n", 1) }
            }
        }
        assertNull(room.fetch("k"))
    }

    @Test
    fun `a write that a transaction's block waits for times out, and is never sent`() = roomTest {
        val room = join()
        assertRefused("unavailable", "was not applied") {
            room.transact {
                runBlocking { withTimeout(20.seconds) { room.store("default", 100.milliseconds).set("k", 1) } }
            }
        }
        assertNull(room.fetch("k"))
    }

    @Test
    fun `a change that is cancelled while its function runs is never sent`() = roomTest {
        val room = join()
        val (runs, cancelled) = CompletableDeferred<Unit>() to CountDownLatch(1)
        val change = async {
            room.change<Boolean>("k") {
                runs.complete(Unit)
                cancelled.await(60, TimeUnit.SECONDS)
            }
        }
        runs.await()
        change.cancelAndJoin()
        cancelled.countDown()
        assertNull(room.fetch("k"))
    }

    @Test
    fun `edit can set, decline and delete, also in a row`() = roomTest {
        val room = join()
        val edits = listOf(Edit.Set(1), Edit.Keep, Edit.Set(2), Edit.Delete, Edit.Keep, Edit.Set(3), Edit.Keep)
        val results = edits.map { edit -> async(start = CoroutineStart.UNDISPATCHED) { room.edit<Int>("k") { edit } } }
        assertEquals(listOf(1, 1, 2, null, null, 3, 3), results.awaitAll())
        assertEquals(1L, room.entry("k")?.version)
    }

    @Test
    fun `an observer follows a persistent room and the sessions after it`() = roomTest {
        val observer = join { observe = true }
        join { lasting = true }.apply { set("k", 1) }.leave()
        assertEquals(1, observer.value<Int>("k").first { it != null })
        observer.peers.first { it.isEmpty() }
        assertFalse(observer.claim("k").isMine)
        assertRefused("bad_request", "observer") { observer.withLock("k") {} }
        assertTrue(abs(observer.time - System.currentTimeMillis()) < 30_000)
        join().apply { assertEquals(1, get<Int>("k")) }.end()
        observer.value<Int>("k").first { it == null }
        join().set("k", 2)
        observer.value<Int>("k").first { it == 2 }
    }

    @Test
    fun `a test can replace the room`() = roomTest {
        val written = mutableListOf<Any?>()
        val unused = Proxy.newProxyInstance(javaClass.classLoader, arrayOf(SharedRoom::class.java)) { _, method, _ ->
            error("unexpected call of ${method.name}")
        }
        val fake: SharedRoom = object : SharedRoom by unused as SharedRoom {
            override suspend fun <T> change(key: String, serializer: KSerializer<T>, transform: (T?) -> T) =
                transform(null).also { written += key to it }
        }
        fake.change<Int>("slide") { (it ?: 0) + 1 }
        assertEquals(listOf("slide" to 1), written)
    }
}
