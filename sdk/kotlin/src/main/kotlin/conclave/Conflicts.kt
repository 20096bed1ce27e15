package conclave

import kotlin.random.Random
import kotlin.time.Duration

// How long a transaction keeps trying after conflicts, and what its caller is told in the end.

private const val MAX_CONFLICTS = 30
private const val REMEDIES = "use an atomic operation such as add, or a lock, whose queue is fair"

/**
 * A transaction gives up before its deadline, at which a request would be in flight and its outcome unknown. But one
 * conflict is no contention, however long the function has taken (W15).
 */
internal fun isOutOfAttempts(conflicts: Int, ageMillis: Long, timeout: Duration): Boolean =
    conflicts >= MAX_CONFLICTS || (conflicts > 1 && ageMillis > timeout.inWholeMilliseconds * 0.75)

/** Returns how many milliseconds to wait before the next attempt. */
internal fun pauseAfter(conflicts: Int): Long = if (conflicts > 2) Random.nextLong(5L shl minOf(conflicts, 7)) else 0

internal fun staleReads() = ConclaveException("conflict", "others have changed what this transaction has read")

internal fun contention(conflict: ConclaveException) =
    ConclaveException(conflict.code, "${conflict.message}; $REMEDIES", Retry.SAFE)
