package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.cancel
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import java.util.concurrent.CopyOnWriteArrayList
import java.util.logging.Logger

/**
 * Connects the parts of a room. All their mutable state is confined to [scope], which runs one coroutine at a time, in
 * the order of the calls. Other threads only read flows and launch into that scope.
 */
internal class Core(private val room: String, options: RoomOptions) {
    val scope = CoroutineScope(SupervisorJob() + roomDispatcher())
    val state = MutableStateFlow(State())
    val status = MutableStateFlow<Status>(Status.Reconnecting(unavailable("the client has not joined yet")))
    val joined = CompletableDeferred<Unit>()
    val statusChanges = Broadcast<Status>()
    val changes = Broadcast<Change>()
    val messages = Messages()
    val errors = Broadcast<ConclaveException>()
    val values = Values(options.json, options.idFields.toList())
    val watch = options.watch
    val tallies = Tallies(this)
    val older = OlderMessages(this)
    val liveness: Liveness = Liveness(this)
    val requests: Requests = Requests {
        liveness.expect()
        connection.endDelay()
    }
    val replica = Replica(this)
    val writer = Writer(this)
    val locks = Locks(this)
    val lease = Lease(this)
    val clock: RoomClock = RoomClock(this)
    val presence = Presence(this)
    val connection: Connection = Connection(this, options.socketUrls(room), options)

    /** Called on the room's dispatcher for each change, after its whole revision is visible. */
    val observers = CopyOnWriteArrayList<(Change) -> Unit>()

    /** The application has called `end`. */
    @Volatile var endsSession = false

    /** How many sessions have ended without ending the room. */
    @Volatile var sessionsLost = 0
        private set
    private val logsItsEnd = options.isBlocking
    private val outages = if (options.isBlocking && options.observe) OutageLog(this) else null

    /** The client is connected, and its local copy is complete. */
    private val ready = MutableStateFlow(false)
    val isReady get() = ready.value
    private var isNewSession = false

    fun start() {
        writer.start()
        presence.start()
        scope.launch {
            try {
                close(connection.run())
            } finally {
                withContext(NonCancellable) { connection.close() }
            }
        }
    }

    fun later(millis: Long, action: () -> Unit) = scope.launch {
        delay(millis)
        action()
    }

    /** Queues a write from any thread. */
    fun submit(write: Write) {
        scope.launch { writer.add(write) }.invokeOnCompletion {
            if (it !=
                null
            ) {
                write.done.completeExceptionally(endError())
            }
        }
    }

    /** Queues a write and waits for it. If the caller is cancelled before the write is sent, it is never sent. */
    suspend fun perform(write: Write) {
        currentCoroutineContext().ensureActive()
        submit(write)
        try {
            write.done.await()
        } finally {
            write.done.cancel()
            leaveRoomThread()
        }
    }

    suspend fun awaitReady() {
        while (!ready.value) ready.first { it }
    }

    fun endError() = (status.value as? Status.Closed)?.error ?: roomLeft()

    /** Reports an error that no caller waits for. */
    fun report(error: ConclaveException) {
        if (errors.hasCollectors) errors.send(error) else Logger.getLogger("conclave").warning(error.toString())
    }

    fun warn(text: String) = Logger.getLogger("conclave").warning("room ${toJson(room)}: $text")

    fun connected(socket: Socket, welcome: JsonObject, helloSentAt: Long) {
        val isNewPeer = state.value.self != null && !welcome.flag("peer_resumed")
        if (isNewPeer) {
            requests.drop(Lifetime.PEER, PeerReplaced())
            replica.grants.clear()
            lease.end()
        }
        if (!welcome.flag("stream_resumed")) replica.reset()
        state.value = state.value.copy(self = welcome.string("peer"))
        writer.maxWrites = welcome.long("max_writes")?.toInt() ?: 1
        older.keptLast = watch.messages
        requests.connected(socket)
        lease.connected(helloSentAt, welcome.long("grace_ms"))
        clock.connected(welcome, helloSentAt)
        presence.resend()
        outages?.connected()
        setStatus(Status.Connected(isNewPeer, isNewSession))
        tallies.connected(isNewSession)
        isNewSession = false
    }

    fun receive(frame: JsonObject) {
        val id = frame.long("id")
        if (id == null) replica.receive(frame) else requests.receive(id, frame)
        updateReady()
    }

    fun publish(next: State, changed: List<Change>) {
        state.value = next
        if (lease.claims.isNotEmpty()) lease.check()
        for (change in changed) {
            observers.forEach { it(change) }
            changes.send(change)
        }
    }

    fun deliver(message: Message<JsonElement>, isKept: Boolean = false) =
        if (message.topic == PRESENCE_TOPIC) presence.receive(message) else messages.send(message, isKept)

    fun disconnected(error: ConclaveException) {
        requests.disconnected(error)
        lease.disconnected()
        if (joined.isCompleted) outages?.disconnected(error)
        if (status.value is Status.Connected) setStatus(Status.Reconnecting(error))
    }

    fun sessionLost() {
        isNewSession = true
        sessionsLost++
        replica.reset()
        failEverything(sessionEnded())
    }

    /** Waits for earlier writes, leaves, and returns when nothing of this room is running any more. */
    suspend fun leave() {
        scope.launch {
            writer.ended = writer.ended ?: roomLeft()
            writer.drain()
            // The close code 1000 makes the peer leave, after the requests that were sent before it.
            close(null)
        }
        scope.coroutineContext.job.join()
        leaveRoomThread()
    }

    fun close(error: ConclaveException?) {
        if (status.value is Status.Closed) return
        if (logsItsEnd && error != null && joined.isCompleted) warn("the client has stopped for good: $error")
        setStatus(Status.Closed(error))
        writer.ended = endError()
        joined.completeExceptionally(endError())
        failEverything(endError())
        listOf(statusChanges, changes, errors).forEach { it.close() }
        messages.close()
        tallies.close()
        scope.cancel()
    }

    private fun failEverything(error: ConclaveException) {
        lease.end()
        writer.failAll(error)
        requests.drop(Lifetime.SESSION, error)
    }

    private fun setStatus(next: Status) {
        status.value = next
        statusChanges.send(next)
        updateReady()
    }

    private fun updateReady() {
        ready.value = status.value is Status.Connected && replica.rev != null
        if (ready.value) joined.complete(Unit)
    }
}
