package conclave

import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive

// What Hidden compares to recognize the items of a list.

/** Returns the values in an item, each with the names that lead to it. The more two items share, the nearer they are. */
internal fun leaves(value: JsonElement, path: String = ""): Set<String> = when (value) {
    is JsonObject -> value.flatMapTo(HashSet()) { leaves(it.value, "$path/${it.key}") }
    is JsonArray -> value.flatMapTo(HashSet()) { leaves(it, path) }
    JsonNull -> emptySet()
    else -> setOf("$path=$value")
}

/** Returns all objects in a value, at any depth. */
internal fun objectsIn(value: JsonElement): List<JsonElement> = when (value) {
    is JsonObject -> value.values.flatMap(::objectsIn).plusElement(value)
    is JsonArray -> value.flatMap(::objectsIn)
    else -> emptyList()
}

/** Returns the fields that could identify the items of a list, because each item has another string there. */
internal fun possibleIds(items: List<JsonElement>): List<String> =
    (items.firstOrNull() as? JsonObject).orEmpty().keys.filter { name ->
        val values = items.mapNotNull { (it as? JsonObject)?.get(name) as? JsonPrimitive }
        values.filter { it.isString }.toSet().size == items.size
    }
