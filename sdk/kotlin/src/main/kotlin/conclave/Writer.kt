package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.async
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonObject
import kotlin.time.Duration

/** How long after its timeout a write that conflicts have held up waits for the response to its last attempt. */
private const val OVERTIME = 2_000L

/** How many requests are in flight together: half of the responses that the servers remember for a client. */
private const val LARGEST_GROUP = 128

/**
 * A call in the queue of writes.
 *
 * @property guards the locks that must be held when the write is applied.
 * @property mayShare whether it may go in one request with its neighbours.
 * @property isConditional after a conflict, the request is built and sent again.
 * @property limitsConflicts it gives up after too many conflicts, and before its deadline.
 * @property hasFetchedReads its conditions come from the servers instead of the local copy. If they fail, the caller
 *   gets that response.
 * @property isConcurrent its request commutes with others of its kind, so they can be in flight together.
 * @property runsAppCode [build] calls a function of the application, so it must not run on the room's dispatcher.
 * @property build makes the request from the local copy and the batch so far, or returns `null` if there is none.
 */
internal class Write(
    val timeout: Duration,
    val guards: List<Guard> = emptyList(),
    var mayShare: Boolean = false,
    val isConditional: Boolean = false,
    val limitsConflicts: Boolean = false,
    val hasFetchedReads: Boolean = false,
    val isForLock: Boolean = false,
    val isConcurrent: Boolean = false,
    val runsAppCode: Boolean = false,
    val build: (Batch) -> JsonObject?,
) {
    /** It writes entries or sends a message, so it can be part of a transaction. */
    val isData = mayShare
    private val begun = Clock.now()
    val age get() = Clock.now() - begun

    /** Cancelling it withdraws a write that was not sent yet. */
    val done = CompletableDeferred<Unit>()

    /** What the servers have responded to this write. */
    var response: JsonObject? = null
    var isSent = false
    var refusal: ConclaveException? = null
    var conflicts = 0

    /** A conflict has brought the local copy up to date since the call. */
    var isCaughtUp = false

    /** Its timeout has passed during the attempt in flight. */
    var isOverdue = false

    /** An observer has seen the end of its session during the attempt in flight, so the write is not retried. */
    var isOfEndedSession = false
}

/**
 * The queue of a room's writes. One request is in flight at a time, so a refused write is never overtaken. The writes
 * that wait meanwhile go together as the next request. Only adjacent reads and releases are in flight together.
 */
internal class Writer(private val core: Core) {
    private val queue = ArrayDeque<Write>()
    private val arrivals = Channel<Unit>(Channel.CONFLATED)
    private var attempts = 0
    private var allConflicts = 0L

    /** The response to the last `hello`, which says what the server supports. */
    var maxWrites = 1

    /** Why no more writes are accepted. */
    var ended: ConclaveException? = null

    val waits get() = queue.any { it.done.isActive }

    fun add(write: Write) {
        (ended ?: write.guards.find { it.isLost }?.lost())?.let {
            write.done.completeExceptionally(it)
            return
        }
        queue += write
        arrivals.trySend(Unit)
        core.connection.endDelay()
        if (write.timeout.isInfinite()) return
        val conflictsBefore = allConflicts
        unlessDone(write, write.timeout.inWholeMilliseconds) {
            write.isOverdue = write.isSent && allConflicts > conflictsBefore && core.isReady
            if (write.isOverdue) unlessDone(write, OVERTIME) { expire(write) } else expire(write)
        }
    }

    private fun unlessDone(write: Write, millis: Long, action: () -> Unit) {
        val timer = core.later(millis) { action() }
        write.done.invokeOnCompletion { timer.cancel() }
    }

    private fun expire(write: Write) {
        val late = "the write has timed out after ${write.timeout}"
        val reason = write.refusal?.let { ": ${it.message}" }.orEmpty()
        val error = when {
            write.isSent -> ConclaveException("unknown_outcome", "$late, and may be applied", Retry.UNKNOWN)

            else -> ConclaveException(
                write.refusal?.code ?: "unavailable",
                "$late, and was not applied$reason",
                Retry.SAFE,
            )
        }
        write.done.completeExceptionally(error)
        queue.remove(write)
    }

    /** Waits for the application's writes. Leaving makes acquires and releases needless. */
    suspend fun drain() = queue.filter { !it.isForLock }.forEach { it.done.join() }

    fun failAll(error: ConclaveException) {
        for (write in queue) write.done.completeExceptionally(if (write.isSent) error.mayBeApplied() else error)
        queue.clear()
    }

    /** Keeps an observer's writes out of the next session. Those in flight still wait for their responses. */
    fun endSession() {
        for (write in queue.toList()) {
            if (write.isSent) write.isOfEndedSession = true else write.done.completeExceptionally(sessionEnded())
        }
    }

    fun start() = core.scope.launch {
        while (true) {
            core.awaitReady()
            while (queue.firstOrNull()?.done?.isCompleted == true) queue.removeFirstOrNull()
            val first = queue.firstOrNull()
            if (first == null) {
                arrivals.receive()
                continue
            }
            if (first.isConcurrent) {
                sendGroup()
                continue
            }
            try {
                val batch = gather(first)
                // Meanwhile, a caller may have been told that its write is not applied. Then it is gathered again.
                when {
                    batch == null -> first.done.complete(Unit)

                    core.isReady && batch.writes.size <= maxWrites && batch.writes.all {
                        it.done.isActive
                    } -> send(batch)
                }
            } catch (e: Throwable) {
                currentCoroutineContext().ensureActive()
                first.done.completeExceptionally(e) // The application's function may throw anything.
            }
        }
    }

