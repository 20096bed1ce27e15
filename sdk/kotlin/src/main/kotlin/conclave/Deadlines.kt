package conclave

import java.util.concurrent.ConcurrentHashMap

/** The deadline of an entry and the time of its last write, as the servers have sent them. */
internal class Expiry(val text: String, writtenAt: String) {
    val time: Long by lazy { parseTime(text) ?: 0 }
    val timeToLive: Long by lazy { time - (parseTime(writtenAt) ?: time) }
}

/** A claim with less time left than this and a round trip would be over when a `take` returns. */
private const val LAST_MOMENT = 250L

/**
 * A write of a claim that the servers may have applied, but only to the entry with the revision [replaces]. [ttl] is
 * the time that it leaves the claim.
 */
internal class SentClaim(val replaces: Long?, val ttl: Long?) {
    val at = Clock.now()
}

/** When the claims of this peer expire, by its own clock (L6). */
internal class Deadlines(private val core: Core) {
    /** The deadline of a claim after its last `take`, when it ends, and the end that was asked for. */
    private class Counted(val expiry: String, val until: Long, val asked: Long?)

    private val counted = ConcurrentHashMap<Place, Counted>()
    private val sent = ConcurrentHashMap<Place, SentClaim>()

    /** Returns for how many more milliseconds the entry is certain to stay, or `null` if it has no deadline. */
    fun left(place: Place): Long? {
        val unanswered = sent[place]?.run { ttl?.let { at + it - it / 1000 - Clock.now() } }
        return listOfNotNull(untilExpiry(place), unanswered).minOrNull()
    }

    private fun current(place: Place) = counted[place]?.takeIf { it.expiry == core.state.value[place]?.expiry?.text }

    private fun untilExpiry(place: Place): Long? {
        val expiry = core.state.value[place]?.expiry ?: return null
        val left = expiry.time - core.clock.now - core.clock.roundTrip / 2
        return current(place)?.let { minOf(left, it.until - Clock.now()) } ?: left
    }

    fun hasPassed(place: Place) = (left(place) ?: 1) <= 0

    private fun isEnding(place: Place) = untilExpiry(place)?.let { it - LAST_MOMENT < core.clock.roundTrip } ?: false

    /** Reports whether a claim that is bound to this peer has to be written again to be its own. */
    fun needsWrite(place: Place) = isEnding(place) || sent.containsKey(place)

    /** Returns the TTL that keeps the deadline. It aims at the same end each time, so that no safety margins add up. */
    fun kept(place: Place): Long? {
        if (isEnding(place)) return null
        val known = current(place) ?: return untilExpiry(place)
        return known.asked?.minus(Clock.now())
    }

    /** Notes a write that is about to be sent. */
    fun sending(place: Place, ttl: Long?) = SentClaim(core.state.value[place]?.rev, ttl).also { sent[place] = it }

    /** Forgets a write that was certainly not applied. */
    fun withdraw(place: Place, write: SentClaim) {
        sent.remove(place, write)
    }

    /** Counts each new time to live from before its write was sent. Unlike the room's clock, that cannot be late. */
    fun count() {
        val state = core.state.value
        for ((place, write) in sent) {
            val entry = state[place]
            if (entry?.rev == write.replaces) continue
            val expiry = entry?.expiry
            if (expiry != null && entry.by.peer == state.self && current(place) == null) {
                val until = write.at + expiry.timeToLive * 999 / 1000
                counted[place] = Counted(expiry.text, until, write.ttl?.plus(write.at))
            }
            sent.remove(place)
        }
    }
}
