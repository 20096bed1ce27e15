package conclave

import kotlinx.coroutines.flow.first
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Test

class LargeRoomTest {
    @Test
    fun `unwatched keys and topics are refused, or fetched`() = roomTest {
        val room = join { watch = Watch(keys = listOf("q/*"), topics = listOf("chat"), ownLocks = true) }
        room.add("n", 2)
        assertEquals("2", room.fetch("n")?.value?.toText())
        assertNull(room.fetch("absent"))
        val calls = listOf<suspend () -> Unit>(
            { room.get<Int>("n") },
            { room.value<Int>("n") },
            { room.changes() },
            { room.change<Int>("n") { 0 } },
            { room.lock("n") {} },
            { room.claim("n") },
            { room.store("notes").entries },
            { room.messages<Int>("n") },
            { room.kept<Int>("n") },
            { room.presence },
        )
        for (call in calls) assertRefused("bad_request", "not watched", call)
        room.lock("q/1") { room.set("q/1", 1) }
        assertEquals(listOf("q/1"), room.entries.value.map { it.key })
    }

    @Test
    fun `a kept message names its sender, and one of another type is skipped`() = roomTest {
        val room = join {
            name = "Ada"
            keep = mapOf("chat" to 5)
        }
        val errors = room.errors.record()
        room.send("chat", 1)
        room.send("chat", "hello")
        assertEquals(listOf("Ada" to "hello"), room.kept<String>("chat").value.map { it.name to it.data })
        assertEquals("wrong_type", errors.receive().code)
    }

    @Test
    fun `a tally ends with its collector, and reports a refusal`() = roomTest {
        val room = join()
        // One connection may have only 32 at a time.
        repeat(40) { assertEquals(0, room.tally("$it/").first()?.total) }
        assertRefused("bad_request", "prefix") { room.tally("*").first() }
    }

    @Test
    fun `a host removes a peer and ends the session`() = roomTest {
        val host = join()
        val guest = join()
        host.setRole(guest.peerId, "moderator")
        assertEquals("moderator", host.peers.value.last().role)
        host.removePeer(guest.peerId, bar = false)
        assertEquals(1, host.peerCount.value)
        host.end()
        assertEquals("session_ended", (host.status.first { it is Status.Closed } as Status.Closed).error?.code)
    }
}
