package conclave.realtimekit

import conclave.Clock
import conclave.ConclaveException
import conclave.Retry

/** Allows [maxInvocations] calls of each method in [period] seconds. */
public data class RateLimit(val maxInvocations: Int, val period: Int)

/** Counts the calls of one method. */
internal class CallWindow {
    private var since = Clock.now()
    private var count = 0

    fun admit(limit: RateLimit) {
        if (Clock.now() - since > limit.period * 1_000L) {
            since = Clock.now()
            count = 0
        }
        if (count++ < limit.maxInvocations) return
        val message = "Method rate limit ${limit.maxInvocations} invocations/${limit.period}sec exceeded"
        throw ConclaveException("rate_limited", message, Retry.SAFE)
    }
}
