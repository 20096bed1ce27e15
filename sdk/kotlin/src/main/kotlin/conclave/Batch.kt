package conclave

import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject

/** The servers' limit for one transaction. */
private const val MOST_CONDITIONS = 128

/**
 * Writes that have waited together, as one request. The servers give each its own outcome.
 *
 * @property session that of an observer's local copy, outside of which the servers must not apply its writes.
 */
internal class Batch(val state: EntrySource, private var lengthLeft: Long, private val session: String? = null) {
    val writes = mutableListOf<Write>()
    private val bodies = mutableListOf<JsonObject>()
    private val operations = mutableListOf<JsonObject>()

    /** The write that is being built needs a result of an earlier one, so it must wait for the next batch. */
    private var isUndecided = false

    /** A transaction has no room for [session] as a condition, so the request has to name it. */
    private var isUnbound = false

    /** Adds a write, unless it has no request or must wait for the next batch. Only the first one can throw. */
    fun add(write: Write): Boolean {
        // A function that throws may have seen a write that will be refused, so it gets another run.
        val own = (if (writes.isEmpty()) write.build(this) else runCatching { write.build(this) }.getOrNull())
            ?: return false
        val isTransaction = own.string("do") == "txn"
        val then = if (isTransaction) own.objects("then") else listOf(own)
        // A lock's fence is a condition, unless an operation carries that fence.
        val guards = write.guards
            .filter { guard -> then.none { it.affects(guard.place) && it.long("fence") == guard.fence } }
            .map { it.place.condition(fields("fence" to it.fence)) }
        // The first write of a batch has seen the outcomes of all earlier writes. If the local copy is also up to date,
        // its reads need no confirmation (W13).
        val isFinal = write.isCaughtUp && !write.hasFetchedReads && writes.isEmpty() && then.isEmpty()
        if (isFinal && guards.isEmpty()) return false
        val conditions = if (isTransaction && !isFinal) own.objects("if") + guards else guards
        val excess = excessOf(conditions.size - guards.size, guards.size, then.size)
        if (excess != null) return if (writes.isEmpty()) throw badRequest(excess) else false
        val needsSession = session != null && write.isData && then.isNotEmpty()
        val namesSession = needsSession && conditions.size < MOST_CONDITIONS
        val body = when {
            namesSession -> transaction(conditions + fields("session" to session), then)
            guards.isEmpty() -> own
            else -> JsonObject(transaction(conditions, then) + own.filterKeys { it == "else" })
        }
        lengthLeft -= body.toString().length
        if (writes.isNotEmpty() && (lengthLeft < 0 || isUndecided)) return false
        if (needsSession && !namesSession) isUnbound = true
        writes += write
        bodies += body
        operations += then
        return true
    }

    fun request(): JsonObject {
        val request = bodies.singleOrNull() ?: fields(
            "do" to "writes",
            "sums_only" to true,
            "writes" to bodies.zip(writes) { body, write ->
                if (write.isConditional) JsonObject(body + fields("stop_unless_bound" to true)) else body
            },
        )
        return if (isUnbound) JsonObject(request + fields("session" to session)) else request
    }

    fun isWritten(place: Place): Boolean = operations.any { it.affects(place) }

    /** Returns the value that a key has if the writes so far are applied. */
    fun value(place: Place): JsonElement? {
        val last = operations.lastOrNull { it.affects(place) } ?: return state[place]?.value
        if (last.string("do") !in listOf("put", "patch", "delete")) postpone()
        return last.writtenValue
    }

    /** Reports whether a key may have a deadline or a binding, whichever of the writes so far are applied. */
    fun mayEnd(place: Place): Boolean {
        if (state[place]?.expiry != null || state[place]?.boundTo != null) return true
        return operations.any { it.affects(place) && ("ttl_ms" in it || "bind" in it) }
    }

    /** Returns the condition under which [value] is right. */
    fun condition(place: Place): JsonObject {
        if (!isWritten(place)) return unchanged(state[place])
        return value(place)?.let { fields("value" to it) } ?: unchanged(null)
    }

    /** Returns all items that a list may have after the writes so far, whichever of them are applied. */
    fun possibleItems(place: Place): List<JsonElement> {
        val written = operations.filter { it.affects(place) }
            .flatMap { listOf(it.writtenValue, it["values"], it["initial"]) }
        return (listOf(state[place]?.value) + written).filterIsInstance<JsonArray>().flatten()
    }

    /** Makes sure that the local copy is right about the keys under a prefix. */
    fun checkUnwritten(prefix: Place) {
        for (operation in operations.filter { it.string("store") == prefix.store }) {
            val name = operation.string("key") ?: operation.string("prefix").orEmpty()
            if (operation.affects(prefix) || name.startsWith(prefix.key)) postpone()
        }
    }

    private fun postpone(): Nothing {
        isUndecided = true // The application's function may catch the exception.
        throw badRequest("the function has to wait for an earlier write")
    }
}

/** Says what a transaction's function has done too often, if anything. Each fence takes the place of a read. */
private fun excessOf(reads: Int, fences: Int, writes: Int): String? = when {
    writes > MOST_CONDITIONS -> "the function has made $writes writes, but may make at most $MOST_CONDITIONS"

    reads + fences > MOST_CONDITIONS ->
        "the function has read $reads keys or lists, but may read at most ${MOST_CONDITIONS - fences}; " +
            "read the keys with a prefix as one list"

    else -> null
}

/** The only `patch` is that of `change`, which replaces the whole value. */
private val JsonObject.writtenValue get() = (objects("ops").firstOrNull() ?: this)["value"]

private fun JsonObject.affects(place: Place): Boolean = string("store") == place.store &&
    (string("key")?.equals(place.key) ?: place.key.startsWith(string("prefix").orEmpty()))
