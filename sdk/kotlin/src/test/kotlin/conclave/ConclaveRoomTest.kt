package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.flow.first
import kotlinx.serialization.Serializable
import kotlinx.serialization.json.Json
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertFalse
import org.junit.jupiter.api.Assertions.assertInstanceOf
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import java.io.ByteArrayOutputStream
import java.io.PrintStream
import java.util.concurrent.CountDownLatch
import kotlin.time.Duration
import kotlin.time.Duration.Companion.minutes

class ConclaveRoomTest {
    @Serializable
    data class Poll(val votes: Int, val price: Double)

    @Test
    fun `an entry shows its deadline`() = roomTest {
        val room = join()
        room.set("offer", 1, ttl = 10.minutes)
        room.set("price", 1)
        val left = checkNotNull(room.entry("offer")?.expiresAt) - room.time
        assertTrue(left in 300_000L..900_000L, "$left ms are left")
        assertEquals(room.entry("offer")?.expiresAt, room.fetch("offer")?.expiresAt)
        assertNull(room.entry("price")?.expiresAt)
    }

    @Test
    fun `another client reads the exact digits and characters`() = roomTest {
        val text = """[12345678901234567890123,1.50,"😀","\ud83d"]"""
        join().set("k", Json.parseToJsonElement(text))
        assertEquals(text, join().entry("k")?.value?.toText())
    }

    @Test
    fun `a typed change keeps what its type cannot hold, or refuses`() = roomTest {
        val room = join()
        room.set("poll", Json.parseToJsonElement("""{"votes":1,"price":1.50,"id":12345678901234567890123}"""))
        assertEquals(Poll(2, 1.5), room.change<Poll>("poll") { it!!.copy(votes = 2) })
        assertEquals("""{"votes":2,"price":1.50,"id":12345678901234567890123}""", room.entry("poll")?.value?.toText())
        room.set("ids", listOf(9007199254740993))
        assertRefused("wrong_type", "round") { room.change<List<Double>>("ids") { ids -> ids!!.map { it + 2 } } }
    }

    @Test
    fun `a value of the wrong type is reported, and ends no flow`() = roomTest {
        val room = join()
        val errors = room.errors.record()
        val values = room.value<Int>("n").record()
        val messages = room.messages<Int>("n").record()
        assertNull(values.receive())
        room.set("n", "text")
        assertEquals("wrong_type", errors.receive().code)
        room.set("n", 2)
        assertEquals(2, values.receive())
        room.send("n", "text", echo = true)
        room.send("n", 3, to = Recipients(peers = listOf(room.peerId)), echo = true)
        assertEquals(3, messages.receive().data)
        assertEquals(room.value<Int>("n"), room.value<Int>("n"))
    }

    @Test
    fun `entries and changes keep their order`() = roomTest {
        val room = join()
        val changes = room.changes("a").record()
        for (key in listOf("az", "b", "aa", "az")) room.set(key, 1)
        assertEquals(listOf("az", "b", "aa"), room.entries.value.map { it.key })
        assertEquals(listOf("az", "aa", "az"), List(3) { changes.receive().key })
    }

    @Test
    fun `queued sets of a key are all applied, and a refused one does not take the others with it`() = roomTest {
        val room = join()
        val gate = CountDownLatch(1)
        val blocker =
            async(start = CoroutineStart.UNDISPATCHED) { room.change<Int>("gate") { 1.also { gate.await() } } }
        val sets = listOf("a", "b", "x".repeat(1 shl 20)).map {
            async(start = CoroutineStart.UNDISPATCHED) { runCatching { room.set("k", it) }.isSuccess }
        }
        gate.countDown()
        blocker.await()
        assertEquals(listOf(true, true, false), sets.awaitAll())
        assertEquals("b" to 2L, room.get<String>("k") to room.entry("k")?.version)
    }

    @Test
    fun `losing a lock cancels its block`() = roomTest {
        val room = join()
        val entered = CompletableDeferred<Unit>()
        val holder = async {
            runCatching {
                room.lock<Unit>("stage") {
                    entered.complete(Unit)
                    awaitCancellation()
                }
            }
        }
        entered.await()
        assertRefused("locked", "stage") { room.lock("stage", wait = Duration.ZERO) {} }
        room.leave()
        assertInstanceOf(LockLost::class.java, holder.await().exceptionOrNull())
        assertEquals("next", join().lock("stage") { "next" })
    }

    @Test
    fun `the same person takes over a claim, and others cannot`() = roomTest {
        val (old, new, other) = listOf("ada", "ada", "bob").map { join { ref = it } }
        assertTrue(old.claim("seat").take())
        assertFalse(other.claim("seat").take())
        assertTrue(new.claim("seat").take())
        assertEquals(new.peerId, old.claim("seat").state.first { !it.isMine }.holder)
    }

    @Test
    fun `the example runs`() {
        val original = System.out
        val output = ByteArrayOutputStream()
        System.setOut(PrintStream(output))
        try {
            example.main(arrayOf(server))
        } finally {
            System.setOut(original)
        }
        assertEquals("votes: 2, on stage: Ada", output.toString().trim())
    }
}
