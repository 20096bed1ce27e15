package conclave

import kotlinx.serialization.ExperimentalSerializationApi
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.JsonUnquotedLiteral
import kotlinx.serialization.json.longOrNull

private const val MAX_DEPTH = 200
private const val DOUBLE_DIGITS = 15
private val literal = Regex("""true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?""")

internal fun JsonObject.string(name: String) = (this[name] as? JsonPrimitive)?.takeIf { it.isString }?.content

internal fun JsonObject.long(name: String) = (this[name] as? JsonPrimitive)?.longOrNull

internal fun JsonObject.flag(name: String) = (this[name] as? JsonPrimitive)?.content == "true"

internal fun JsonObject.obj(name: String) = this[name] as? JsonObject

internal fun JsonObject.objects(name: String) = (this[name] as? JsonArray).orEmpty().filterIsInstance<JsonObject>()

/** Builds an object without the fields that are `null`, because the servers refuse `null` for an option. */
internal fun fields(vararg fields: Pair<String, Any?>) =
    JsonObject(fields.filter { it.second != null }.associate { it.first to toJson(it.second) })

/** Copies maps, lists and primitives to JSON, and refuses what JSON cannot express. */
internal fun toJson(value: Any?, depth: Int = 0): JsonElement {
    if (depth > MAX_DEPTH) throw badRequest("the value is nested more than $MAX_DEPTH levels deep, or contains itself")
    return when (value) {
        null -> JsonNull

        is JsonPrimitive -> value.takeIf { it.isString || literal.matches(it.content) }?.let(::exact)
            ?: throw badRequest("${value.content} is not a JSON value")

        is String -> JsonPrimitive(value)

        is Boolean -> JsonPrimitive(value)

        is Number -> toJson(JsonPrimitive(value))

        is Map<*, *> -> JsonObject(value.entries.associate { fieldName(it.key) to toJson(it.value, depth + 1) })

        is Collection<*> -> JsonArray(value.map { toJson(it, depth + 1) })

        is Array<*> -> toJson(value.asList(), depth)

        else -> throw badRequest("a ${value.javaClass.name} is not a JSON value: use a map, a list or a primitive")
    }
}

/** Marks long numbers, so that the library does not pass them through `Double` when it encodes a class with them. */
@OptIn(ExperimentalSerializationApi::class)
internal fun exact(value: JsonElement, depth: Int = 0): JsonElement {
    if (!mayRound(value, depth)) return value
    return when (value) {
        is JsonObject -> JsonObject(value.mapValues { exact(it.value, depth + 1) })
        is JsonArray -> JsonArray(value.map { exact(it, depth + 1) })
        is JsonPrimitive -> JsonUnquotedLiteral(value.content)
    }
}

/** Skips what is far too deep to be written back, because it could overflow the stack. */
private fun mayRound(value: JsonElement, depth: Int): Boolean = when (value) {
    is JsonObject -> depth < 2 * MAX_DEPTH && value.values.any { mayRound(it, depth + 1) }
    is JsonArray -> depth < 2 * MAX_DEPTH && value.any { mayRound(it, depth + 1) }
    is JsonPrimitive -> !value.isString && (value.content.length > DOUBLE_DIGITS || hasExponent(value.content))
}

private fun hasExponent(text: String) = ('e' in text || 'E' in text) && text.last().isDigit()

private fun fieldName(key: Any?) = key as? String ?: throw badRequest("the keys of a map must be strings, not $key")

/** Returns the JSON text. Numbers keep their digits, and lone surrogates are escaped because UTF-8 has none. */
internal fun JsonElement.toText(): String {
    val text = toString()
    if (text.none { it.isSurrogate() }) return text
    return buildString {
        text.forEachIndexed { i, c ->
            val paired = text.hasSurrogatePairAt(i) || text.hasSurrogatePairAt(i - 1)
            if (c.isSurrogate() && !paired) append("\\u").append(c.code.toString(16)) else append(c)
        }
    }
}
