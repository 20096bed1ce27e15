package conclave.realtimekit

import conclave.Change
import conclave.ConclaveException
import conclave.ConclaveRoom
import conclave.Place
import conclave.Write
import conclave.fields
import conclave.toJson
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.launch
import kotlinx.serialization.json.JsonElement

/**
 * A RealtimeKit store. Values are maps with string keys, lists, strings, numbers, booleans and `null`.
 *
 * Writes return at once, and [get] shows their values until the servers respond. A refused write is undone and reported
 * to [ConclaveRoom.errors]. With `sync = false`, a write stays on this device. Listeners are called for the changes of
 * others, and for this store's own writes only with `emit = true`.
 */
public class RtkStore internal constructor(
    public val name: String,
    private val room: ConclaveRoom,
    private val callbacks: CoroutineScope,
) {
    private class Pending(val write: Write, val value: JsonElement?)

    private val id = storeName(name)
    private val shared = room.store(id)
    private val listeners = LinkedHashSet<Pair<String, (String, Any?) -> Unit>>()
    private val windows = HashMap<String, CallWindow>()

    /** The last unanswered write of each key, and the changes that are only local. `null` hides a key. */
    private val pending = HashMap<String, Pending>()
    private val local = HashMap<String, JsonElement?>()

    /** The limit for each of [set], [update] and [delete]. There is none until [updateRateLimits] sets one. */
    @Volatile public var rateLimits: RateLimit? = null
        private set

    /** The limit for each of [bulkSet] and [bulkDelete]. There is none until [updateBulkRateLimits] sets one. */
    @Volatile public var bulkRateLimits: RateLimit? = null
        private set

    init {
        room.core.watch.checkKey(Place(id, "*"))
        room.core.observers += ::changed
    }

    /** Returns a value, or `null` if the key is absent. */
    @Synchronized
    public fun get(key: String): Any? = shown(key).toPlain()

    /** Returns all values. */
    @Synchronized
    public fun getAll(): Map<String, Any?> = keys().mapNotNull { key ->
        shown(key)?.let { key to it.toPlain() }
    }.toMap()

    /** Replaces a value. */
    public fun set(key: String, value: Any?, sync: Boolean = true, emit: Boolean = false): Unit = guarded {
        val json = toJson(value)
        write("set", rateLimits, mapOf(key to json), emit, shared.write("put", key, "value" to json).takeIf { sync })
    }

    /** Appends a list to a list, or merges a map into a map, on the servers. Anything else is replaced. */
    public fun update(key: String, value: Any?, sync: Boolean = true): Unit = guarded {
        val json = toJson(value)
        val write = shared.write("update", key, "value" to json).takeIf { sync }
        write("update", rateLimits, mapOf(key to updated(shown(key), json)), false, write)
    }

    /** Deletes a key. */
    public fun delete(key: String, sync: Boolean = true, emit: Boolean = false): Unit = guarded {
        write("delete", rateLimits, mapOf(key to null), emit, shared.write("delete", key).takeIf { sync })
    }

    /** Sets several keys in one revision. */
    public fun bulkSet(values: Map<String, Any?>): Unit = guarded {
        val json = values.mapValues { toJson(it.value) }
        if (json.isNotEmpty()) write("bulkSet", bulkRateLimits, json, false, merge(json.keys, "set" to json))
    }

    /** Deletes several keys in one revision. */
    public fun bulkDelete(keys: Collection<String>): Unit = guarded {
        val absent = keys.associateWith { null }
        if (keys.isNotEmpty()) write("bulkDelete", bulkRateLimits, absent, false, merge(keys, "delete" to absent.keys))
    }

    /** Empties the store on this device only. [RtkStores.refresh] undoes that. */
    public fun clear(): Unit = populate(emptyMap())

    /** Replaces the store's content on this device only. [RtkStores.refresh] undoes that. */
    public fun populate(values: Map<String, Any?>): Unit = guarded {
        local += keys().associateWith { null } + values.mapValues { toJson(it.value) }
    }

    /** Calls [onChange] with the key and its new value, which is `null` after a delete. It gets no initial value. */
    @Synchronized
    public fun subscribe(key: String, onChange: (String, Any?) -> Unit) {
        listeners += key to onChange
    }

    /** Removes one listener of a key, or all of them. */
    @Synchronized
    public fun unsubscribe(key: String, onChange: ((String, Any?) -> Unit)? = null) {
        listeners.removeAll { it.first == key && (onChange == null || it.second == onChange) }
    }

    /** Sets [rateLimits]. A call above the limit changes nothing, and is reported as `rate_limited`. */
    public fun updateRateLimits(num: Int, period: Int) {
        rateLimits = RateLimit(num, period)
    }

    /** Sets [bulkRateLimits]. */
    public fun updateBulkRateLimits(num: Int, period: Int) {
        bulkRateLimits = RateLimit(num, period)
    }

    @Synchronized
    internal fun reload() = local.clear()

    private fun keys() = shared.entries.value.map { it.key }.toSet() + pending.keys + local.keys

    private fun shown(key: String) = when (key) {
        in local -> local[key]
        in pending -> pending.getValue(key).value
        else -> shared.entry(key)?.value
    }

    private fun guarded(action: () -> Unit) = try {
        synchronized(this, action)
    } catch (e: ConclaveException) {
        room.core.report(e)
    }

    private fun merge(keys: Collection<String>, operation: Pair<String, Any>): Write {
        val fences = keys.associateWith { room.core.locks.fences[Place(id, it)] }.filterValues { it != null }
        val body = fields("do" to "merge", "store" to id, "fences" to fences.takeIf { it.isNotEmpty() }, operation)
        return Write(room.writeTimeout, mayShare = true) { body }
    }

    private fun write(
        method: String,
        limit: RateLimit?,
        values: Map<String, JsonElement?>,
        emit: Boolean,
        write: Write?,
    ) {
        if (write == null) {
            local += values
        } else {
            if (limit != null) windows.getOrPut(method, ::CallWindow).admit(limit)
            local -= values.keys
            pending += values.mapValues { Pending(write, it.value) }
            write.done.invokeOnCompletion { settled(write, values.keys, it) }
            room.core.submit(write)
        }
        if (emit) values.keys.forEach(::tell)
    }

    /** Tells the listeners if the outcome differs from what was shown, as after a refusal or a race. */
    @Synchronized
    private fun settled(write: Write, keys: Set<String>, error: Throwable?) {
        for (key in keys.filter { pending[it]?.write === write }) {
            val before = shown(key)
            pending.remove(key)
            if (shown(key) != before) tell(key)
        }
        if (error is ConclaveException) room.core.report(error)
    }

    @Synchronized
    private fun changed(change: Change) {
        if (change.store != id || change.key in pending) return
        local.remove(change.key)
        tell(change.key)
    }

    private fun tell(key: String) {
        val value = shown(key)
        for (listener in listeners.filter { it.first == key || it.first == WILDCARD_KEY }) {
            callbacks.launch {
                if (synchronized(this@RtkStore) { listener in listeners }) listener.second(key, value.toPlain())
            }
        }
    }

    public companion object {
        /** Subscribes to all keys. */
        public const val WILDCARD_KEY: String = "*"
    }
}
