package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.flow.StateFlow
import kotlinx.serialization.KSerializer
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonObjectBuilder
import kotlinx.serialization.json.buildJsonObject
import kotlinx.serialization.serializer
import kotlin.time.Duration

/**
 * A store, as an interface that tests can replace with a fake or a mock. [ConclaveStore] implements it, and documents
 * each member. Later releases may add members.
 */
public interface SharedStore {
    public val entries: StateFlow<List<Entry>>

    public fun entry(key: String): Entry?

    public suspend fun fetch(key: String): Entry?

    public fun tally(prefix: String): Flow<Tally?>

    public fun tallyItems(prefix: String): Flow<ItemTally?>

    public fun <T> get(key: String, serializer: KSerializer<T>): T?

    public fun <T> value(key: String, serializer: KSerializer<T>): StateFlow<T?>

    public fun changes(prefix: String = ""): Flow<Change>

    public suspend fun <T> set(
        key: String,
        serializer: KSerializer<T>,
        value: T,
        ttl: Duration? = null,
        bind: Boolean = false,
    )

    public suspend fun delete(key: String)

    public suspend fun <T> update(key: String, serializer: KSerializer<T>, value: T)

    public suspend fun <T> append(key: String, serializer: KSerializer<T>, items: List<T>)

    public suspend fun <T> remove(key: String, serializer: KSerializer<T>, items: List<T>)

    public suspend fun add(key: String, amount: Number)

    public suspend fun <T> change(key: String, serializer: KSerializer<T>, transform: (T?) -> T): T

    public suspend fun <T> edit(key: String, serializer: KSerializer<T>, decide: (T?) -> Edit<T>): T?

    public suspend fun <T> transact(block: (Transaction) -> T): T

    public suspend fun <T> withLock(
        key: String,
        wait: Duration = Duration.INFINITE,
        block: suspend CoroutineScope.(HeldLock) -> T,
    ): T

    public fun claim(key: String): Claim
}

/** A store as the holder of a lock sees it. Once the lock is lost, its writes to any key fail with `stale_fence`. */
public interface HeldLock : SharedStore {
    /** The fencing token. It grows with each grant, so another system can reject the writes of an earlier holder. */
    public val fence: Long

    /** Returns another store of the room, whose writes also carry the fence. */
    public fun store(name: String): SharedStore
}

/** What the function of [ConclaveStore.edit] has decided. */
public sealed interface Edit<out T> {
    /** Stores this value. */
    public data class Set<out T>(val value: T) : Edit<T>

    /** Deletes the key. */
    public data object Delete : Edit<Nothing>

    /** Writes nothing. */
    public data object Keep : Edit<Nothing>
}

/** See [ConclaveStore.get]. */
public inline fun <reified T> SharedStore.get(key: String): T? = get(key, serializer<T>())

/** See [ConclaveStore.value]. */
public inline fun <reified T> SharedStore.value(key: String): StateFlow<T?> = value(key, serializer<T>())

/** See [ConclaveStore.set]. */
public suspend inline fun <reified T> SharedStore.set(
    key: String,
    value: T,
    ttl: Duration? = null,
    bind: Boolean = false,
): Unit = set(key, serializer<T>(), value, ttl, bind)

/** See [ConclaveStore.update]. */
public suspend inline fun <reified T> SharedStore.update(key: String, value: T): Unit =
    update(key, serializer<T>(), value)

/** Sets only these fields of an object, and keeps the others: `updateFields("profile") { put("age", 34) }`. */
public suspend fun SharedStore.updateFields(key: String, fields: JsonObjectBuilder.() -> Unit): Unit =
    update(key, JsonObject.serializer(), buildJsonObject(fields))

/** See [ConclaveStore.append]. */
public suspend inline fun <reified T> SharedStore.append(key: String, vararg items: T): Unit =
    append(key, serializer<T>(), items.asList())

/** See [ConclaveStore.remove]. */
public suspend inline fun <reified T> SharedStore.remove(key: String, vararg items: T): Unit =
    remove(key, serializer<T>(), items.asList())

/** See [ConclaveStore.change]. */
public suspend inline fun <reified T> SharedStore.change(key: String, noinline transform: (T?) -> T): T =
    change(key, serializer<T>(), transform)

/** See [ConclaveStore.edit]. */
public suspend inline fun <reified T> SharedStore.edit(key: String, noinline decide: (T?) -> Edit<T>): T? =
    edit(key, serializer<T>(), decide)
