package conclave

import kotlinx.serialization.ExperimentalSerializationApi
import kotlinx.serialization.KSerializer
import kotlinx.serialization.descriptors.PrimitiveKind
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive

/** Converts between the application's types and JSON. */
internal class Values(private val json: Json) {
    fun <T> encode(name: String, serializer: KSerializer<T>, value: T): JsonElement = try {
        // The serializer of JsonElement would pass its numbers through Double.
        toJson(if (value is JsonElement) value else json.encodeToJsonElement(serializer, value))
    } catch (e: IllegalArgumentException) {
        throw badRequest("the value for \"$name\" cannot be written as JSON: ${e.message}", e)
    }

    /** Returns `null` for an absent value, and for JSON's `null` unless the type is [JsonElement]. */
    fun <T> decode(name: String, serializer: KSerializer<T>, value: JsonElement?): T? {
        val isNull = value == JsonNull && serializer.descriptor != JsonElement.serializer().descriptor
        return if (value == null || isNull) null else decodeValue(name, serializer, value)
    }

    @OptIn(ExperimentalSerializationApi::class)
    fun <T> decodeValue(name: String, serializer: KSerializer<T>, value: JsonElement): T = try {
        // The library would read the string "12" as a number, and "true" as a Boolean.
        val kind = serializer.descriptor.kind
        val wantsUnquoted = kind is PrimitiveKind && kind != PrimitiveKind.STRING && kind != PrimitiveKind.CHAR
        require(!(wantsUnquoted && value is JsonPrimitive && value.isString)) { "it is a string" }
        json.decodeFromJsonElement(serializer, value)
    } catch (e: RuntimeException) {
        throw ConclaveException("wrong_type", "the value of \"$name\" has another type: ${e.message}", cause = e)
    }

    /** Runs [transform] on a stored value, without damaging the parts that the type [T] cannot hold. */
    fun <T> change(
        key: String,
        serializer: KSerializer<T>,
        old: JsonElement?,
        transform: (T?) -> T,
    ): Pair<T, JsonElement> {
        val decoded = decode(key, serializer, old)
        val seen = decoded?.let { encode(key, serializer, it) }
        if (isRounded(old, seen)) {
            throw ConclaveException("wrong_type", "\"$key\" has a number that this type would round: use JsonElement")
        }
        val result = transform(decoded)
        return result to restore(old, seen, encode(key, serializer, result))
    }

    private fun isRounded(old: JsonElement?, seen: JsonElement?): Boolean = when {
        old is JsonObject && seen is JsonObject -> old.any { isRounded(it.value, seen[it.key]) }

        old is JsonArray && seen is JsonArray ->
            old.size == seen.size &&
                old.indices.any { isRounded(old[it], seen[it]) }

        old is JsonPrimitive && seen is JsonPrimitive && old != seen && !old.isString -> {
            val (a, b) = listOf(old, seen).map { it.content.toBigDecimalOrNull() }
            a != null && b != null && a.compareTo(b) != 0
        }

        else -> false
    }

    /** Keeps the stored form of everything that is the same in [seen] and [new], and the fields that neither has. */
    private fun restore(old: JsonElement?, seen: JsonElement?, new: JsonElement): JsonElement = when {
        old != null && new == seen -> old

        old is JsonObject && seen is JsonObject && new is JsonObject ->
            JsonObject(new.mapValues { restore(old[it.key], seen[it.key], it.value) } + (old - seen.keys - new.keys))

        old is JsonArray && seen is JsonArray && new is JsonArray && old.size == seen.size -> {
            val originals = seen.indices.groupByTo(HashMap(), { seen[it] }, { old[it] })
            JsonArray(new.map { originals[it]?.removeFirstOrNull() ?: it })
        }

        else -> new
    }
}
