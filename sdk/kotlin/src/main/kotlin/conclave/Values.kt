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
import kotlin.math.abs

/** Converts between the application's types and JSON. */
internal class Values(private val json: Json, val idFields: List<String>) {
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
        json.decodeFromJsonElement(serializer, value).also {
            val seen = if (isHuge(value)) runCatching { encode(name, serializer, it) }.getOrNull() else null
            require(seen == null || !isWrapped(value, seen)) { "it has a number that is too large" }
        }
    } catch (e: RuntimeException) {
        throw ConclaveException("wrong_type", "the value of \"$name\" has another type: ${e.message}", cause = e)
    }

    /** Encodes a value that replaces [stored], with the parts of that which the type [T] cannot see. */
    fun <T> replace(key: String, serializer: KSerializer<T>, stored: JsonElement?, value: T): JsonElement {
        val new = encode(key, serializer, value)
        val seen = stored?.takeIf { value !is JsonElement }?.let { asSeen(serializer, it) } ?: return new
        if (seen == stored) return new
        val variants = variants()
        variants.learn(serializer, decodeValue(key, serializer, stored), seen)
        variants.learn(serializer, value, new)
        return Hidden(key, variants, idFields).restore(stored, seen, new)
    }

    fun variants() = Variants(json)

    /** Finds the stored forms of items, as far as [T] can see. Equal sets can have different orders in JSON. */
    fun <T> forms(serializer: KSerializer<T>, stored: List<JsonElement>, items: Set<JsonElement>): List<JsonElement> {
        fun read(value: JsonElement) = runCatching { decode("", serializer, value) }
        val similar = items.groupBy(::unordered)
        return stored.filter { form ->
            val seen = asSeen(serializer, form)
            seen != null && (seen in items || similar[unordered(seen)].orEmpty().any { read(it) == read(form) })
        }
    }

    /** Returns what remains of a value after a round trip through the type [T], or `null` if it is not a [T]. */
    fun <T> asSeen(serializer: KSerializer<T>, value: JsonElement): JsonElement? = try {
        decode("", serializer, value)?.let { encode("", serializer, it) }
    } catch (_: ConclaveException) {
        null
    }
}

/** Returns something that is equal for values that differ only in the order of their arrays. */
private fun unordered(value: JsonElement): Any = when (value) {
    is JsonObject -> value.mapValues { unordered(it.value) }
    is JsonArray -> value.groupingBy(::unordered).eachCount()
    is JsonPrimitive -> value
}

/** Reports whether a value has a number of 2^63 or more, which the library may wrap around when it reads an integer. */
private fun isHuge(value: JsonElement): Boolean = when (value) {
    is JsonObject -> value.values.any(::isHuge)
    is JsonArray -> value.any(::isHuge)
    is JsonPrimitive -> !value.isString && abs(value.content.toDoubleOrNull() ?: 0.0) >= Long.MAX_VALUE.toDouble()
}

private fun isWrapped(stored: JsonElement, seen: JsonElement?): Boolean = when (stored) {
    is JsonObject -> stored.any { isWrapped(it.value, (seen as? JsonObject)?.get(it.key)) }

    is JsonArray -> seen is JsonArray && seen.isNotEmpty() && stored.any { item -> seen.all { isWrapped(item, it) } }

    is JsonPrimitive -> isHuge(stored) &&
        seen?.number?.let { abs(it.toDouble() / stored.content.toDouble() - 1) > 1e-6 } == true
}
