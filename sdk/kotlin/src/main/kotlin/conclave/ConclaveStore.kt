package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.serialization.KSerializer
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.serializer
import kotlin.time.Duration

/**
 * The keys of one store. Values are [JsonElement]s, or of any type that kotlinx.serialization can convert.
 *
 * Reads use the local copy, and never wait. Writes take effect in the order of the calls, each at most once, and return
 * when the local copy includes them. They throw [ConclaveException]. Every function is safe on the main thread.
 *
 * If the room has a [Watch], whatever needs the local copy of an unwatched key throws `bad_request`.
 */
public open class ConclaveStore internal constructor(
    internal val core: Core,
    private val store: String,
    internal val writeTimeout: Duration,
) {
    private val entryList: StateFlow<List<Entry>> = View(core.state, listOf("entries", store), { it.stores[store] }) {
        it.orEmpty().values.sortedWith(compareBy(Entry::createdRev, Entry::key))
    }

    /** All watched entries, in the order of their creation. */
    public val entries: StateFlow<List<Entry>> get() = entryList.also { core.watch.checkStore(store) }

    /** Returns a key's entry with its exact JSON, or `null` if the key is absent. */
    public fun entry(key: String): Entry? = core.state.value[watched(key)]

    /** Reads a key's entry from the servers. The read is linearizable, and also works for an unwatched key. */
    public suspend fun fetch(key: String): Entry? = call(Place(store, key).request("get"))?.obj("entry")?.toEntry()

    /**
     * Emits the counts by value of the keys under a prefix, and then each change. The keys need not be watched. It
     * emits `null` while the policy hides the counts, fails if the servers refuse, and completes when the room ends.
     */
    public fun tally(prefix: String): Flow<Tally?> = core.tallies.follow(store, prefix)

    /** Returns a key's value, or `null` if the key is absent. Throws `wrong_type` if the value is not a [T]. */
    public inline fun <reified T> get(key: String): T? = get(key, serializer<T>())

    /** Like the other `get`, with an explicit serializer. */
    public fun <T> get(key: String, serializer: KSerializer<T>): T? =
        core.values.decode(key, serializer, entry(key)?.value)

    /** Follows a key. A value that is not a [T] shows as `null`, and is reported to [ConclaveRoom.errors]. */
    public inline fun <reified T> value(key: String): StateFlow<T?> = value(key, serializer<T>())

    /** Like the other `value`, with an explicit serializer. */
    public fun <T> value(key: String, serializer: KSerializer<T>): StateFlow<T?> {
        val place = watched(key)
        return View(core.state, listOf(place, serializer.descriptor), { it[place]?.value }) {
            try {
                core.values.decode(key, serializer, it)
            } catch (e: ConclaveException) {
                core.report(e)
                null
            }
        }
    }

    /**
     * Emits each later change of the keys with this prefix, and completes when the room ends. After a long outage, it
     * emits only the net changes. A collector that falls 10,000 changes behind fails with `limit_exceeded`.
     */
    public fun changes(prefix: String = ""): Flow<Change> {
        watched("$prefix*")
        return core.changes.flow { it.store == store && it.key.startsWith(prefix) }
    }

    /** Replaces a value. The entry is deleted after [ttl], and with [bind] when this peer leaves the room. */
    public suspend inline fun <reified T> set(
        key: String,
        value: T,
        ttl: Duration? = null,
        bind: Boolean = false,
    ): Unit = set(key, serializer<T>(), value, ttl, bind)

    /** Like the other `set`, with an explicit serializer. */
    public suspend fun <T> set(
        key: String,
        serializer: KSerializer<T>,
        value: T,
        ttl: Duration? = null,
        bind: Boolean = false,
    ) {
        val options = arrayOf("ttl_ms" to ttl?.inWholeMilliseconds, "bind" to true.takeIf { bind })
        core.perform(write("put", key, "value" to core.values.encode(key, serializer, value), *options))
    }

    /** Deletes a key. An absent key is not an error. */
    public suspend fun delete(key: String): Unit = core.perform(write("delete", key))

    /** Merges the fields of an object into an object, or appends an array to an array. Anything else is replaced. */
    public suspend inline fun <reified T> update(key: String, value: T): Unit =
        compute("update", key, serializer<T>(), value)

    /** Appends items to an array. Concurrent calls lose nothing, because the servers compute the result. */
    public suspend inline fun <reified T> append(key: String, vararg items: T): Unit =
        computeItems("append", key, serializer<T>(), items)

    /** Removes all items of an array that equal one of these. */
    public suspend inline fun <reified T> remove(key: String, vararg items: T): Unit =
        computeItems("remove", key, serializer<T>(), items)

    /** Adds to a number. An absent key counts as 0. */
    public suspend fun add(key: String, amount: Number): Unit = core.perform(write("add", key, "by" to amount))

    /**
     * Replaces a value with what [transform] makes of it, and returns the new value. This is a compare-and-set: if
     * somebody else was faster, [transform] runs again. It runs on the room's dispatcher, so it must be quick, and
     * should have no side effects. Throws `wrong_type` if the value is not a [T], or if [T] would round a number in it.
     */
    public suspend inline fun <reified T> change(key: String, noinline transform: (T?) -> T): T =
        change(key, serializer<T>(), transform)

    /** Like the other `change`, with an explicit serializer. */
    public suspend fun <T> change(key: String, serializer: KSerializer<T>, transform: (T?) -> T): T {
        val place = watched(key)
        val fence = core.locks.fences[place]
        lateinit var result: Pair<T, JsonElement>
        val write = Write(writeTimeout, isConditional = true) {
            val entry = entry(key)
            result = core.values.change(key, serializer, entry?.value, transform)
            place.request("put", "value" to result.second, "if" to unchanged(entry), "fence" to fence)
        }
        core.perform(write)
        return result.first
    }

    /**
     * Runs [block] while this client holds the key's lock, and releases the lock afterwards. Meanwhile, this client's
     * writes of the key carry the lock's fencing token, which the block also gets, and other clients cannot write it.
     * If the lock is lost, the block is cancelled and this function throws [LockLost]. Locks are not reentrant.
     *
     * @param wait how long to wait before this throws `lock_timeout`. With zero, a lock that is held throws `locked`.
     */
    public suspend fun <T> lock(
        key: String,
        wait: Duration = Duration.INFINITE,
        block: suspend CoroutineScope.(fence: Long) -> T,
    ): T = core.locks.use(watched(key), wait, block)

    /** Returns the claim on a key. */
    public fun claim(key: String): Claim = Claim(core, watched(key), writeTimeout)

    @PublishedApi
    internal suspend fun <T> compute(verb: String, key: String, serializer: KSerializer<T>, value: T): Unit =
        core.perform(write(verb, key, "value" to core.values.encode(key, serializer, value)))

    @PublishedApi
    internal suspend fun <T> computeItems(
        verb: String,
        key: String,
        serializer: KSerializer<T>,
        items: Array<out T>,
    ): Unit = core.perform(write(verb, key, "values" to items.map { core.values.encode(key, serializer, it) }))

    private fun watched(key: String) = core.watch.checkKey(Place(store, key))

    /** Sends a request in order with the writes, and returns its response. */
    internal suspend fun call(body: JsonObject) = Write(writeTimeout) { body }.also { core.perform(it) }.response

    /** Makes an unconditional write, with the fence that the key has now. */
    internal fun write(verb: String, key: String, vararg more: Pair<String, Any?>): Write {
        val place = Place(store, key)
        val body = place.request(verb, "fence" to core.locks.fences[place], *more)
        return Write(writeTimeout, collapses = if (verb == "put") body - "value" else null) { body }
    }
}
