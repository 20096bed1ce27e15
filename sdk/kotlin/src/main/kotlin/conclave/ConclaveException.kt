package conclave

import kotlinx.serialization.json.JsonObject
import kotlin.time.Duration
import kotlin.time.Duration.Companion.milliseconds

/** Whether a failed call may be made again. */
public enum class Retry {
    /** The same call would fail in the same way. */
    NEVER,

    /** The call was not applied, so it is safe to make it again. */
    SAFE,

    /** The call may have been applied. */
    UNKNOWN,
}

/**
 * The error of every call in this package.
 *
 * @property code the server's error code, such as `forbidden` or `limit_exceeded`. Newer servers may add codes.
 * @property details more about the cause, for example `limit`, `max` and `actual`.
 */
public open class ConclaveException @JvmOverloads constructor(
    public val code: String,
    override val message: String,
    public val retry: Retry = Retry.NEVER,
    public val details: JsonObject = JsonObject(emptyMap()),
    cause: Throwable? = null,
) : Exception(message, cause) {
    internal val pauseMillis: Long get() = details.long("retry_after_ms") ?: 0

    /** Returns the same error for a write that the servers may have applied before. */
    internal fun mayBeApplied() = ConclaveException(code, message, Retry.UNKNOWN, details, cause)

    override fun toString(): String = "ConclaveException($code): $message"
}

/** The rule of the policy that has refused the call, such as `exists`, `value`, `own` or `every`. */
public val ConclaveException.reason: String? get() = details.string("reason")

/** How long the servers ask the caller to wait, for example in slow mode (`every`). */
public val ConclaveException.retryAfter: Duration? get() = details.long("retry_after_ms")?.milliseconds

/** Thrown by [ConclaveStore.withLock] if the lock is lost before its block has ended. Its code is `stale_fence`. */
public class LockLost(key: String, reason: String) :
    ConclaveException("stale_fence", "the lock \"$key\" was lost: $reason")

/** Ends the requests of a peer when the client comes back as a new one. */
internal class PeerReplaced : ConclaveException("lock_timeout", "this peer was disconnected for too long")

/** Ends a socket on which the server has sent nothing for too long. */
internal class Silence : ConclaveException("unavailable", "the server has stopped responding", Retry.SAFE)

internal fun serverError(error: JsonObject): ConclaveException {
    val code = error.string("code") ?: "internal"
    val details = error.obj("details") ?: JsonObject(emptyMap())
    val message = error.string("message") ?: code
    // A longer message has its own numbers, and ends with advice.
    val onlyNamesLimit = details.string("limit")?.let(message::endsWith) == true
    val limit = details.long("max")?.takeIf { onlyNamesLimit }?.let { " (at most $it)" }.orEmpty()
    val retry = Retry.entries.find { it.name.equals(error.string("retry"), ignoreCase = true) } ?: Retry.NEVER
    return ConclaveException(code, message + limit, retry, details)
}

internal fun badRequest(message: String, cause: Throwable? = null) =
    ConclaveException("bad_request", message, cause = cause)

internal fun unavailable(message: String, cause: Throwable? = null) =
    ConclaveException("unavailable", message, Retry.SAFE, cause = cause)

internal fun roomLeft() = ConclaveException("unavailable", "the room was left")

internal fun sessionEnded() = ConclaveException("session_ended", "the session of the room has ended")

/** A conflict with an entry that the caller may not read. The local copy will never have it, so no retry can help. */
internal val ConclaveException.isHiddenConflict: Boolean
    get() = code == "conflict" && details.flag("exists") && details.long("rev") == 0L
