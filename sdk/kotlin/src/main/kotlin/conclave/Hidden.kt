package conclave

import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive

/**
 * Writes back what an application's type cannot see: the fields of a newer version, and the digits that it rounds.
 *
 * A value has three forms: `stored` as the servers have it, `seen` after a round trip through the type, and `new` as
 * the application wants it. An object is recognized by its place, by being unchanged, or by its field `id`. If hidden
 * data may belong to an object that is not recognized, the change is refused.
 */
internal class Hidden(private val key: String) {
    private class Part(val stored: JsonElement, val seen: JsonElement)

    /** The parts with hidden data that are no longer in their place. The first pass collects them. */
    private val moved = mutableListOf<Part>()
    private val unknown = mutableListOf<JsonObject>()
    private var isFirstPass = true

    fun restore(stored: JsonElement, seen: JsonElement, new: JsonElement): JsonElement {
        val whole = Part(stored, seen)
        val result = merge(whole, new)
        if (moved.isEmpty()) return result
        isFirstPass = false
        unknown.clear()
        return merge(whole, new).also {
            val isUnclear = moved.any { part -> unknown.any { mayBeEdit(part.seen, it) } }
            if (isUnclear) refuse("an item with fields that this type lacks was edited or replaced: give items an id")
        }
    }

    private fun merge(part: Part, new: JsonElement): JsonElement {
        val (stored, seen) = part.stored to part.seen
        return when {
            new == seen -> stored

            stored is JsonObject && seen is JsonObject && new is JsonObject -> mergeFields(stored, seen, new)

            stored is JsonArray && seen is JsonArray && new is JsonArray -> mergeItems(stored, seen, new)

            isRounded(stored, seen) && stored.isInteger && new.number != null ->
                refuse("this type would round the integer $stored: use JsonElement")

            else -> place(new).also { if (stored !is JsonPrimitive) drop(part) }
        }
    }

    private fun mergeFields(stored: JsonObject, seen: JsonObject, new: JsonObject): JsonObject {
        val parts = seen.filterKeys { it in stored }.mapValues { Part(stored.getValue(it.key), it.value) }
        (parts - new.keys).values.forEach(::drop)
        val fields = new.mapValues { (name, value) -> parts[name]?.let { replace(it, value) } ?: place(value) }
        return JsonObject(fields + (stored - seen.keys - new.keys))
    }

    /** The value in a place may have come from another one, as when the head of a queue becomes the current item. */
    private fun replace(part: Part, new: JsonElement) =
        merge((if (new is JsonObject && new != part.seen) take(new) else null) ?: part, new)

    private fun mergeItems(stored: JsonArray, seen: JsonArray, new: JsonArray): JsonArray {
        val parts = pair(stored, seen) ?: refuse("this type leaves out items of a list: use JsonElement")
        val wanted = new.groupingBy { it }.eachCount()
        val twins = parts.indices.groupByTo(HashMap()) { seen[it] }
        for ((item, places) in twins) {
            val differ = places.any {
                parts[it].stored != parts[places[0]].stored && hides(parts[it], parts[places[0]])
            }
            if (differ && (wanted[item] ?: 0) in 1 until places.size) {
                refuse("two items differ only in what this type cannot see, and one of them was changed or removed")
            }
        }
        // The index in `parts` from which each new item comes.
        val sources = MutableList(new.size) { i -> i.takeIf { new[i] == seen.getOrNull(i) } }
        val free = (parts.indices - sources.filterNotNull().toSet()).toMutableSet()
        fun assign(find: (Int) -> Int?) = new.indices.filter { sources[it] == null }.forEach { i ->
            sources[i] = find(i)?.also { free -= it }
        }
        assign { i -> twins[new[i]]?.find { it in free } }
        assign { i -> new[i].id?.let { id -> free.singleOrNull { seen[it].id == id } } }
        if (new.size == seen.size && sources.indices.all { (sources[it] ?: it) == it }) {
            val edited = free.toList()
            assign { i ->
                val own = distance(seen[i], new[i])
                i.takeIf { seen[i].id == new[i].id && (own <= 1 || edited.none { distance(seen[it], new[i]) < own }) }
            }
        }
        free.forEach { drop(parts[it]) }
        return JsonArray(new.mapIndexed { i, item -> sources[i]?.let { merge(parts[it], item) } ?: place(item) })
    }

