package conclave

import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonObject
import java.text.SimpleDateFormat
import java.util.Locale
import java.util.TimeZone

/** A round trip in milliseconds that tells the time well enough. */
private const val FAST_ENOUGH = 250
private const val MAX_SAMPLES = 5

/** The servers' clock. A sample is wrong by up to half of its round trip, so the fastest one counts. */
internal class RoomClock(private val core: Core) {
    @Volatile private var ahead: Long = System.currentTimeMillis() - Clock.now()

    @Volatile var roundTrip: Long = Long.MAX_VALUE
        private set

    val now: Long get() = Clock.now() + ahead

    fun connected(welcome: JsonObject, sentAt: Long) {
        sample(welcome, sentAt)
        core.scope.launch { repeat(MAX_SAMPLES) { if (roundTrip > FAST_ENOUGH) ping() } }
    }

    suspend fun ping() {
        val sentAt = Clock.now()
        try {
            sample(core.requests.once(fields("do" to "ping")), sentAt)
        } catch (_: ConclaveException) {
            // The next connection brings another sample.
        }
    }

    private fun sample(response: JsonObject, sentAt: Long) {
        val receivedAt = Clock.now()
        val time = response.string("now")?.let(::parseTime) ?: return
        // A slower sample still counts if it proves the estimate wrong, as after the device has slept.
        if (receivedAt - sentAt > roundTrip && time - ahead in sentAt..receivedAt) return
        roundTrip = receivedAt - sentAt
        ahead = time - (sentAt + receivedAt) / 2
    }
}

/** Parses the protocol's form of a time. Android 5 has no `java.time`. */
internal fun parseTime(text: String): Long? = runCatching {
    val format = SimpleDateFormat("yyyy-MM-dd'T'HH:mm:ss.SSS'Z'", Locale.US)
    format.apply { timeZone = TimeZone.getTimeZone("UTC") }.parse(text).time
}.getOrNull()
