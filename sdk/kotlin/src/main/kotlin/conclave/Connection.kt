package conclave

import kotlinx.coroutines.CancellationException
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.coroutineScope
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.serialization.json.JsonObject
import okhttp3.Dispatcher
import okhttp3.HttpUrl
import okhttp3.OkHttpClient
import java.util.UUID
import kotlin.random.Random

private const val ATTEMPT_TIMEOUT = 10_000L

/** Shorter, so that a join has time for a second server. */
private const val FIRST_HELLO_TIMEOUT = 5_000L

/** About 10 s of attempts, for a user who is back in a LiveKit call before its webhook has arrived. */
private const val CALL_ATTEMPTS = 7

// After the crash of a node, the holders of locks and claims reconnect first (C14).
private const val BYSTANDER_DELAY = 300L
private const val HOLDER_BACKOFF_CAP = 400L

private val defaultHttp by lazy { OkHttpClient() }

/** Keeps one client connected to its room, over as many sockets as that takes. */
internal class Connection(private val core: Core, private val urls: List<HttpUrl>, options: RoomOptions) {
    private val hello = options.hello() + fields("client" to UUID.randomUUID().toString())
    private val tokens = Tokens(core.scope, options)
    private val outlastsSession = options.isBlocking && (options.lasting || options.observe)
    private val factory = options.webSocketFactory

    // An open socket occupies a slot of OkHttp's dispatcher, so each room has its own.
    private val threads = Dispatcher()
    private val sockets by lazy {
        val given = factory ?: defaultHttp
        (given as? OkHttpClient)?.newBuilder()?.dispatcher(threads)?.followRedirects(false)?.build() ?: given
    }
    private val wakeups = Channel<Unit>(Channel.CONFLATED)
    private var nextUrl = Random.nextInt(urls.size)
    private var socket: Socket? = null

    /** A socket that has opened while the present one was silent. */
    private var successor: Socket? = null
    private var isWelcomed = false
    private var failures = 0

    /** How long the next attempt is delayed, if the client holds nothing and waits for nothing. */
    private var bystanderDelay = 0L
    private var isDelayed = false
    private val unreadable = UnreadableFrames(core.replica)
    private var lastError: ConclaveException? = null

    /** The session, the peer and its resume key. */
    private var resume: JsonObject? = null

    /** The id of a `hello` that may have been applied. Only the same id gets the same peer. */
    private var helloId: Long? = null

    /** Connects and reconnects until it is cancelled, or until it returns an error that ends the room. */
    suspend fun run(): ConclaveException {
        while (true) {
            val error = try {
                attempt()
            } catch (e: CancellationException) {
                throw e
            } catch (e: ConclaveException) {
                e
            } catch (e: Exception) {
                UnreadableFrame("the connection failed on an unreadable frame or an unexpected error: $e", e)
            }
            if (error is UnreadableFrame && isWelcomed && !unreadable.mayPass()) {
                return ConclaveException("internal", error.message, cause = error)
            }
            if (socket?.isDraining == true) bystanderDelay = 0 // The node paces its clients itself.
            val isRevoked = error.code == "unauthenticated" && (error.reason == "revoked" || socket?.isDenied == true)
            val awaitsToken = isRevoked && tokens.revoked()
            socket?.abort()
            socket = null
            isWelcomed = false
            if (error.retry == Retry.NEVER && !awaitsToken && !carriesOnAfter(error)) return error
            lastError = error
            wakeups.tryReceive()
            core.disconnected(error)
            if (successor == null) awaitNextAttempt()
            failures++
            bystanderDelay = 0
            delay(if (awaitsToken) REVOKED_FOR else error.pauseMillis)
        }
    }

    private suspend fun awaitNextAttempt() {
        val longest = if (core.lease.holds) Random.nextLong(HOLDER_BACKOFF_CAP / 2, HOLDER_BACKOFF_CAP) else null
        val pause = backoff(failures).coerceAtMost(longest ?: Long.MAX_VALUE)
        val isWoken = withTimeoutOrNull(pause) { wakeups.receive() } != null
        if (isWoken || core.lease.holds || core.writer.waits || core.requests.waits) return
        isDelayed = true
        withTimeoutOrNull(bystanderDelay) { wakeups.receive() }
        isDelayed = false
    }

    /** Stops letting the holders go first, because a request waits. */
    fun endDelay() {
        if (isDelayed) wakeups.trySend(Unit)
    }

    /** A backend's persistent room goes on to the next session, and outlasts the refusals that may be temporary. */
    private fun carriesOnAfter(error: ConclaveException): Boolean {
        if (!outlastsSession || !core.joined.isCompleted) return false
        if (error.code == "session_ended") {
            core.warn("the session has ended, so the client joins the next one")
            resume = null
            core.sessionLost()
            return true
        }
        // The node may not have loaded the signing key yet, and other peers may leave.
        if (error.reason != "unknown_key" && error.details.string("limit") != "peers") return false
        core.warn("the servers refuse to let the client join again, but it keeps trying: $error")
        tokens.startOver()
        return true
    }

