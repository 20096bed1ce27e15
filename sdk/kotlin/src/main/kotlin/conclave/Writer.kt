package conclave

import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.async
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.delay
import kotlinx.coroutines.ensureActive
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonObject
import kotlin.random.Random
import kotlin.time.Duration

/** For how long a write may be held back so that keys are listed in the order of their creation. See [Batch]. */
private const val ORDER_PATIENCE = 250L

/** After a refusal, only so many writes are tried together, so that later refusals do not hold up all of them. */
private const val WARY_COMPANY = 32
private const val MAX_CANDIDATES = 1_000

/**
 * A call in the queue of writes.
 *
 * @property guards the locks that must be held when the write is applied.
 * @property mayShare whether it may go in one transaction with its neighbours.
 * @property collapses equal for neighbouring plain `set`s of which only the last has to be sent.
 * @property reads the key whose value [build] must know.
 * @property isConditional after a conflict, the request is built and sent again, up to [maxConflicts] times.
 * @property runsAppCode [build] calls a function of the application, so it must not run on the room's dispatcher.
 * @property build makes the request from the local copy and the batch so far, or returns `null` if there is none.
 */
internal class Write(
    val timeout: Duration,
    val guards: List<Guard> = emptyList(),
    var mayShare: Boolean = false,
    val collapses: Any? = null,
    val reads: Place? = null,
    val isConditional: Boolean = false,
    val maxConflicts: Int? = null,
    val isForLock: Boolean = false,
    val runsAppCode: Boolean = false,
    val build: (Batch) -> JsonObject?,
) {
    private val begun = Clock.now()
    val age get() = Clock.now() - begun

    /** Cancelling it withdraws a write that was not sent yet. */
    val done = CompletableDeferred<Unit>()

    /** The response to the request that the write was part of. */
    var response: JsonObject? = null
    var isSent = false
    var refusal: ConclaveException? = null
    var conflicts = 0

    /** It has had a conflict, and begins a batch so that earlier writes do not wait for its next one. */
    val leads get() = conflicts > 0

    /** It gives up before its deadline, at which a request would be in flight and its outcome unknown. */
    val isOutOfAttempts
        get() = maxConflicts != null && (conflicts >= maxConflicts || age > timeout.inWholeMilliseconds * 0.75)
}

/**
 * The queue of a room's writes. One request is in flight at a time, so a refused write is never overtaken. The writes
 * that wait meanwhile go together as the next request.
 */
internal class Writer(private val core: Core) {
    private val queue = ArrayDeque<Write>()
    private val arrivals = Channel<Unit>(Channel.CONFLATED)
    private var attempts = 0

    /** How many operations the next batch may have, if the last one was refused. */
    private var company: Int? = null

    /** Why no more writes are accepted. */
    var ended: ConclaveException? = null

    fun add(write: Write) {
        (ended ?: write.guards.find { it.isLost }?.lost())?.let {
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
            try {
                val batch = gather(first)
                // Meanwhile, a caller may have been told that its write is not applied. Then it is gathered again.
                when {
                    batch == null -> first.done.complete(Unit)
                    core.isReady && batch.writes.all { it.done.isActive } -> send(batch)
                }
            } catch (e: Throwable) {
                currentCoroutineContext().ensureActive()
                first.done.completeExceptionally(e) // The application's function may throw anything.
            }
        }
    }

    private suspend fun gather(first: Write): Batch? {
        first.guards.find { it.isLost }?.let { throw it.lost() }
        val batch = Batch(core.state.value, keepsOrder = first.age < ORDER_PATIENCE, company)
        val others = queue.asSequence().drop(1).filter { it.done.isActive }
            .takeWhile { first.mayShare && it.mayShare }.take(MAX_CANDIDATES).toList()
        fun build(): Batch? {
            batch.begin(first, first.build(batch) ?: return null)
            others.all(batch::offer)
            return batch
        }
        if (!first.runsAppCode && others.none { it.runsAppCode }) return build()
        // If the application's function blocks, the room must still run its timers, notice a lost lock, and close.
        return CoroutineScope(Dispatchers.IO).async { runCatching(::build) }.await().getOrThrow()
    }

    private suspend fun send(batch: Batch) {
        val writes = batch.writes
        val sentAt = Clock.now()
        try {
            val request = core.requests.start(batch.request(), Lifetime.SESSION)
            writes.forEach { it.isSent = true }
            val response = request.response.await()
            core.lease.confirm(sentAt)
            if ("applied" in response && !response.flag("applied")) throw conditionFailed(batch)
            // The event precedes the response, except after a reset: then the snapshot has the write.
            if (core.replica.rev == null) core.awaitReady()
            attempts = 0
            company = null
            for (write in writes) {
                write.response = response
                write.done.complete(Unit)
            }
        } catch (e: ConclaveException) {
            refused(batch, e)
        }
    }

    private fun conditionFailed(batch: Batch): ConclaveException {
        val step = batch.steps[0]
        if (step.body.string("do") != "txn") return step.writes[0].guards.run { find { it.isLost } ?: last() }.lost()
        return ConclaveException("conflict", "others have changed what this transaction has read")
    }

    private suspend fun refused(batch: Batch, error: ConclaveException) {
        val writes = batch.writes
        if (error.retry == Retry.UNKNOWN || error.code == "unknown_outcome") {
            return writes.forEach { it.done.completeExceptionally(error) }
        }
        writes.forEach { it.isSent = false }
        val step = batch.steps.singleOrNull() ?: error.details.long("index")?.let { batch.steps.getOrNull(it.toInt()) }
        val cause = step?.writes?.last()
        val condemned = step?.takeIf { writes.size > 1 }?.let { batch.condemned(it, error) }.orEmpty()
        if (error.retry == Retry.SAFE) {
            writes.forEach { it.refusal = error }
            delay(error.pauseMillis + 1 + backoff(minOf(attempts++, 4)))
        } else if (error.code == "conflict" && cause?.isConditional == true) {
            cause.refusal = error
            cause.conflicts++
            if (cause.isOutOfAttempts) {
                cause.done.completeExceptionally(ConclaveException(error.code, error.message, Retry.SAFE))
            } else if (cause.conflicts > 2) {
                delay(Random.nextLong(5L shl minOf(cause.conflicts, 7)))
            }
        } else if (condemned.isNotEmpty()) {
            val own = ConclaveException(error.code, error.message, error.retry, JsonObject(error.details - "index"))
            condemned.forEach { it.done.completeExceptionally(own) }
            company = batch.steps.count { it.writes.any { write -> write.done.isActive } }.coerceIn(1, WARY_COMPANY)
        } else if (batch.steps.size > 1) {
            // Nothing was applied. Only a request of its own tells how a write would have ended alone.
            (cause?.let(::listOf) ?: writes).forEach { it.mayShare = false }
        } else {
            // The writes that it stood for stay in the queue, and get their own chance.
            attempts = 0
            company = null
            writes.last().done.completeExceptionally(error)
        }
    }
}
