package conclave

import conclave.realtimekit.RateLimit
import conclave.realtimekit.RtkStore
import conclave.realtimekit.RtkStores
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.channels.Channel
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Assertions.assertSame
import org.junit.jupiter.api.Test
import java.io.File

class RealtimeKitTest {
    private fun ConclaveRoom.stores() = RtkStores(this, Dispatchers.Default)

    private fun RtkStore.record(key: String = RtkStore.WILDCARD_KEY) =
        Channel<Pair<String, Any?>>(Channel.UNLIMITED).also { subscribe(key) { k, value -> it.trySend(k to value) } }

    @Test
    fun `every write shows at once and reaches the others`() = roomTest {
        val ada = join().stores().create("polls")
        val heard = join().stores().get("polls").record()
        val own = ada.record()
        for (value in listOf(null, 0, false, "", 1L shl 60, 0.5, listOf(1))) {
            ada.set("k", value)
            assertEquals(mapOf("k" to value), ada.getAll())
            assertEquals("k" to value, heard.receive())
        }
        ada.update("k", listOf(2))
        assertEquals(listOf(1, 2), ada.get("k"))
        assertEquals("k" to listOf(1, 2), heard.receive())
        ada.bulkSet(mapOf("a" to mapOf("x" to 1), "b" to 2))
        assertEquals(setOf("a" to mapOf("x" to 1), "b" to 2), setOf(heard.receive(), heard.receive()))
        ada.update("a", mapOf("y" to 2))
        assertEquals("a" to mapOf("x" to 1, "y" to 2), heard.receive())
        ada.bulkDelete(listOf("a", "b"))
        assertEquals(setOf("a" to null, "b" to null), setOf(heard.receive(), heard.receive()))
        ada.delete("k", emit = true)
        assertEquals("k" to null, heard.receive())
        assertEquals("k" to null, own.receive())
        assertEquals(emptyMap<String, Any?>(), ada.getAll())
    }

    @Test
    fun `local changes stay local until a refresh`() = roomTest {
        val stores = join().apply { store("polls").set("shared", 1) }.stores()
        val store = stores.create("polls")
        store.set("a", listOf(1), sync = false)
        store.update("a", listOf(2), sync = false)
        store.delete("shared", sync = false)
        assertEquals(mapOf("a" to listOf(1, 2)), store.getAll())
        store.populate(mapOf("b" to 2))
        assertEquals(mapOf("b" to 2), store.getAll())
        store.clear()
        assertEquals(emptyMap<String, Any?>(), store.getAll())
        assertSame(stores.stores["polls"], stores.refresh("polls"))
        assertEquals(mapOf("shared" to 1), store.getAll())
        assertRefused("not_found", "other") { stores.refresh("other") }
        assertRefused("bad_request", "reserved") { stores.create("__rtk_plugins__") }
    }

    @Test
    fun `refusals are reported and undone`() = roomTest {
        val room = join()
        val errors = room.errors.record()
        val store = room.stores().create("polls")
        val heard = store.record()
        store.set("k", Double.NaN)
        store.set("k", Any())
        store.set("k", "x".repeat(1 shl 20))
        assertEquals(listOf("bad_request", "bad_request", "limit_exceeded"), List(3) { errors.receive().code })
        assertEquals("k" to null, heard.receive())
        store.updateRateLimits(1, 3600)
        store.updateBulkRateLimits(0, 3600)
        assertEquals(RateLimit(1, 3600) to RateLimit(0, 3600), store.rateLimits to store.bulkRateLimits)
        store.set("k", 1)
        store.set("k", 2)
        store.bulkDelete(listOf("k"))
        assertEquals(listOf("rate_limited", "rate_limited"), List(2) { errors.receive().code })
        assertEquals(1, store.get("k"))
    }

    @Test
    fun `unsubscribe removes one listener or all of a key`() = roomTest {
        val room = join()
        val store = room.stores().create("polls")
        val removed = store.record("a")
        val listener: (String, Any?) -> Unit = { key, value -> removed.trySend(key to value) }
        store.subscribe("b", listener)
        val kept = store.record("b")
        store.unsubscribe("a")
        store.unsubscribe("b", listener)
        room.store("polls").set("a", 1)
        room.store("polls").set("b", 2)
        assertEquals("b" to 2, kept.receive())
        assertNull(removed.tryReceive().getOrNull())
    }

    @Test
    fun `a page with the TypeScript adapter shares the store`() = roomTest {
        val room = join()
        val name = "polls & más\t😀"
        val store = room.stores().create(name)
        val heard = store.record()
        val page = ProcessBuilder("node", "src/test/page.mjs", server, roomName).redirectErrorStream(true)
            .redirectOutput(File("target/page.log")).start()
        try {
            assertEquals("people" to listOf("page"), heard.receive())
            store.update("people", listOf("phone 😀", null, 0.5))
            assertEquals("seen" to """["page","phone 😀",null,0.5]""", heard.receive())
        } finally {
            page.destroy()
        }
    }
}
