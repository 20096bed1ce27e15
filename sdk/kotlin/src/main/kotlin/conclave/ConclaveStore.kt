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
    /** The locks that must be held for this handle's writes to be applied. */
    internal val guards: List<Guard> = emptyList(),
) : SharedStore {
    private val entryList: StateFlow<List<Entry>> = View(core.state, listOf("entries", store), { it.stores[store] }) {
        it?.under("").orEmpty().sortedWith(oldestFirst)
    }

    /** All watched entries, in the order of their creation. */
    override val entries: StateFlow<List<Entry>> get() = entryList.also { core.watch.checkStore(store) }

    /** Returns a key's entry with its exact JSON, or `null` if the key is absent. */
    override fun entry(key: String): Entry? = core.state.value[watched(key)]

    /** Reads a key's entry from the servers. The read is linearizable, and also works for an unwatched key. */
    override suspend fun fetch(key: String): Entry? {
        val read = Write(writeTimeout, isConcurrent = true) { Place(store, key).request("get") }
        core.perform(read)
        return read.response?.obj("entry")?.toEntry()
    }

    /**
     * Emits the counts by value of the keys under a prefix, and then each change. The keys need not be watched. It
     * emits `null` while the policy hides the counts, fails if the servers refuse, and completes when the room ends.
     */
    override fun tally(prefix: String): Flow<Tally?> = core.tallies.byValue(store, prefix)

    /** Like [tally], but counts by what follows the prefix and one segment: `up/ada/q7` counts for `q7`. */
    override fun tallyItems(prefix: String): Flow<ItemTally?> = core.tallies.follow(store, prefix, "item")

    /** Returns a key's value, or `null` if the key is absent. Throws `wrong_type` if the value is not a [T]. */
    public inline fun <reified T> get(key: String): T? = get(key, serializer<T>())

    /** Like the other `get`, with an explicit serializer. */
    override fun <T> get(key: String, serializer: KSerializer<T>): T? =
        core.values.decode(key, serializer, entry(key)?.value)

    /** Follows a key. A value that is not a [T] shows as `null`, and is reported to [ConclaveRoom.errors]. */
    public inline fun <reified T> value(key: String): StateFlow<T?> = value(key, serializer<T>())

    /** Like the other `value`, with an explicit serializer. */
    override fun <T> value(key: String, serializer: KSerializer<T>): StateFlow<T?> {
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
    override fun changes(prefix: String): Flow<Change> {
        watched(checkPrefix(prefix) + "*")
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
    override suspend fun <T> set(key: String, serializer: KSerializer<T>, value: T, ttl: Duration?, bind: Boolean) {
        core.perform(write("put", key, "value" to core.values.encode(key, serializer, value), *lifetime(ttl, bind)))
    }

    /** Deletes a key. An absent key is not an error. */
    override suspend fun delete(key: String): Unit = core.perform(write("delete", key))

    /**
     * Merges the fields of an object into an object, or appends an array to an array. Anything else is replaced. An
     * instance of a class has all its fields, including those with defaults: use [updateFields] to set only some.
     * So a field that is `null` clears the stored one. A value that is `null` itself throws `bad_request`.
     */
    public suspend inline fun <reified T> update(key: String, value: T): Unit = update(key, serializer<T>(), value)

    /** Like the other `update`, with an explicit serializer. */
    override suspend fun <T> update(key: String, serializer: KSerializer<T>, value: T): Unit =
        core.perform(write("update", key, "value" to checkUpdate(key, core.values.encode(key, serializer, value))))

    /** Appends items to an array. Concurrent calls lose nothing, because the servers compute the result. */
    public suspend inline fun <reified T> append(key: String, vararg items: T): Unit =
        append(key, serializer<T>(), items.asList())

    /** Keeps a collection from being taken for one item. */
    @Deprecated(LONE_COLLECTION, level = DeprecationLevel.ERROR)
    public fun append(key: String, items: Collection<*>): Unit = refuseLoneCollection()

    /** Like the other `append`, with an explicit serializer. */
    override suspend fun <T> append(key: String, serializer: KSerializer<T>, items: List<T>): Unit =
        core.perform(write("append", key, "values" to items.map { core.values.encode(key, serializer, it) }))

    /**
     * Removes all items of an array that equal one of these, as far as the type [T] can see. If the key is not watched,
     * they must be equal as JSON.
     */
    public suspend inline fun <reified T> remove(key: String, vararg items: T): Unit =
        remove(key, serializer<T>(), items.asList())

    /** Keeps a collection from being taken for one item. */
    @Deprecated(LONE_COLLECTION, level = DeprecationLevel.ERROR)
    public fun remove(key: String, items: Collection<*>): Unit = refuseLoneCollection()

    /** Like the other `remove`, with an explicit serializer. */
    override suspend fun <T> remove(key: String, serializer: KSerializer<T>, items: List<T>) {
        val place = Place(store, key)
        val fence = fences()[place]
        val given = items.mapTo(LinkedHashSet()) { core.values.encode(key, serializer, it) }
        val write = Write(writeTimeout, guards, mayShare = true, runsAppCode = true) { batch ->
            val stored = batch.possibleItems(place)
            val values = given + core.values.forms(serializer, stored, given)
            place.request("remove", "values" to values, "fence" to fence)
        }
        core.perform(write)
    }

    /** Adds to a number. An absent key counts as 0. */
    override suspend fun add(key: String, amount: Number): Unit = core.perform(write("add", key, "by" to amount))

    /**
     * Replaces a value with what [transform] makes of it, and returns the new value. This is a compare-and-set: if
     * somebody else was faster, [transform] runs again. It runs on a background thread while later writes wait, so it
     * must be quick, and should have no side effects. The entry keeps its deadline and its binding.
     *
     * What [T] cannot see, such as the fields of a newer version, is kept. Throws `wrong_type` if the value is not a
     * [T], or if the change would lose such data.
     */
    public suspend inline fun <reified T> change(key: String, noinline transform: (T?) -> T): T =
        change(key, serializer<T>(), transform)

    /** Like the other `change`, with an explicit serializer. */
    @Suppress("UNCHECKED_CAST")
    override suspend fun <T> change(key: String, serializer: KSerializer<T>, transform: (T?) -> T): T =
        edit(key, serializer) { Edit.Set(transform(it)) } as T

    /** Like `change`, but [decide] can also delete the key or write nothing. Returns the key's value afterwards. */
    public suspend inline fun <reified T> edit(key: String, noinline decide: (T?) -> Edit<T>): T? =
        edit(key, serializer<T>(), decide)

    /** Like the other `edit`, with an explicit serializer. */
    override suspend fun <T> edit(key: String, serializer: KSerializer<T>, decide: (T?) -> Edit<T>): T? {
        val place = watched(key)
        val fence = fences()[place]
        var result: T? = null
        val build = { batch: Batch ->
            val stored = batch.value(place)
            val condition = batch.condition(place)
            val old = core.values.decode(key, serializer, stored)
            val operation = when (val edit = decide(old)) {
                is Edit.Set -> {
                    result = edit.value
                    val value = core.values.replace(key, serializer, stored, edit.value)
                    if (stored != null && batch.mayEnd(place)) { // A put would clear the deadline and the binding.
                        val step = fields("op" to "replace", "path" to "", "value" to value)
                        place.request("patch", "ops" to listOf(step), "fence" to fence)
                    } else {
                        place.request("put", "value" to value, "fence" to fence)
                    }
                }

                Edit.Delete -> place.request("delete", "fence" to fence).also { result = null }

                Edit.Keep -> null.also { result = old }
            }
            // The servers confirm that the decision was made on the current value. If that was a queued one, they must
            // do so before they judge the operation, as they do in a transaction.
            if (operation == null || batch.isWritten(place)) {
                transaction(listOf(place.condition(condition)), listOfNotNull(operation))
            } else {
                JsonObject(operation + ("if" to condition))
            }
        }
        val failure = AppFailure()
        val write = Write(writeTimeout, guards, mayShare = true, isConditional = true, runsAppCode = true) { batch ->
            failure.request({ listOf(place.condition(batch.condition(place))) }) { build(batch) }
        }
        failure.perform(core, write)
        return result
    }

    /**
     * Runs a block that reads and writes several keys, and returns its result. Its writes are applied together, and
     * only if nothing that it has read has changed. Otherwise it runs again, like the function of `change`. If it
     * throws, nothing is written. If the conflicts do not end, this throws `conflict`.
     */
    override suspend fun <T> transact(block: (Transaction) -> T): T {
        val fences = fences()
        lateinit var result: List<T>
        val failure = AppFailure()
        val write = Write(
            writeTimeout,
            guards,
            mayShare = true,
            isConditional = true,
            limitsConflicts = true,
            runsAppCode = true,
        ) {
            val draft = Draft(core, it, store, fences)
            failure.request(draft::reads) {
                result = listOf(draft.runOnce(block))
                draft.request()
            }
        }
        failure.perform(core, write)
        return result.single()
    }

    /**
     * Runs [block] while it holds the key's lock, and releases the lock afterwards. The block gets a handle whose
     * writes to any key are applied only while the lock is held. Nothing else can write the locked key, not even this
     * room. If the lock is lost, the block is cancelled and this function throws [LockLost]. A block that returns a cold
     * `Flow`, or a `Job` or `Future` that has not ended, throws `bad_request`, because that work would be unprotected.
     *
     * Locks are not reentrant: asking for one inside its own block throws. A coroutine that the block starts with a
     * job of its own may queue for it, but without a [wait], only for the write timeout.
     *
     * @param wait how long to wait before this throws `lock_timeout`. With zero, a lock that is held throws `locked`.
     */
    override suspend fun <T> withLock(key: String, wait: Duration, block: suspend CoroutineScope.(HeldLock) -> T): T =
        core.locks.use(watched(key), wait, writeTimeout, lends = false) { guard ->
            block(FencedStore(core, store, writeTimeout, guards + guard))
        }

    /**
     * Like [withLock], but without a handle: all writes of the locked key through this room carry the fence, even those
     * of unrelated coroutines, and writes of other keys do not. Its block must not await a coroutine with a job of its
     * own that calls this function for the same key, because that queues without a limit. Prefer [withLock].
     */
    public suspend fun <T> lock(
        key: String,
        wait: Duration = Duration.INFINITE,
        block: suspend CoroutineScope.(fence: Long) -> T,
    ): T = core.locks.use(watched(key), wait, writeTimeout, lends = true) { block(it.fence) }

    /** Returns the claim on a key. */
    override fun claim(key: String): Claim = RoomClaim(this, watched(key))

    private fun watched(key: String) = core.watch.checkKey(Place(store, key))

    /** The fences that a write of each key carries if it is called now. */
    internal fun fences(): Map<Place, Long> = core.locks.fences + guards.map { it.place to it.fence }

    /** Sends a request in order with the writes, and returns its response. */
    internal suspend fun call(body: JsonObject) = Write(writeTimeout) { body }.also { core.perform(it) }.response

    /** Makes an unconditional write, with the fence that the key has now. */
    internal fun write(verb: String, key: String, vararg more: Pair<String, Any?>): Write {
        val place = Place(store, key)
        val body = place.request(verb, "fence" to fences()[place], *more)
        return Write(writeTimeout, guards, mayShare = true) { body }
    }
}

private class FencedStore(core: Core, store: String, writeTimeout: Duration, guards: List<Guard>) :
    ConclaveStore(core, store, writeTimeout, guards),
    HeldLock {
    override val fence = guards.last().fence

    override fun store(name: String) = ConclaveStore(core, name, writeTimeout, guards)
}
