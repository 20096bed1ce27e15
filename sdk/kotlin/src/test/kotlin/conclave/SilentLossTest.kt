package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.async
import kotlinx.coroutines.flow.flowOf
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Test
import java.util.concurrent.CompletableFuture

class SilentLossTest {
    /** Without the suppression, none of the refused calls would compile. */
    @Suppress("DEPRECATION_ERROR")
    @Test
    fun `a lone collection resolves to an overload that does not compile`() = roomTest {
        val room = join()
        val shared: SharedStore = room
        val list = listOf("a")
        val calls = listOf<suspend () -> Unit>(
            { room.append("k", list) },
            { room.remove("k", setOf("a")) },
            { room.append("k", list, unique = true) },
            { shared.append("k", list) },
            { shared.remove("k", list) },
            { room.transact { it.append("k", list) } },
            { room.transact { it.remove("k", list) } },
        )
        for (call in calls) assertRefused("bad_request", "*list.toTypedArray()") { call() }
        room.append("k", *list.toTypedArray())
        room.append<List<String>>("k", list)
        assertEquals("""["a",["a"]]""", room.entry("k")?.value.toString())
    }

    @Test
    fun `an update with null is refused`() = roomTest {
        val room = join()
        room.set("k", 1)
        val patch: Map<String, Int>? = null
        assertRefused("bad_request", "use set") { room.update("k", patch) }
        assertRefused("bad_request", "use set") { room.transact { it.update("k", patch) } }
        assertEquals(1, room.get<Int>("k"))
    }

    @Test
    fun `work that would outlive its lock is refused`() = roomTest {
        val room = join()
        for (result in listOf(flowOf(1), CompletableDeferred<Int>(), CompletableFuture<Int>())) {
            assertRefused("bad_request", "would run without the lock") { room.withLock<Any>("k") { result } }
            assertRefused("bad_request", "would run without the lock") { room.lock<Any>("k") { result } }
        }
        assertEquals(1, room.withLock("k") { async { 1 } }.await())
        assertEquals(null, room.withLock("k") { room.value<Int>("k") }.value)
    }
}
