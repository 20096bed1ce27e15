package conclave

import kotlinx.coroutines.Job
import kotlinx.coroutines.launch

/**
 * How long this peer may trust its locks and claims. The servers keep them for one grace period after they have seen
 * the connection end, which may be long before this client notices. So trust counts from when the last confirmed
 * request was sent. While the peer holds something, linearizable reads renew the lease after each third of its term.
 */
internal class Lease(private val core: Core) {
    private var grace = 15_000L
    private var confirmedAt = 0L
    private var askedAt = 0L
    private var timer: Job? = null

    @Volatile private var until = 0L

    /** The keys that the application uses as claims. */
    val claims = HashSet<Place>()
    val deadlines = Deadlines(core)

    /** Reads cannot keep up with a grace period below a second. Such a lease ends when the connection does. */
    private val term get() = if (grace < 1_000) 3_000 else grace * 9 / 10

    val isOver get() = Clock.now() >= until

    /** Whether the peer has a lock or a claim that it may still trust. */
    val holds get() = !isOver && (core.locks.active().isNotEmpty() || ownClaims().isNotEmpty())

    /** Reports whether a request that was sent at this time says enough about the present. */
    fun covers(sentAt: Long) = Clock.now() - sentAt < term / 2

    /** Reports whether the grant of an acquire that was first sent at this time needs no confirmation (L3). */
    fun isRecent(sentAt: Long) = Clock.now() - sentAt <= term / 3

    /** The servers have served a request of this peer that was sent at this time or later. */
    fun confirm(sentAt: Long) {
        val state = core.state.value
        if (state.peers[state.self]?.attached != false) extend(sentAt)
    }

    private fun extend(sentAt: Long) {
        confirmedAt = maxOf(confirmedAt, sentAt)
        until = maxOf(until, sentAt + term)
        check()
    }

    fun connected(helloSentAt: Long, grace: Long?) {
        this.grace = grace ?: this.grace
        extend(helloSentAt)
        ask()
    }

    fun disconnected() {
        until = minOf(until, Clock.now() + grace)
        check()
    }

    /** Ends the lease now, because this client is no longer the peer that had it. */
    fun end() {
        core.locks.loseAll("this peer is no longer in the room")
        until = 0
        check()
    }

    /** Acts on the current time and on what the peer holds, and sets the timer for the next step. */
    fun check() {
        timer?.cancel()
        val over = isOver
        if (over) core.locks.loseAll(UNCONFIRMED)
        if (core.state.value.trusted == over) core.state.value = core.state.value.copy(trusted = !over)
        deadlines.count()
        val own = ownClaims()
        val overdue = own.filter(deadlines::hasPassed).toSet()
        if (core.state.value.overdue != overdue) core.state.value = core.state.value.copy(overdue = overdue)
        if (core.locks.active().isEmpty() && own.isEmpty()) {
            // The request that gets a lock counts as its first probe. Later writes do not show that it is held.
            askedAt = maxOf(askedAt, confirmedAt)
            return
        }
        val now = Clock.now()
        if (now >= askedAt + term / 3) ask()
        val next = minOf(if (over) Long.MAX_VALUE else until, askedAt + term / 3)
        // Timers stand still while the device sleeps, so a long one would be late.
        val wait = (own - overdue).mapNotNull(deadlines::left).fold(minOf(next - now, 1_000), ::minOf)
        timer = core.later(wait) { check() }
    }

    private fun ownClaims() = core.state.value.let { state -> claims.filter { state[it]?.boundTo == state.self } }

    private fun ask() {
        val grants = core.locks.active()
        val claim = ownClaims().firstOrNull()
        if (grants.isEmpty() && claim == null) return
        askedAt = Clock.now()
        for (grant in grants) probe { if (!grant.isValid(grant.fence) { core.requests.once(it) }) grant.lose(GONE) }
        if (claim != null) probe { core.requests.once(claim.request("locks")) }
    }

    private fun probe(read: suspend () -> Unit) = core.scope.launch {
        val sentAt = Clock.now()
        try {
            read()
            confirm(sentAt)
        } catch (_: ConclaveException) {
            // Only a response confirms the lease.
        }
    }
}
