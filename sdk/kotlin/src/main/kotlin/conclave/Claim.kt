package conclave

import kotlinx.coroutines.flow.StateFlow
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonElement
import kotlin.time.Duration

/** Who has a claim. [holder] is the id of a peer, or `null` if the key is free or was written by a backend. */
public data class ClaimState(val isMine: Boolean, val isFree: Boolean, val holder: String?)

/**
 * A key that one person has at a time, such as a seat or a turn. It is an entry that is bound to its holder, so it
 * becomes free when the holder leaves the room, or at its deadline. To make it permanent, as for a paid seat, `set` the
 * key: `change` keeps the binding and the deadline. Get one from [ConclaveStore.claim].
 */
public abstract class Claim {
    /** Who has the claim. It stops being this client's before the servers can give it to somebody else. */
    public abstract val state: StateFlow<ClaimState>

    /** Whether this client has the claim now. Unlike [state], this is exact right after the device has slept. */
    public abstract val isMine: Boolean

    /**
     * Takes the claim if it is free, or if the same user holds it as another peer, for example before the app was
     * restarted. Returns whether this client has it: a lost race is not an error.
     *
     * @param value what to store under the key. The default is the token's user, or `true`.
     */
    public abstract suspend fun take(value: JsonElement? = null): Boolean

    /** Like [take], but the claim ends after [ttl]. Taking it again keeps a deadline that is not just ending. */
    public open suspend fun takeFor(ttl: Duration, value: JsonElement? = null): Boolean =
        throw UnsupportedOperationException("this subclass of Claim does not override takeFor")

    /** Gives the claim back, if this client has it. [isMine] ends when the request is sent. */
    public abstract suspend fun release()
}

internal class RoomClaim(private val store: ConclaveStore, private val place: Place) : Claim() {
    private val core = store.core
    private val deadlines = core.lease.deadlines

    override val state: StateFlow<ClaimState> = View(core.state, listOf("claim", place), { it }) {
        val entry = it[place]
        val isMine = isTrusted(it) && place !in it.overdue
        ClaimState(isMine, entry == null, entry?.boundTo)
    }

    override val isMine: Boolean
        get() = !core.lease.isOver && !deadlines.hasPassed(place) && isTrusted(core.state.value)

    private fun isTrusted(now: State) = now.self != null && now[place]?.boundTo == now.self && now.trusted

    init {
        core.scope.launch { if (core.state.value.self != null && core.lease.claims.add(place)) core.lease.check() }
    }

    override suspend fun take(value: JsonElement?): Boolean = take(value, null)

    override suspend fun takeFor(ttl: Duration, value: JsonElement?): Boolean = take(value, ttl.inWholeMilliseconds)

    private suspend fun take(value: JsonElement?, ttl: Long?): Boolean {
        write { entry, state ->
            val self = state.peers[state.self]
            // Without the list of peers, only the author tells who the holder is.
            val holder = state.peers[entry?.boundTo]?.let { Author(null, it.user, it.ref, null) }
                ?: entry?.by?.takeIf { it.peer != null && it.peer == entry.boundTo }
            val isOwn = entry?.boundTo == state.self
            val isSameUser = self?.user?.let { it == holder?.user } ?: (self?.ref != null && self.ref == holder?.ref)
            val stored = value ?: entry?.value ?: self?.user ?: true
            val changes = value != null || ttl != null || deadlines.needsWrite(place)
            val wanted = entry == null || if (isOwn) changes else isSameUser
            val kept = listOfNotNull(ttl, deadlines.kept(place)?.coerceAtLeast(1)).minOrNull()
            val fields = arrayOf<Pair<String, Any?>>("value" to stored, "bind" to true, "ttl_ms" to kept)
            if (wanted) "put" to fields else null
        }
        return isMine
    }

    override suspend fun release(): Unit = write { entry, state ->
        if (entry?.boundTo == state.self) "delete" to emptyArray() else null
    }

    private suspend fun write(decide: (Entry?, State) -> Pair<String, Array<Pair<String, Any?>>>?) {
        if (core.state.value.self == null) throw badRequest("an observer cannot have a claim")
        val fence = store.fences()[place]
        var sent: SentClaim? = null
        val write = Write(store.writeTimeout, store.guards, isConditional = true) {
            val state = core.state.value
            decide(state[place], state)?.let { (verb, more) ->
                val request = place.request(verb, "if" to unchanged(state[place]), "fence" to fence, *more)
                sent = deadlines.sending(place, if (verb == "delete") 0 else request.long("ttl_ms"))
                core.lease.check()
                request
            }
        }
        try {
            core.perform(write)
        } catch (e: ConclaveException) {
            sent?.takeIf { e.retry != Retry.UNKNOWN && e.code != "unknown_outcome" }?.let {
                deadlines.withdraw(place, it)
                core.scope.launch { core.lease.check() }
            }
            if (!e.isHiddenConflict) throw e // Somebody else has the claim.
        }
    }
}

/** The condition that a key is still as it was read. */
internal fun unchanged(entry: Entry?) = if (entry == null) fields("absent" to true) else fields("rev" to entry.rev)
