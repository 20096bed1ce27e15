package conclave

import kotlinx.coroutines.Job
import kotlinx.coroutines.ThreadContextElement
import kotlinx.coroutines.currentCoroutineContext
import kotlinx.coroutines.job
import kotlin.coroutines.AbstractCoroutineContextElement
import kotlin.coroutines.CoroutineContext
import kotlin.time.Duration

/** How long a coroutine that a lock's block has started may wait for the same lock without a warning. */
private const val NESTING_PATIENCE = 2_000L

private val insideOfThread = ThreadLocal<Inside?>()

/** Marks the coroutines that were started inside a lock's block. It marks their threads too, for `runBlocking`. */
internal class Inside(val grant: Grant, val outer: Inside?) :
    AbstractCoroutineContextElement(Inside),
    ThreadContextElement<Inside?> {
    companion object Key : CoroutineContext.Key<Inside>

    override fun updateThreadContext(context: CoroutineContext) = insideOfThread.get().also { insideOfThread.set(this) }

    override fun restoreThreadContext(context: CoroutineContext, oldState: Inside?) = insideOfThread.set(oldState)
}

/** Returns the innermost block around the caller that has not ended. */
internal suspend fun currentInside(): Inside? =
    generateSequence(currentCoroutineContext()[Inside] ?: insideOfThread.get()) { it.outer }
        .find { it.grant.finished.isActive }

/**
 * Refuses a wait for a lock whose block waits for the caller. Nothing tells whether a block waits for a coroutine
 * outside of its job, so such a one queues with a warning, and an unlimited wait fails after [limit].
 */
internal suspend fun checkNesting(grant: Grant, limit: Duration) {
    val core = grant.core
    val outer = generateSequence(currentInside()) { it.outer }.map { it.grant }
        .find { it.core === core && it.place == grant.place && it.finished.isActive }
    if (outer == null || !grant.wait.isPositive()) return
    val message = "the lock \"${grant.place.key}\" was requested inside its own block, and locks are not reentrant"
    if (outer.block?.includes(currentCoroutineContext().job) == true) {
        throw ConclaveException(if (grant.wait.isInfinite()) "bad_request" else "lock_timeout", message)
    }

    fun ifStillHeld(millis: Long, action: (ConclaveException) -> Unit) {
        val timer = core.later(millis) { if (outer.finished.isActive) action(badRequest(message)) }
        grant.granted.invokeOnCompletion { timer.cancel() }
    }
    ifStillHeld(NESTING_PATIENCE, core::report)
    // The form without a handle queues without a limit, like any mutex.
    if (grant.wait.isInfinite() && !(grant.lends && outer.lends)) {
        ifStillHeld(limit.inWholeMilliseconds) { grant.granted.completeExceptionally(it) }
    }
}

private fun Job.includes(other: Job): Boolean = this === other || children.any { it.includes(other) }
