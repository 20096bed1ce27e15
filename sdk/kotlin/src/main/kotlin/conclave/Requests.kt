package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.delay
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import okio.utf8Size
import kotlin.random.Random

private const val MAX_REQUEST_BYTES = 2 shl 20

/** Floors must not make a request too large. */
private const val MAX_LENGTH_WITH_FLOORS = 500_000

/** How long a request without a response is repeated on new sockets. */
internal enum class Lifetime { SOCKET, PEER, SESSION }

internal class Request(val id: Long, val text: String, val lifetime: Lifetime) {
    val response = CompletableDeferred<JsonObject>()
    var repeats = 0

    /** When the last copy was sent; `null` while an `acquire` waits for its turn. */
    var dueSince: Long? = Clock.now()
    var hasWaited = false
    var onWaiting: (() -> Unit)? = null

    /** An observer has seen the end of the session for which it was made, so it must not be repeated. */
    var isOfEndedSession = false
}

/** The requests that have no response yet. Each takes effect at most once, over any number of sockets. */
internal class Requests(private val onSent: () -> Unit) {
    private var lastId = 0L
    private val open = LinkedHashMap<Long, Request>()
    private var socket: Socket? = null
    var uplink = Uplink()
        private set

    /** The last id that was sent before the server was unavailable. */
    private var unavailableUpTo: Long? = null

    val waits get() = open.isNotEmpty()

    fun nextId() = ++lastId

    /** Sends a request. Its response fails with [Retry.SAFE] only if no copy of it can have been applied. */
    fun start(body: JsonObject, lifetime: Lifetime, ids: Int = 1): Request {
        val id = nextId()
        lastId += ids - 1 // It takes one for each write.
        val text = JsonObject(mapOf("id" to JsonPrimitive(id)) + body).toText()
        val hasFloors = lifetime != Lifetime.SOCKET && text.length <= MAX_LENGTH_WITH_FLOORS
        val request = Request(id, if (hasFloors) text.dropLast(1) + floors(id) + "}" else text, lifetime)
        val size = request.text.utf8Size()
        if (size > MAX_REQUEST_BYTES) {
            val details = fields("max" to MAX_REQUEST_BYTES, "actual" to size)
            throw ConclaveException(
                "limit_exceeded",
                "a request can have at most 2 MiB, not $size bytes",
                details = details,
            )
        }
        if (socket == null && lifetime == Lifetime.SOCKET) throw unavailable("there is no connection")
        open[id] = request
        socket?.send(request.text)
        onSent()
        return request
    }

    /** Returns the fields with which a new request acknowledges the responses so far (W14). */
    private fun floors(id: Long): String {
        val repeatable = open.values.asSequence().filter { it.lifetime != Lifetime.SOCKET }
        val oldest = repeatable.firstOrNull()?.id ?: id
        val floor = repeatable.firstOrNull { it.dueSince != null }?.id ?: id
        return if (oldest < floor) ""","floor":$floor,"wait_floor":$oldest""" else ""","floor":$floor"""
    }

    suspend fun once(body: JsonObject) = start(body, Lifetime.SOCKET).response.await()

    /** Sends a request of this peer, and sends it again with a new id after each safe refusal. */
    suspend fun persist(body: JsonObject): JsonObject {
        while (true) {
            try {
                return start(body, Lifetime.PEER).response.await()
            } catch (e: ConclaveException) {
                if (e.retry != Retry.SAFE) throw e
                delay(e.pauseMillis + Random.nextLong(50, 250))
            }
        }
    }

    fun connected(socket: Socket) {
        this.socket = socket
        uplink = Uplink()
        unavailableUpTo = null
        for (request in open.values) {
            request.repeats++
            request.dueSince = Clock.now()
            socket.send(request.text)
        }
    }

