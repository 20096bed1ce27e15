package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import java.io.Closeable

/** About how much memory the changes that wait for a listener may take, before a snapshot replaces them. */
private const val MAX_BACKLOG_BYTES = 16L shl 20
private const val BYTES_PER_CHANGE = 512L
private const val BYTES_PER_VALUE = 64L

/**
 * Follows the keys under a prefix. Get one from [BlockingRoom.watch].
 *
 * It is an observer with a connection of its own, so a large snapshot delays no write and no renewal of its room.
 */
public class BlockingWatch internal constructor(private val observer: ConclaveRoom, private val listener: Listener) :
    Closeable {
    /** Receives the updates of a watch, one at a time. It may block, throw, and call the room. */
    public fun interface Listener {
        @Throws(Exception::class)
        public fun onUpdate(update: Update)
    }

    /**
     * All entries under the prefix, or the changes of one write or transaction.
     *
     * @property isSnapshot whether [entries] has all entries, and so replaces whatever the listener has seen before.
     * @property entries the entries that were written, in the order of their keys.
     * @property deleted the keys that were deleted. A snapshot has none.
     */
    public class Update internal constructor(
        public val isSnapshot: Boolean,
        public val entries: Map<String, BlockingEntry>,
        public val deleted: Set<String>,
    ) {
        override fun toString(): String = "Update(isSnapshot=$isSnapshot, entries=${entries.values}, deleted=$deleted)"
    }

    private val backlog = Backlog()

    /** Whether the watch has ended, after [close], with its room, or for the reason in [closeCause]. */
    public val isClosed: Boolean get() = backlog.isClosed || observer.status.value is Status.Closed

    /** Why the servers have ended the watch, such as a revoked token. Otherwise it is `null`. */
    public val closeCause: ConclaveException? get() = (observer.status.value as? Status.Closed)?.error

    /** Ends the watch, and drops its backlog. It does not wait for a call of the listener that is in progress. */
    override fun close() {
        backlog.close()
        observer.core.scope.launch { observer.core.close(null) }
    }

    /** Returns when the first snapshot is queued. The watch ends with [owner] at the latest. */
    internal suspend fun start(owner: Core) {
        val core = observer.core
        val endsWithOwner = owner.scope.coroutineContext.job.invokeOnCompletion { close() }
        core.scope.coroutineContext.job.invokeOnCompletion {
            endsWithOwner.dispose()
            backlog.close()
        }
        val following = core.scope.launch {
            core.replica.follower = backlog
            backlog.replaced(core.state.value)
        }
        runCatching { following.join() }.onFailure { close() }.getOrThrow()
        CoroutineScope(unlimitedThreads).launch {
            while (true) {
                val update = backlog.next() ?: break
                logFailure("the listener of a watch") { listener.onUpdate(update) }
            }
        }
    }
}

/** The updates that a listener has not got yet: a snapshot, if one is due, and then the changes since. */
internal class Backlog : Follower {
    private class Revision(val changes: List<Change>) {
        val bytes: Long = changes.sumOf { BYTES_PER_CHANGE + it.key.length + sizeOf(it.entry?.value) }
    }

    private val arrivals = Channel<Unit>(Channel.CONFLATED)

    // The monitor guards these fields.
    private var snapshot: State? = null
    private val revisions = ArrayDeque<Revision>()
    private var bytes = 0L

    @Volatile var isClosed = false
        private set

    @Synchronized
    override fun replaced(state: State) {
        if (isClosed) return
        startOver(state)
        arrivals.trySend(Unit)
    }

    @Synchronized
    override fun changed(state: State, changes: List<Change>) {
        if (isClosed) return
        if (bytes > MAX_BACKLOG_BYTES) return replaced(state)
        val revision = Revision(changes)
        revisions += revision
        bytes += revision.bytes
        arrivals.trySend(Unit)
    }

    @Synchronized
    fun close() {
        isClosed = true
        startOver(null)
        arrivals.close()
    }

    /** Waits for the next update. Returns `null` after [close]. */
    suspend fun next(): BlockingWatch.Update? {
        while (true) {
            // The conversion runs outside the monitor, because the observer's thread must not wait for it.
            val (state, revision) = take()
            val update = when {
                state != null -> toUpdate(true, state.list(Place("default", "")).entries.associateBy(Entry::key))
                revision != null -> toUpdate(false, revision.changes.associate { it.key to it.entry })
                else -> null
            }
            if (update != null) return update.takeUnless { isClosed }
            if (arrivals.receiveCatching().isClosed) return null
        }
    }

    @Synchronized
    private fun take(): Pair<State?, Revision?> {
        val state = snapshot
        snapshot = null
        val revision = if (state == null) revisions.removeFirstOrNull() else null
        bytes -= revision?.bytes ?: 0
        return state to revision
    }

    private fun startOver(state: State?) {
        snapshot = state
        revisions.clear()
        bytes = 0
    }
}

/** [entries] has `null` for a deleted key. */
private fun toUpdate(isSnapshot: Boolean, entries: Map<String, Entry?>): BlockingWatch.Update {
    val sorted = entries.inKeyOrder()
    val written = sorted.filterValues { it != null }.mapValues { it.value.toBlocking(it.key) }
    return BlockingWatch.Update(isSnapshot, written, sorted.filterValues { it == null }.keys)
}

/** Estimates the memory of a value. */
private fun sizeOf(value: JsonElement?): Long = BYTES_PER_VALUE + when (value) {
    null -> 0L
    is JsonObject -> value.entries.sumOf { BYTES_PER_VALUE + it.key.length + sizeOf(it.value) }
    is JsonArray -> value.sumOf(::sizeOf)
    is JsonPrimitive -> value.content.length.toLong()
}