    /** Returns a value that has no counterpart in its place, with the hidden data of what was moved there. */
    private fun place(new: JsonElement): JsonElement = take(new)?.let { merge(it, new) } ?: when (new) {
        is JsonObject -> JsonObject(new.mapValues { place(it.value) }).also { unknown += new }
        is JsonArray -> JsonArray(new.map(::place))
        else -> new
    }

    private fun take(new: JsonElement): Part? {
        if (isFirstPass) return null
        val part = moved.find { it.seen == new }
            ?: moved.singleOrNull { new.id != null && it.seen.id == new.id && mayBeEdit(it.seen, new) }
        return part?.also { moved -= it }
    }

    private fun drop(part: Part) {
        if (!isFirstPass || !hides(part)) return
        val items = if (part.stored is JsonArray && part.seen is JsonArray) pair(part.stored, part.seen) else null
        if (items == null) moved += part else items.forEach(::drop)
    }

    private fun hides(vararg parts: Part): Boolean = parts.any { part ->
        val (stored, seen) = part.stored to part.seen
        when {
            stored is JsonObject && seen is JsonObject ->
                stored.any { (name, value) -> seen[name]?.let { hides(Part(value, it)) } ?: (value != JsonNull) }

            stored is JsonArray && seen is JsonArray -> pair(stored, seen)?.any { hides(it) } ?: true

            else -> isRounded(stored, seen)
        }
    }

    /** Finds the stored form of each seen item. A `Set` may have changed their order, and merged equal ones. */
    private fun pair(stored: JsonArray, seen: JsonArray): List<Part>? {
        val items = if (stored.size == seen.size) stored else stored.distinct()
        if (items.size != seen.size) return null
        val inPlace = items.indices.filterTo(HashSet()) { distance(items[it], seen[it]) == 0 }
        val free = (items.indices - inPlace).toMutableSet()
        return seen.mapIndexed { i, item ->
            val source = if (i in inPlace) i else free.minBy { 2 * distance(items[it], item) + if (it == i) 0 else 1 }
            free -= source
            Part(items[source], item)
        }
    }

    private fun refuse(reason: String): Nothing =
        throw ConclaveException("wrong_type", "changing \"$key\" would lose data, because $reason")
}

private val JsonElement.id get() = (this as? JsonObject)?.get("id")?.takeIf { it != JsonNull }
private val JsonElement.isInteger get() = number?.stripTrailingZeros()?.let { it.scale() <= 0 } == true
internal val JsonElement.number get() = (this as? JsonPrimitive)?.takeUnless {
    it.isString
}?.content?.toBigDecimalOrNull()

private fun isRounded(stored: JsonElement, seen: JsonElement) =
    stored != seen && (seen.number?.let { stored.number?.compareTo(it) } ?: 0) != 0

private fun mayBeEdit(seen: JsonElement, new: JsonElement) = seen is JsonObject &&
    new is JsonObject &&
    (seen.id == null || new.id == null || seen.id == new.id) &&
    (seen.keys.containsAll(new.keys) || new.keys.containsAll(seen.keys))

/** Counts the values that two forms both have, and in which they differ by more than rounding. */
private fun distance(a: JsonElement, b: JsonElement): Int = when {
    a == b -> 0
    a is JsonObject && b is JsonObject -> a.entries.sumOf { (name, value) -> b[name]?.let { distance(value, it) } ?: 0 }
    a is JsonArray && b is JsonArray -> a.zip(b, ::distance).sum() + if (a.size == b.size) 0 else 1
    a.number != null && a.number?.toDouble() == b.number?.toDouble() -> 0
    else -> 1
}
