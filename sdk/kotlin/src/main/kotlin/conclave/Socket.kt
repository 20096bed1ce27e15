package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.channels.trySendBlocking
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.jsonObject
import okhttp3.HttpUrl
import okhttp3.Request
import okhttp3.Response
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import okio.ByteString

private const val TOO_LARGE = 1009
private const val DRAINING = 4002
private const val UNAUTHENTICATED = 4100

/** The answer to a server's close frame. With 1000, the peer would leave the room. */
private const val GIVEN_UP = 4000

private val finalCodes = mapOf(
    4100 to "unauthenticated",
    4101 to "forbidden",
    4102 to "forbidden",
    4103 to "session_ended",
    4104 to "bad_request",
    4105 to "conflict",
)

/** One WebSocket. When it ends, [receive] throws an error whose retry class says whether to reconnect. */
internal class Socket(factory: WebSocket.Factory, url: HttpUrl, private val isFirstJoin: Boolean) {
    val server = "${url.host}:${url.port}"
    private val frames = Channel<JsonObject>(64)
    private val ended = CompletableDeferred<Unit>()

    /** Completes with `null` when the socket has opened, or with the reason why it has not. */
    val opened = CompletableDeferred<ConclaveException?>()

    @Volatile var heardAt = Clock.now()

    /** When a ping was sent, if nothing has arrived since. */
    @Volatile var pingedAt: Long? = null

    /** The node has closed the socket because it stops. */
    @Volatile var isDraining = false

    /** The node has closed the socket because of its token. */
    @Volatile var isDenied = false

    private val socket = factory.newWebSocket(Request.Builder().url(url).build(), Listener())

    suspend fun receive() = frames.receive()

    fun send(text: String) {
        socket.send(text)
    }

    /** Ends the stream of frames with this error. */
    fun fail(error: ConclaveException) {
        opened.complete(error)
        frames.close(error)
    }

    /** Breaks the connection without a close frame, so that the peer stays in the room. */
    fun abort() {
        frames.cancel()
        socket.cancel()
    }

    /** Closes with 1000, which makes the peer leave. */
    suspend fun leave() {
        frames.cancel()
        socket.close(1000, null)
        withTimeoutOrNull(1_000) { ended.await() }
        abort()
    }

    private inner class Listener : WebSocketListener() {
        override fun onOpen(webSocket: WebSocket, response: Response) {
            opened.complete(null)
        }

        override fun onMessage(webSocket: WebSocket, text: String) {
            heardAt = Clock.now()
            pingedAt = null
            val frame = parse(text)
                ?: return fail(UnreadableFrame("$server sent something that is not a Conclave frame"))
            frames.trySendBlocking(frame)
        }

        override fun onMessage(webSocket: WebSocket, bytes: ByteString) {
            fail(UnreadableFrame("$server sent binary data"))
        }

        override fun onClosing(webSocket: WebSocket, code: Int, reason: String) {
            webSocket.close(GIVEN_UP, null) // OkHttp releases the connection only after both close frames.
            isDraining = code == DRAINING
            isDenied = code == UNAUTHENTICATED
            val message = reason.ifEmpty { "$server closed the connection with code $code" }
            val retry = if (code in 4100..4199) Retry.NEVER else Retry.SAFE
            val error = ConclaveException(finalCodes[code] ?: "unavailable", message, retry)
            fail(if (code == TOO_LARGE) UnreadableFrame(message) else error)
            ended.complete(Unit)
        }

        override fun onFailure(webSocket: WebSocket, t: Throwable, response: Response?) {
            fail(response?.let(::refusal) ?: unavailable("the connection to $server failed: $t", t))
            ended.complete(Unit)
        }
    }

    /** Explains a failed upgrade. Once a client has joined, its URL is right, and no HTTP error is final. */
    private fun refusal(response: Response): ConclaveException {
        val body = runCatching { response.peekBody(8192).string() }.getOrNull()
        val error = body?.let(::parse)?.obj("error")?.let(::serverError)
        val message = "$server refused the WebSocket with HTTP ${response.code}: " +
            (error?.message ?: "is this the URL of a Conclave node?")
        return when {
            isFirstJoin && error?.retry == Retry.NEVER -> ConclaveException(
                error.code,
                message,
                details = error.details,
            )

            isFirstJoin && response.code == 404 -> ConclaveException("not_found", message)

            else -> unavailable(message)
        }
    }

    private fun parse(text: String) = runCatching { exact(Json.parseToJsonElement(text)).jsonObject }.getOrNull()
}