    /**
     * Sends the concurrent writes at the head of the queue, one request each. An acquire between them stays in the
     * queue, and does not end the group.
     */
    private suspend fun sendGroup() {
        val group = queue.asSequence().filter { it.done.isActive }.takeWhile { it.isConcurrent || it.isForLock }
            .filter { it.isConcurrent }.take(LARGEST_GROUP).toList()
        val sentAt = Clock.now()
        val requests = group.map { write ->
            runCatching { core.requests.start(checkNotNull(write.build(Batch(core.state.value, 0))), Lifetime.SESSION) }
                .onSuccess { write.isSent = true }
        }
        var pause: Long? = null
        for ((write, request) in group.zip(requests)) {
            try {
                val response = request.getOrThrow().response.await()
                core.lease.confirm(sentAt)
                if (core.replica.rev == null) core.awaitReady()
                write.isSent = false
                answered(write, response)
            } catch (e: ConclaveException) {
                write.isSent = false
                refused(write, e)
                if (e.retry == Retry.SAFE) pause = maxOf(pause ?: 0, e.pauseMillis)
            }
        }
        if (pause == null) attempts = 0 else delay(pause + 1 + backoff(minOf(attempts++, 4)))
    }

    private suspend fun gather(first: Write): Batch? {
        first.guards.find { it.isLost }?.let { throw it.lost() }
        val batch = Batch(core.state.value, core.requests.uplink.frameLength, core.connection.observedSession)
        val others = queue.asSequence().drop(1).filter { it.done.isActive }.take(maxWrites - 1)
            .takeWhile { first.mayShare && it.mayShare && it.guards.none(Guard::isLost) }.toList()
        fun build(): Batch? = batch.takeIf { it.add(first) }?.also { others.all(it::add) }
        if (!first.runsAppCode && others.none { it.runsAppCode }) return build()
        // If the application's function blocks, the room must still run its timers, notice a lost lock, and close.
        return CoroutineScope(unlimitedThreads).async { runCatching(::build) }.await().getOrThrow()
    }

    private suspend fun send(batch: Batch) {
        val writes = batch.writes
        val sentAt = Clock.now()
        val earlier = queue.toList()
        val conflictsBefore = allConflicts
        try {
            val request = core.requests.start(batch.request(), Lifetime.SESSION, ids = writes.size)
            writes.forEach { it.isSent = true }
            val response = request.response.await()
            core.lease.confirm(sentAt)
            // The event precedes the response, except after a reset: then the snapshot has the write.
            if (core.replica.rev == null) core.awaitReady()
            attempts = 0
            writes.forEach { it.isSent = false }
            if (writes.size == 1) answered(writes[0], response)
            for ((write, outcome) in writes.zip(response.objects("outcomes"))) {
                val error = outcome.obj("error")
                if (error != null) refused(write, serverError(error)) else answered(write, outcome.obj("ok"))
            }
        } catch (e: ConclaveException) {
            val isUnreadable = e.code == "bad_request" && writes.size > 1 // Some value is too deep.
            for (write in writes) {
                write.isSent = false
                if (isUnreadable) write.mayShare = false else refused(write, e)
            }
            if (e.retry == Retry.SAFE) return delay(e.pauseMillis + 1 + backoff(minOf(attempts++, 4)))
        } finally {
            // All earlier events arrive before a conflict's response.
            if (allConflicts > conflictsBefore) earlier.forEach { it.isCaughtUp = true }
            writes.filter { it.isOverdue && !it.isSent }.forEach(::expire)
        }
        val conflicts = writes.find { it.done.isActive }?.conflicts ?: 0
        delay(pauseAfter(conflicts))
    }

    private fun answered(write: Write, ok: JsonObject?) {
        if (ok == null || "applied" !in ok || ok.flag("applied") || write.hasFetchedReads) {
            write.response = ok
            write.done.complete(Unit)
        } else if (write.isConditional) {
            refused(write, staleReads())
        } else {
            refused(write, write.guards.run { find { it.isLost } ?: lastOrNull() }?.lost() ?: sessionEnded())
        }
    }

    /** Fails a write, or leaves it in the queue for another attempt. */
    private fun refused(write: Write, error: ConclaveException) {
        write.refusal = error
        val isStale = error.code == "conflict" && error.retry == Retry.NEVER && error.reason != "bound"
        if (write.isOfEndedSession) {
            write.done.completeExceptionally(if (error.retry == Retry.UNKNOWN) error else sessionEnded())
        } else if (isStale && write.isConditional && !error.isHiddenConflict) {
            val contention = contention(error)
            write.refusal = contention
            allConflicts++
            write.conflicts++
            if (!write.limitsConflicts || !isOutOfAttempts(write.conflicts, write.age, write.timeout)) return
            write.done.completeExceptionally(contention)
        } else if (error.retry != Retry.SAFE) {
            write.done.completeExceptionally(error)
        }
    }
}
