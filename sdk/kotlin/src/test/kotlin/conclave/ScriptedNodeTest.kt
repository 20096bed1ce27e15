package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.asCoroutineDispatcher
import kotlinx.coroutines.async
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.launch
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.jsonObject
import okhttp3.Protocol
import okhttp3.Request
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import okio.ByteString
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Test
import java.io.IOException
import java.util.concurrent.Executors
import kotlin.time.Duration.Companion.seconds

/** A node whose frames the test writes, for orders of events that a real one cannot be made to produce. */
private class ScriptedNode : WebSocket.Factory {
    private val requests = Channel<JsonObject>(Channel.UNLIMITED)
    val closeCodes = Channel<Int>(Channel.UNLIMITED)

    @Volatile private lateinit var latest: Pair<WebSocket, WebSocketListener>

    override fun newWebSocket(request: Request, listener: WebSocketListener): WebSocket {
        val socket = object : WebSocket {
            override fun request() = request

            override fun queueSize() = 0L

            override fun send(text: String) = requests.trySend(Json.parseToJsonElement(text).jsonObject).isSuccess

            override fun send(bytes: ByteString) = false

            private var isClosed = false

            override fun close(code: Int, reason: String?): Boolean {
                if (isClosed) return false
                isClosed = true
                closeCodes.trySend(code)
                listener.onClosing(this, code, "")
                return true
            }

            override fun cancel() = Unit
        }
        latest = socket to listener
        val response = Response.Builder().request(request).protocol(Protocol.HTTP_1_1).code(101).message("").build()
        listener.onOpen(socket, response)
        return socket
    }

    /** Returns the next request, and answers the pings before it. */
    suspend fun next(): JsonObject {
        while (true) {
            val request = requests.receive()
            if (request.string("do") != "ping") return request
            say("""{"id":${request["id"]},"ok":{}}""")
        }
    }

    fun say(frame: String) = latest.let { (socket, listener) -> listener.onMessage(socket, frame) }

    fun close(code: Int) = latest.let { (socket, listener) -> listener.onClosing(socket, code, "") }

    fun cut() = latest.let { (socket, listener) -> listener.onFailure(socket, IOException("cut"), null) }

    suspend fun welcome(fields: String): JsonObject = next().also {
        assertEquals("hello", it.string("do"))
        say("""{"id":${it["id"]},"ok":{$fields,$WELCOME}}""")
        say("""{"snapshot":{$fields},"more":false,"rev":1}""")
    }

    suspend fun refuse(reason: String): JsonObject = next().also {
        val error = """{"code":"unauthenticated","retry":"never","details":{"reason":"$reason"}}"""
        say("""{"id":${it["id"]},"error":$error}""")
    }
}

private const val WELCOME = """"rev":1,"now":"2026-07-01T12:00:00.000Z""""
private const val PEER = """"session":"s1","peer":"p1","resume_key":"k""""

private fun CoroutineScope.launchNow(block: suspend CoroutineScope.() -> Unit) =
    launch(start = CoroutineStart.UNDISPATCHED, block = block)

class ScriptedNodeTest {
    @Test
    fun `a backend watches no entries, outlasts an unknown key with fresh tokens, and ends when revoked`() = roomTest {
        val node = ScriptedNode()
        var tokens = 0
        val joining = async {
            join {
                webSocketFactory = node
                isBlocking = true
                lasting = true
                heartbeatTimeout = 6.seconds
                token { "t${++tokens}" }
            }
        }
        val hello = node.welcome(PEER)
        assertEquals("""[{"types":["lock","peer","session"]}]""", hello["watch"].toString())
        assertEquals(6_000, hello.long("heartbeat_timeout_ms"))
        val room = joining.await()
        val statuses = room.statusChanges.record()
        node.cut()
        assertEquals(listOf(null, "t2", "t3", "t4"), List(4) { node.refuse("unknown_key").string("token") })
        assertEquals(listOf("t5", "t6"), List(2) { node.refuse("revoked").string("token") })
        assertEquals("revoked", List(2) { statuses.receive() }.last().let { (it as Status.Closed).error?.reason })
    }

    @Test
    fun `a server's close frame is answered, and not with the code that makes the peer leave`() = roomTest {
        val node = ScriptedNode()
        val joining = async { join { webSocketFactory = node } }
        node.welcome(PEER)
        joining.await()
        node.close(4002)
        assertEquals(4000, node.closeCodes.receive())
    }

    @Test
    fun `a caller whose dispatcher is busy during the join still gets the first messages`() = roomTest {
        val node = ScriptedNode()
        Executors.newSingleThreadExecutor().asCoroutineDispatcher().use { busy ->
            val greeting = async(busy) { join { webSocketFactory = node }.messages<String>("hello").first().data }
            val hello = node.next()
            launch(busy) { Thread.sleep(MESSAGES_HELD_FOR + 300) }
            node.say("""{"id":${hello["id"]},"ok":{$PEER,$WELCOME}}""")
            node.say("""{"snapshot":{$PEER},"more":false,"rev":1}""")
            node.say("""{"ephemeral":[{"topic":"hello","data":"early"}]}""")
            assertEquals("early", greeting.await())
        }
    }

    @Test
    fun `an observer's writes stay out of the next session`() = roomTest {
        val node = ScriptedNode()
        val joining = async {
            join {
                webSocketFactory = node
                observe = true
            }
        }
        assertNull(node.welcome(""""session":"s1"""")["heartbeat_timeout_ms"])
        val room = joining.await()
        val sent = launchNow { assertRefused("session_ended", "") { room.set("sent", 1) } }
        val request = node.next()
        assertEquals("sent", request.objects("then").single().string("key"))
        assertEquals("s1", request.objects("if").single().string("session"))
        val queued = launchNow { assertRefused("session_ended", "") { room.set("queued", 1) } }
        node.say("""{"events":[{"type":"session","state":"ended","session":"s1"}],"rev":2}""")
        node.say("""{"events":[{"type":"session","state":"started","session":"s2"}],"rev":3}""")
        queued.join()
        node.cut()
        assertEquals("s2", node.welcome(""""session":"s2"""").obj("resume")?.string("session"))
        sent.join()
        val refused = launchNow { assertRefused("session_ended", "") { room.set("new", 1) } }
        val next = node.next()
        assertEquals("new", next.objects("then").single().string("key"))
        assertEquals("s2", next.objects("if").single().string("session"))
        node.say("""{"id":${next["id"]},"ok":{"applied":false,"rev":4}}""")
        refused.join()
    }

    @Test
    fun `an observer's transaction with 128 conditions names its session in the request`() = roomTest {
        val node = ScriptedNode()
        val joining = async {
            join {
                webSocketFactory = node
                observe = true
            }
        }
        node.welcome(""""session":"s1"""")
        val room = joining.await()
        val writing = launchNow {
            room.transact { transaction ->
                repeat(128) { transaction.get<Int>("absent/$it") }
                transaction.set("late", 1)
            }
        }
        val request = node.next()
        assertEquals(128 to "s1", request.objects("if").size to request.string("session"))
        writing.cancel()
    }
}
