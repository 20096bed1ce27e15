package conclave

import kotlinx.serialization.json.JsonObject

/** What the client itself throws inside an application's function. */
private val ownCodes = setOf("bad_request", "wrong_type", "limit_exceeded")

/**
 * The exception from the last run of an application's function. That may fail only because the local copy is outdated,
 * so a failed run sends its reads without its writes.
 */
internal class AppFailure {
    @Volatile private var thrown: Throwable? = null

    /** Returns the request from [build], or if that fails, one that confirms the [reads]. */
    fun request(reads: () -> List<JsonObject>, build: () -> JsonObject?): JsonObject? {
        thrown = null
        return try {
            build()
        } catch (e: Throwable) {
            if (e is ConclaveException && e.code in ownCodes) throw e
            val conditions = reads().ifEmpty { throw e }
            thrown = e
            transaction(conditions, emptyList())
        }
    }

    /** Performs the write, and throws the function's exception, also if the servers could not confirm its reads. */
    suspend fun perform(core: Core, write: Write) {
        try {
            core.perform(write)
        } catch (e: ConclaveException) {
            throw thrown ?: e
        }
        thrown?.let { throw it }
    }
}
