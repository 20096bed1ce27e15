package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.async
import kotlinx.coroutines.withTimeoutOrNull

private const val FETCH_TIMEOUT = 30_000L

/** A `hello` has at most 32 KiB, so anything longer is probably an error page. */
private const val MAX_LENGTH = 30_000

/** A revocation covers the tokens of its whole second, so only one that is signed this much later is accepted. */
internal const val REVOKED_FOR = 1_000L

/** Decides when the application is asked for a token, and whether a refused token ends the room. */
internal class Tokens(private val scope: CoroutineScope, options: RoomOptions) {
    private val fixed = options.fixedToken
    private val fetch = options.fetchToken

    /** A fetched token that no server has accepted or refused yet. */
    private var unused: String? = null
    private var needed = true
    private var refusedOnce = false
    private var revokedOnce = false

    var isFetching = false
        private set

    suspend fun get(resumes: Boolean): String? {
        if (fetch == null || (resumes && !needed)) return fixed
        needed = true
        return unused ?: ask(fetch).also { unused = it }
    }

    private suspend fun ask(fetch: suspend () -> String): String {
        // The function may block, so it does not run on the room's dispatcher.
        val call = scope.async(unlimitedThreads) { runCatching { fetch().trim() } }
        isFetching = true
        val result = withTimeoutOrNull(FETCH_TIMEOUT) { call.await() }
        isFetching = false
        call.cancel()
        val token = result?.getOrNull()
        if (token != null && token.length <= MAX_LENGTH) return token
        val cause = result?.exceptionOrNull()
        if (cause is ConclaveException && cause.code == "forbidden") {
            throw ConclaveException(cause.code, cause.message, Retry.NEVER, cause.details, cause) // It has said stop.
        }
        val reason = cause ?: if (result == null) "it has not returned" else "its result is too long for a token"
        throw ConclaveException("unauthenticated", "the token function failed: $reason", Retry.SAFE, cause = cause)
    }

    fun accepted() {
        unused = null
        needed = false
        refusedOnce = false
        revokedOnce = false
    }

    /** Forgets the refusals so far. The next attempt gets a fresh token. */
    fun startOver() {
        accepted()
        needed = true
    }

    /** Records a revocation, and reports whether a fresh token should be tried after [REVOKED_FOR]. */
    fun revoked(): Boolean {
        if (fetch == null || revokedOnce) return false
        unused = null
        revokedOnce = true
        needed = true
        return true
    }

    /** Records a refusal as `unauthenticated`, and reports whether a fresh token should be tried. */
    fun refused(): Boolean {
        if (fetch == null || refusedOnce) return false
        unused = null
        refusedOnce = needed
        needed = true
        return true
    }
}
