package conclave

import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.async
import kotlinx.coroutines.awaitAll
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.launch
import okhttp3.OkHttpClient
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Test

/** Reads and releases, which are in flight together. */
class GroupTest {
    /** While it is shut, requests wait in [held], so nothing gets a response. */
    private class Gate : WebSocket.Factory {
        val held = Channel<String>(Channel.UNLIMITED)
        private val taken = mutableListOf<String>()
        private lateinit var socket: WebSocket

        @Volatile var isShut = false

        override fun newWebSocket(request: okhttp3.Request, listener: WebSocketListener): WebSocket {
            socket = OkHttpClient().newWebSocket(request, listener)
            return object : WebSocket by socket {
                override fun send(text: String) = synchronized(this@Gate) {
                    if (isShut) held.trySend(text).isSuccess else socket.send(text)
                }
            }
        }

        /** Returns the verbs of the next requests, without those that the client makes by itself. */
        suspend fun take(count: Int) = List(count) {
            var verb: String
            do {
                taken += held.receive()
                verb = taken.last().substringAfter("\"do\":\"").substringBefore('"')
            } while (verb == "ping" || verb == "validate")
            verb
        }

        fun open() = synchronized(this) {
            (taken + generateSequence { held.tryReceive().getOrNull() }).forEach(socket::send)
            isShut = false
        }
    }

    @Test
    fun `reads wait for earlier writes, and later writes for them`() = roomTest {
        val room = join()
        val values = (1..3).flatMap { n ->
            async(start = CoroutineStart.UNDISPATCHED) { room.set("k", n) }
            List(130) { async(start = CoroutineStart.UNDISPATCHED) { room.fetch("k")?.value.toString() } }
        }
        assertEquals((1..3).flatMap { n -> List(130) { "$n" } }, values.awaitAll())
    }

    @Test
    fun `releases do not wait for each other`() = roomTest {
        val gate = Gate()
        val room = join { webSocketFactory = gate }
        val holding = Channel<Unit>(Channel.UNLIMITED)
        val holders = List(8) { i ->
            async {
                assertRefused("stale_fence", "k$i") {
                    room.withLock("k$i") {
                        holding.send(Unit)
                        awaitCancellation()
                    }
                }
            }
        }
        repeat(8) { holding.receive() }
        gate.isShut = true
        room.core.scope.launch { room.core.locks.loseAll("so that all are released at one moment") }
        assertEquals(List(8) { "release" }, gate.take(8))
        gate.open()
        holders.awaitAll()
    }
}
