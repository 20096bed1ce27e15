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

    /** Like [take], but the claim ends after [ttl]. Taking it again never postpones a deadline. */
    public open suspend fun takeFor(ttl: Duration, value: JsonElement? = null): Boolean =
        throw UnsupportedOperationException("this subclass of Claim does not override takeFor")

    /** Gives the claim back. It does nothing if this client does not have it. */
    public abstract suspend fun release()
}

internal class RoomClaim(private val store: ConclaveStore, private val place: Place) : Claim() {
    private val core = store.core
    private val deadlines = core.lease.deadlines

    override val state: StateFlow<ClaimState> = View(core.state, listOf("claim", place), { it }) {
        val entry = it[place]
        val isMine = it.self != null && entry?.boundTo == it.self && it.trusted && place !in it.overdue
        ClaimState(isMine, entry == null, entry?.boundTo)
    }

    override val isMine: Boolean get() = state.value.isMine && !core.lease.isOver && !deadlines.hasPassed(place)

    init {
        core.scope.launch { if (core.state.value.self != null && core.lease.claims.add(place)) core.lease.check() }
    }

    override suspend fun take(value: JsonElement?): Boolean = take(value, null)

    override suspend fun takeFor(ttl: Duration, value: JsonElement?): Boolean = take(value, ttl.inWholeMilliseconds)

    private suspend fun take(value: JsonElement?, ttl: Long?): Boolean {
        val sentAt = Clock.now()
        try {
            put(value, ttl)
        } finally {
            deadlines.count(place, sentAt)
            core.scope.launch { core.lease.check() }
        }
        return isMine
    }

    private suspend fun put(value: JsonElement?, ttl: Long?) {
        write { entry, state ->
            val self = state.peers[state.self]
            val holder = state.peers[entry?.boundTo]
            val isOwn = entry?.boundTo == state.self
            val isSameUser = self?.user?.let { it == holder?.user } ?: (self?.ref != null && self.ref == holder?.ref)
            val stored = value ?: entry?.value ?: self?.user ?: true
            val wanted = entry == null || if (isOwn) value != null || ttl != null else isSameUser
            val kept = listOfNotNull(ttl, deadlines.left(place)?.coerceAtLeast(1)).minOrNull()
            val fields = arrayOf<Pair<String, Any?>>("value" to stored, "bind" to true, "ttl_ms" to kept)
            if (wanted) "put" to fields else null
        }
    }

    override suspend fun release(): Unit = write { entry, state ->
        if (entry?.boundTo == state.self) "delete" to emptyArray() else null
    }

    private suspend fun write(decide: (Entry?, State) -> Pair<String, Array<Pair<String, Any?>>>?) {
        if (core.state.value.self == null) throw badRequest("an observer cannot have a claim")
        val fence = store.fences()[place]
        val write = Write(store.writeTimeout, store.guards, isConditional = true) {
            val state = core.state.value
            decide(state[place], state)?.let { (verb, more) ->
                place.request(verb, "if" to unchanged(state[place]), "fence" to fence, *more)
            }
        }
        try {
            core.perform(write)
        } catch (e: ConclaveException) {
            if (!e.isHiddenConflict) throw e // Somebody else has the claim.
        }
    }
}

/** The condition that a key is still as it was read. */
internal fun unchanged(entry: Entry?) = if (entry == null) fields("absent" to true) else fields("rev" to entry.rev)
