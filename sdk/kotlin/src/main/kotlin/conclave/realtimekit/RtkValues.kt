package conclave.realtimekit

import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive

/** Converts JSON to maps, lists and primitives. A number gets the first of these types that holds it exactly. */
internal fun JsonElement?.toPlain(): Any? = toPlain { it.toIntOrNull() ?: it.toLongOrNull() }

/** The same, with the types that [integer] chooses for integers. */
internal fun JsonElement?.toPlain(integer: (String) -> Number?): Any? = when (this) {
    null, JsonNull -> null
    is JsonObject -> mapValues { it.value.toPlain(integer) }
    is JsonArray -> map { it.toPlain(integer) }
    is JsonPrimitive -> if (isString) content else integer(content) ?: literal(content)
}

private fun literal(text: String): Any {
    text.toBooleanStrictOrNull()?.let { return it }
    val exact = text.toBigDecimalOrNull() ?: return text.toDouble()
    return text.toDouble().takeIf { it.isFinite() && it.toBigDecimal().compareTo(exact) == 0 } ?: exact
}

/** Computes what the servers' `update` makes of a value. */
internal fun updated(old: JsonElement?, value: JsonElement) = when {
    old is JsonArray && value is JsonArray -> JsonArray(old.toList() + value.toList())
    old is JsonObject && value is JsonObject -> JsonObject(old + value)
    else -> value
}