    private suspend fun attempt(): Nothing {
        socket = successor
        successor = null
        val token = tokens.get(resumes = resume?.string("peer") != null)
        val socket = socket ?: dial()
        val sentAt = Clock.now()
        val timeout = if (failures == 0) FIRST_HELLO_TIMEOUT else ATTEMPT_TIMEOUT
        val welcome = withTimeoutOrNull(timeout) { greet(socket, token) }
            ?: throw unavailable("${socket.server} has not responded within ${timeout / 1000} s")
        val key = welcome.string("resume_key") ?: resume?.string("key")
        resume =
            welcome.string("session")?.let { fields("session" to it, "peer" to welcome.string("peer"), "key" to key) }
        helloId = null
        failures = 0
        bystanderDelay = minOf(BYSTANDER_DELAY, (welcome.long("grace_ms") ?: 0) / 50)
        // The next server is a random other one. Otherwise all clients of this node would move to the same one.
        nextUrl = (nextUrl + Random.nextInt(maxOf(1, urls.size - 1))) % urls.size
        isWelcomed = true
        tokens.accepted()
        core.connected(socket, welcome, sentAt)
        coroutineScope<Nothing> {
            launch {
                core.liveness.watch(socket, welcome.long("ping_ms") ?: 20_000) { search(socket, it) }
                socket.fail(Silence())
            }
            readFrames(socket)
        }
    }

    private suspend fun raceFrom(first: Int) = race(urls.size) {
        Socket(sockets, urls[(first + it) % urls.size], isFirstJoin = !core.joined.isCompleted)
    }

    private suspend fun dial(): Socket {
        val first = nextUrl
        nextUrl = (first + 1) % urls.size
        withTimeoutOrNull(ATTEMPT_TIMEOUT) {
            val (index, opened) = raceFrom(first)
            nextUrl = (first + index + 1) % urls.size
            socket = opened
        }
        return socket ?: throw unavailable("${urls[first].host}:${urls[first].port} has not responded within 10 s")
    }

    /** Moves to another server if its socket opens while this one is silent. */
    private suspend fun search(silent: Socket, isSilent: () -> Boolean) {
        val (index, opened) = try {
            raceFrom(nextUrl)
        } catch (_: Exception) {
            return // The silent socket may still recover. If it does not, the next attempt reports the error.
        }
        if (!isSilent() || successor != null) return opened.abort()
        nextUrl = (nextUrl + index + 1) % urls.size
        successor = opened
        core.liveness.moved()
        silent.fail(Silence())
    }

    private suspend fun readFrames(socket: Socket): Nothing {
        while (true) core.receive(socket.receive())
    }

    private suspend fun greet(socket: Socket, token: String?): JsonObject {
        val id = helloId ?: core.requests.nextId().also { helloId = it }
        val position = resume?.let { it + fields("rev" to core.replica.rev) }
        socket.send(JsonObject(hello + fields("id" to id, "token" to token, "resume" to position)).toText())
        while (true) {
            val frame = socket.receive()
            if (frame.long("id") != id) continue
            return frame.obj("ok") ?: throw refused(serverError(requireNotNull(frame.obj("error"))))
        }
    }

    /** Returns the error of a refused `hello`, with the retry class [Retry.NEVER] only if it ends the room. */
    private fun refused(error: ConclaveException): ConclaveException {
        if (error.retry == Retry.NEVER && error.code != "unauthenticated") helloId = null
        val isForbidden = error.code == "forbidden" && error.details.string("reason") != "barred"
        val tryAgain = when {
            resume != null && (error.code == "session_ended" || isForbidden) -> {
                resume = null
                core.sessionLost()
                true
            }

            error.code == "unauthenticated" -> error.reason != "revoked" && tokens.refused()

            else -> error.details.string("action") == "call" && resume == null && failures < CALL_ATTEMPTS
        }
        return if (tryAgain) ConclaveException(error.code, error.message, Retry.SAFE, error.details) else error
    }

    /** Checks the connection with a ping, or ends the pause before the next attempt. */
    fun wake() {
        val socket = socket
        if (socket == null) {
            wakeups.trySend(Unit)
        } else if (isWelcomed) {
            core.liveness.probe(socket)
        }
    }

    /** The session that an observer's local copy shows. It is null for a peer. */
    val observedSession get() = resume?.string("session").takeIf { core.state.value.self == null }

    /** An observer stays connected from one session to the next, and resumes in the current one. */
    fun observes(session: String?) {
        val previous = resume?.string("session")
        if (previous != null && previous != session) {
            core.writer.endSession()
            core.requests.endSession()
        }
        resume = session?.let { fields("session" to it) }
    }

    /** Says why the client has not joined yet. */
    fun obstacle(): ConclaveException = lastError
        ?: unavailable(if (tokens.isFetching) "the token function has not returned" else "no server has responded")

    /** Leaves the room, after [run] has ended. */
    suspend fun close() {
        successor?.abort()
        socket?.leave()
        threads.executorService.shutdown()
    }
}
