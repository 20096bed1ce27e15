package conclave

import kotlinx.serialization.KSerializer
import kotlinx.serialization.descriptors.SerialDescriptor
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject

/**
 * Lets hidden data follow an object that a transaction moves to another key. To [Hidden], the transaction is one change
 * of an object that has a field for each written key.
 */
internal class Moves(private val values: Values) {
    private val variants = values.variants()
    private val reads = LinkedHashMap<String, Source<*>>()
    private val writes = LinkedHashMap<String, Rewrite>()

    private inner class Source<T>(serializer: KSerializer<T>, val stored: JsonElement) {
        val seen by lazy {
            values.asSeen(serializer, stored)?.also {
                variants.learn(serializer, values.decodeValue("", serializer, stored), it)
            }
        }
    }

    private class Rewrite(val type: SerialDescriptor, val old: Source<*>?, val new: JsonElement)

    fun <T> read(key: String, serializer: KSerializer<T>, stored: JsonElement, value: T?) {
        if (value !is JsonElement) reads[key] = Source(serializer, stored)
    }

    fun <T> set(key: String, serializer: KSerializer<T>, old: JsonElement?, value: T) {
        val earlier = writes.remove(key)?.takeIf { it.type == serializer.descriptor }
        if (value is JsonElement) return
        val new = values.encode(key, serializer, value).also { variants.learn(serializer, value, it) }
        val source = if (earlier != null) earlier.old else old?.let { Source(serializer, it) }
        writes[key] = Rewrite(serializer.descriptor, source, new)
    }

    fun delete(matches: (String) -> Boolean) = writes.keys.removeAll(matches)

    /** Returns the values to write in place of those that were computed for each key alone. */
    fun restore(isOverwritten: (String) -> Boolean): Map<String, JsonElement> {
        val gone = reads.filterKeys { isOverwritten(it) && writes[it]?.old?.seen == null }
        if (writes.isEmpty() || writes.size + gone.size == 1) return emptyMap()
        val (stored, seen) = List(2) { LinkedHashMap<String, JsonElement>() }
        for ((name, source) in gone.map { "-${it.key}" to it.value } + writes.map { "=${it.key}" to it.value.old }) {
            if (source == null) continue
            seen[name] = source.seen ?: continue
            stored[name] = source.stored
        }
        if (stored == seen) return emptyMap()
        val new = JsonObject(writes.entries.associate { "=${it.key}" to it.value.new })
        val hidden = Hidden(writes.keys.joinToString(), variants, values.idFields)
        val result = hidden.restore(JsonObject(stored), JsonObject(seen), new)
        return (result as JsonObject).mapKeys { it.key.drop(1) }
    }
}