    fun disconnected(error: ConclaveException) {
        socket = null
        drop(Lifetime.SOCKET, unavailable(error.message))
        for (request in open.values.filter { it.isOfEndedSession }) {
            open.remove(request.id)
            request.response.completeExceptionally(sessionEnded().mayBeApplied())
        }
    }

    /** Keeps the open requests from being repeated. They can still get their responses on this socket. */
    fun endSession() = open.values.forEach { it.isOfEndedSession = true }

    /** Fails the requests that do not outlive this lifetime. */
    fun drop(lifetime: Lifetime, error: ConclaveException) {
        for (request in open.values.filter { it.lifetime <= lifetime }) {
            open.remove(request.id)
            request.response.completeExceptionally(error)
        }
    }

    /** When the oldest request that should have a response was sent. */
    val dueSince: Long? get() = open.values.mapNotNull { it.dueSince }.minOrNull()

    /** For how many milliseconds a ping may have to wait behind the requests. */
    val backlog: Long get() = uplink.timeFor(open.values.filter { it.dueSince != null }.sumOf { it.text.length })

    fun receive(id: Long, frame: JsonObject) {
        val request = open[id] ?: return
        val ok = frame.obj("ok")
        val error = frame.obj("error")
        if (ok != null) {
            if (request.lifetime != Lifetime.SOCKET) unavailableUpTo = null
            val took = Clock.now() - (request.dueSince ?: 0)
            if (request.lifetime == Lifetime.SESSION) uplink.measure(request.text.length, took)
            open.remove(id)
            request.response.complete(ok)
        } else if (error != null) {
            val refusal = serverError(error)
            refused(request, refusal)
            if (refusal.code == "unavailable" && request.lifetime != Lifetime.SOCKET) {
                // A server that is unavailable twice in a row may be cut off from the leader.
                val upTo = unavailableUpTo ?: lastId.also { unavailableUpTo = it }
                if (id > upTo) abandonSocket(unavailable(refusal.message))
            }
        } else if ("waiting" in frame) {
            request.dueSince = null
            request.hasWaited = true
            request.onWaiting?.invoke()
        }
    }

    /** Later requests wait for the next socket. On this one, their outcome would become uncertain. */
    private fun abandonSocket(error: ConclaveException) {
        socket?.fail(error)
        socket = null
    }

    private fun refused(request: Request, error: ConclaveException) {
        // A safe refusal describes only this copy. Only a repeat of the same id reveals whether an earlier copy was
        // applied, and a socket answers each id once.
        val isRepeat = request.repeats > 0
        val undecided = if (error.retry ==
            Retry.SAFE
        ) {
            isRepeat
        } else {
            error.retry == Retry.UNKNOWN && error.code == "unknown_outcome"
        }
        if (undecided && request.lifetime != Lifetime.SOCKET) {
            val pause = fields("retry_after_ms" to error.pauseMillis + backoff(request.repeats))
            socket?.fail(ConclaveException(error.code, error.message, Retry.SAFE, pause))
            return
        }
        open.remove(request.id)
        if (isRepeat && request.lifetime == Lifetime.SESSION && error.code == "bad_request") {
            val message = "the write may be applied; its repeat was refused: ${error.message}"
            request.response.completeExceptionally(ConclaveException("unknown_outcome", message, Retry.UNKNOWN))
            return
        }
        // The servers check that the user may be in the room before they look for an earlier copy, other rights after.
        val isShutOut = error.details.string("action") == "join" || error.reason == "barred"
        val isUnknown = isRepeat && error.code == "forbidden" && isShutOut
        request.response.completeExceptionally(if (isUnknown) error.mayBeApplied() else error)
    }
}

/** Returns a random pause in milliseconds, which grows with the number of failures to at most 5 s. */
internal fun backoff(failures: Int): Long {
    val mean = minOf(3_300L, 50L shl minOf(failures, 10))
    return if (failures == 0) Random.nextLong(50) else mean / 2 + Random.nextLong(mean)
}
