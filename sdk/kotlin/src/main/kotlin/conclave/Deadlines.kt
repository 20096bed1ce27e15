package conclave

import java.util.concurrent.ConcurrentHashMap

/** The deadline of an entry and the time of its last write, as the servers have sent them. */
internal class Expiry(val text: String, writtenAt: String) {
    val time: Long by lazy { parseTime(text) ?: 0 }
    val timeToLive: Long by lazy { time - (parseTime(writtenAt) ?: time) }
}

/** When the claims of this peer expire, by its own clock (L6). */
internal class Deadlines(private val core: Core) {
    /** The deadline of each claim after its last `take`, and when it ends. */
    private val counted = ConcurrentHashMap<Place, Pair<String, Long>>()

    /** Returns for how many more milliseconds the entry is certain not to expire, or `null` if it has no deadline. */
    fun left(place: Place): Long? {
        val expiry = core.state.value[place]?.expiry ?: return null
        val left = expiry.time - core.clock.now - core.clock.roundTrip / 2
        val (text, until) = counted[place] ?: return left
        return if (text == expiry.text) minOf(left, until - Clock.now()) else left
    }

    fun hasPassed(place: Place) = (left(place) ?: 1) <= 0

    /** Counts the time to live from before its write was sent. Unlike the room's clock, that cannot be late. */
    fun count(place: Place, sentAt: Long) {
        val expiry = core.state.value[place]?.expiry ?: return
        if (counted[place]?.first == expiry.text) return
        counted[place] = expiry.text to sentAt + expiry.timeToLive * 999 / 1000
    }
}
