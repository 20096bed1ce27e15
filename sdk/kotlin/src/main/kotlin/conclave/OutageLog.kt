package conclave

import kotlinx.coroutines.Job

/** A watch that has not resumed after this long has an outage. */
private const val PROMPT_RESUME = 2_000L

/** Logs each outage of a [BlockingWatch] once (H12). Its listener cannot tell an outage from a quiet room. */
internal class OutageLog(private val core: Core) {
    private var cause: ConclaveException? = null
    private var isLogged = false

    /** It takes a timer, because the next attempt, or its token function, may hang. */
    private var timer: Job? = null

    fun disconnected(error: ConclaveException) {
        cause = error
        if (error is Silence) log() else timer = timer ?: core.later(PROMPT_RESUME, ::log)
    }

    fun connected() {
        timer?.cancel()
        timer = null
        isLogged = false
    }

    private fun log() {
        if (!isLogged) core.warn("a watch is interrupted, and keeps trying: ${toJson(cause?.message)}")
        isLogged = true
    }
}
