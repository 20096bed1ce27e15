package conclave

import kotlinx.coroutines.awaitCancellation
import kotlinx.serialization.json.JsonPrimitive
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Test
import java.net.InetAddress
import java.net.ServerSocket
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.seconds

class BadInputTest {
    @Test
    fun `bad values are refused, and the room keeps working`() = roomTest {
        val room = join()
        assertRefused("bad_request", "NaN") { room.set("k", Double.NaN) }
        assertRefused("bad_request", "Infinity") { room.set("k", JsonPrimitive(Double.POSITIVE_INFINITY)) }
        assertRefused("bad_request", "NaN") { room.add("k", Float.NaN) }
        assertRefused("limit_exceeded", "more than 65536") { room.set("k", "x".repeat(1 shl 20)) }
        assertRefused("limit_exceeded", "2 MiB") { room.set("k", "x".repeat(3 shl 20)) }
        assertRefused("bad_request", "key") { room.set("", 1) }
        assertNull(room.entry("k"))
        room.set("k", "text")
        assertRefused("wrong_type", "\"k\"") { room.get<Int>("k") }
        assertRefused("wrong_type", "\"k\"") { room.change<Int>("k") { 1 } }
        room.set("k", "12")
        assertRefused("wrong_type", "it is a string") { room.get<Int>("k") }
    }

    @Test
    fun `a pattern is refused as a prefix`() = roomTest {
        val room = join()
        assertRefused("bad_request", "is a pattern") { room.changes("vote/*") }
        assertRefused("bad_request", "is a pattern") { room.transact { it.deletePrefix("vote/*") } }
    }

    @Test
    fun `the shortest wait for a held lock ends with lock_timeout`() = roomTest {
        val (holder, other) = join() to join()
        holder.lock("k") { assertRefused("lock_timeout", "") { other.lock("k", 1.milliseconds) { } } }
    }

    @Test
    fun `bad addresses name the cause`() = roomTest {
        assertRefused("bad_request", "not a URL") { join { servers("n1.example.com") } }
        assertRefused("bad_request", "at least one") { join { servers(emptyList()) } }
        for (name in listOf("..", "a*", "a\n", "a\u0085", "é".repeat(129))) {
            assertRefused("bad_request", "name of a room") { joinRoom(name) { servers(server) } }
        }
        assertRefused("not_found", "HTTP 404") { join { servers("$server/v1/wrong") } }
        ServerSocket(0, 1, InetAddress.getByName("127.0.0.1")).use { silent ->
            assertRefused("unavailable", "could not join within 1s") {
                join {
                    servers("http://127.0.0.1:${silent.localPort}")
                    joinTimeout = 1.seconds
                }
            }
        }
    }

    @Test
    fun `a token function that hangs does not hang the join`() = roomTest {
        assertRefused("unavailable", "token function") {
            join {
                token { awaitCancellation() }
                joinTimeout = 1.seconds
            }
        }
    }

    @Test
    fun `an exception of the function of change reaches only its caller`() = roomTest {
        val room = join()
        assertEquals("mine", runCatching { room.change<Int>("n") { error("mine") } }.exceptionOrNull()?.message)
        assertEquals(1, room.change<Int>("n") { (it ?: 0) + 1 })
    }

    @Test
    fun `calls after leave fail`() = roomTest {
        val room = join().apply { leave() }
        assertEquals(Status.Closed(null), room.status.value)
        assertRefused("unavailable", "left") { room.set("k", 1) }
        assertRefused("unavailable", "left") { room.lock("k") {} }
    }
}
