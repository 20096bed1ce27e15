package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonObject
import kotlin.random.Random
import kotlin.time.Duration

/**
 * A call in the queue of writes.
 *
 * @property collapses equal for neighbouring plain `set`s of which only the last has to be sent.
 * @property isConditional after a conflict, the request is built and sent again.
 * @property build makes the request from the current local copy, or returns `null` if there is nothing to send.
 */
internal class Write(
    val timeout: Duration,
    val collapses: Any? = null,
    val isConditional: Boolean = false,
    val isForLock: Boolean = false,
    val build: () -> JsonObject?,
) {
    /** Cancelling it withdraws a write that was not sent yet. */
    val done = CompletableDeferred<Unit>()
    var response: JsonObject? = null
    var isSent = false
    var refusal: ConclaveException? = null
}

/** The queue of a room's writes. One is in flight at a time, so a refused write is never overtaken. */
internal class Writer(private val core: Core) {
    private val queue = ArrayDeque<Write>()
    private val arrivals = Channel<Unit>(Channel.CONFLATED)
    private var attempts = 0

    /** Why no more writes are accepted. */
    var ended: ConclaveException? = null

    fun add(write: Write) {
        ended?.let {
            write.done.completeExceptionally(it)
            return
        }
        queue += write
        arrivals.trySend(Unit)
        if (write.timeout.isInfinite()) return
        val timer = core.later(write.timeout.inWholeMilliseconds) { expire(write) }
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

    fun start() = core.scope.launch {
        while (true) {
            core.awaitReady()
            while (queue.firstOrNull()?.done?.isCompleted == true) queue.removeFirstOrNull()
            val first = queue.firstOrNull()
            if (first == null) {
                arrivals.receive()
                continue
            }
            val alone = first.collapses == null
            send(if (alone) listOf(first) else queue.takeWhile { it.collapses == first.collapses && it.done.isActive })
        }
    }

    /** Sends the last of these writes, which stands for all of them. */
    private suspend fun send(writes: List<Write>) {
        val write = writes.lastOrNull() ?: return
        val sentAt = Clock.now()
        val request = try {
            write.build()?.let { core.requests.start(it, Lifetime.SESSION) }
        } catch (e: Throwable) {
            write.done.completeExceptionally(e) // The application's function may throw anything.
            return
        }
        try {
            if (request != null) {
                writes.forEach { it.isSent = true }
                write.response = request.response.await()
                core.lease.confirm(sentAt)
                // The event precedes the response, except after a reset: then the snapshot has the write.
                if (core.replica.rev == null) core.awaitReady()
            }
            attempts = 0
            writes.forEach { it.done.complete(Unit) }
        } catch (e: ConclaveException) {
            refused(writes, e)
        }
    }

    private suspend fun refused(writes: List<Write>, error: ConclaveException) {
        if (error.retry == Retry.UNKNOWN || error.code == "unknown_outcome") {
            return writes.forEach { it.done.completeExceptionally(error) }
        }
        for (write in writes) {
            write.isSent = false
            write.refusal = error
        }
        if (error.retry == Retry.SAFE) {
            delay(error.retryAfter + 1 + backoff(minOf(attempts++, 4)))
        } else if (error.code == "conflict" && writes.last().isConditional) {
            if (++attempts > 2) delay(Random.nextLong(5L shl minOf(attempts, 7)))
        } else {
            // The writes that it stood for stay in the queue, and get their own chance.
            attempts = 0
            writes.last().done.completeExceptionally(error)
        }
    }
}
