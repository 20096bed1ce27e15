package conclave

import kotlinx.serialization.KSerializer
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.serializer
import java.util.concurrent.locks.ReentrantLock
import kotlin.concurrent.withLock
import kotlin.time.Duration

/** What the block of [ConclaveStore.transact] reads and writes. Reads include the block's own earlier writes. */
public interface Transaction {
    /** Returns a key's value, or `null` if the key is absent. */
    public fun <T> get(key: String, serializer: KSerializer<T>): T?

    /** Returns the values under a prefix, oldest first. The block runs again if any key under the prefix changes. */
    public fun <T> entries(prefix: String, serializer: KSerializer<T>): Map<String, T>

    /** Replaces a value. If the block has read the key, what [T] cannot see is kept, as in `change`. */
    public fun <T> set(key: String, serializer: KSerializer<T>, value: T, ttl: Duration? = null, bind: Boolean = false)

    /** Deletes a key. An absent key is not an error. */
    public fun delete(key: String)

    /** Deletes all keys under a prefix. Keys that the block sets afterwards are kept. */
    public fun deletePrefix(prefix: String)
}

/** See [Transaction.get]. */
public inline fun <reified T> Transaction.get(key: String): T? = get(key, serializer<T>())

/** See [Transaction.entries]. */
public inline fun <reified T> Transaction.entries(prefix: String): Map<String, T> = entries(prefix, serializer<T>())

/** See [Transaction.set]. */
public inline fun <reified T> Transaction.set(
    key: String,
    value: T,
    ttl: Duration? = null,
    bind: Boolean = false,
): Unit = set(key, serializer<T>(), value, ttl, bind)

/** One run of a transaction's block, on the entries of its batch and the writes that are sent before it. */
internal class Draft(
    private val core: Core,
    private val batch: Batch,
    private val store: String,
    private val fences: Map<Place, Long>,
) : Transaction {
    private val read = LinkedHashSet<String>()
    private val listed = LinkedHashSet<String>()
    private val cleared = LinkedHashSet<String>()
    private val moves = Moves(core.values)

    /** The last operation on each key. */
    private val written = LinkedHashMap<String, JsonObject>()

    /** The atomic operations, which follow all other writes. */
    private val atomics = mutableListOf<JsonObject>()
    val values get() = core.values

    /** The block may call from several threads. A monitor would pin a virtual thread while Java's reads wait. */
    private val calls = ReentrantLock()
    private var isOver = false

    override fun <T> get(key: String, serializer: KSerializer<T>): T? = whileOpen {
        checkNotComputed { it == key }
        if (!isOverwritten(key)) read += core.watch.checkKey(Place(store, key)).key
        core.values.decode(key, serializer, current(key)).also { noteRead(key, serializer, it) }
    }

    override fun <T> entries(prefix: String, serializer: KSerializer<T>): Map<String, T> = whileOpen {
        core.watch.checkKey(Place(store, checkPrefix(prefix) + "*"))
        checkNotComputed { it.startsWith(prefix) }
        batch.checkUnwritten(Place(store, prefix))
        listed += prefix
        val stored = under(prefix).entries.sortedWith(oldestFirst)
        val keys = stored.map { it.key } + written.keys.filter { it.startsWith(prefix) }
        keys.mapNotNull { key -> current(key)?.let { key to core.values.decodeValue(key, serializer, it) } }
            .toMap()
            .onEach { noteRead(it.key, serializer, it.value) }
    }

    override fun <T> set(key: String, serializer: KSerializer<T>, value: T, ttl: Duration?, bind: Boolean) = whileOpen {
        val old = if (key in read || listed.any(key::startsWith)) current(key) else null
        write("put", key, "value" to core.values.replace(key, serializer, old, value), *lifetime(ttl, bind))
        moves.set(key, serializer, old, value)
    }

    override fun delete(key: String): Unit = whileOpen {
        write("delete", key)
        moves.delete { it == key }
    }

    override fun deletePrefix(prefix: String) = whileOpen {
        checkPrefix(prefix)
        checkNotComputed { it.startsWith(prefix) }
        written.keys.removeAll { it.startsWith(prefix) }
        moves.delete { it.startsWith(prefix) }
        cleared += prefix
    }

    fun compute(verb: String, key: String, vararg more: Pair<String, Any?>) = whileOpen {
        val place = Place(store, key)
        atomics += place.request(verb, "fence" to fences[place], *more)
    }

    /** Runs the block. Whoever keeps the draft beyond that gets an error. */
    fun <T> runOnce(block: (Transaction) -> T): T = try {
        block(this)
    } finally {
        calls.withLock { isOver = true }
    }

    /** Returns the conditions under which all that the block has read is right. */
    fun reads(): List<JsonObject> {
        val lists = listed.map { prefix ->
            val listing = under(prefix)
            fields("store" to store, "prefix" to prefix, "count" to listing.entries.size, "max_rev" to listing.maxRev)
        }
        val keys = read.filter { listed.none(it::startsWith) }.map { Place(store, it) }
            .map { it.condition(batch.condition(it)) }
        return lists + keys
    }

    /** Returns the request, or `null` if the block has neither read nor written. */
    fun request(): JsonObject? {
        for ((key, value) in moves.restore(::isOverwritten)) {
            written[key] = JsonObject(written.getValue(key) + ("value" to value))
        }
        val deletions = cleared.map { prefix ->
            val held = fences.filterKeys { it.store == store && it.key.startsWith(prefix) }.mapKeys { it.key.key }
            fields("do" to "delete", "store" to store, "prefix" to prefix, "fences" to held.ifEmpty { null })
        }
        val (conditions, operations) = reads() to deletions + written.values + atomics
        return if (conditions.isEmpty() && operations.isEmpty()) null else transaction(conditions, operations)
    }

    private fun write(verb: String, key: String, vararg more: Pair<String, Any?>) {
        checkNotComputed { it == key }
        val place = Place(store, key)
        written[key] = place.request(verb, "fence" to fences[place], *more)
    }

    private fun <T> noteRead(key: String, serializer: KSerializer<T>, value: T?) {
        if (!isOverwritten(key)) current(key)?.let { moves.read(key, serializer, it, value) }
    }

    private fun under(prefix: String) = batch.state.list(Place(store, prefix))

    private fun isOverwritten(key: String) = key in written || cleared.any(key::startsWith)

    private fun current(key: String): JsonElement? =
        if (isOverwritten(key)) written[key]?.get("value") else batch.value(Place(store, key))

    private fun checkNotComputed(matches: (String) -> Boolean) {
        val key = atomics.mapNotNull { it.string("key") }.find(matches) ?: return
        throw badRequest("\"$key\" cannot be used after an atomic operation on it")
    }

    private inline fun <T> whileOpen(call: () -> T): T = calls.withLock {
        if (isOver) throw badRequest("the transaction is over: use it only inside its block")
        call()
    }
}

internal fun transaction(conditions: List<JsonObject>, operations: List<JsonObject>) =
    fields("do" to "txn", "if" to conditions.ifEmpty { null }, "then" to operations)

internal fun lifetime(ttl: Duration?, bind: Boolean): Array<Pair<String, Any?>> =
    arrayOf("ttl_ms" to ttl?.inWholeMilliseconds, "bind" to true.takeIf { bind })
