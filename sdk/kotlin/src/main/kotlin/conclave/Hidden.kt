package conclave

import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.booleanOrNull
import java.math.BigDecimal
import java.util.TreeMap

/**
 * Writes back what an application's type cannot see: the fields of a newer version, and the digits that it rounds.
 *
 * A value has three forms: `stored` as the servers have it, `seen` after a round trip through the type, and `new` as
 * the application wants it. An object is recognized by its place, by being unchanged, or by its field `id`. If hidden
 * data may belong to an object that is not recognized, the change is refused. Another variant of a sealed class is
 * another object, unless it has the same `id`. The items of a list have stricter rules: see [mergeItems].
 */
internal class Hidden(private val key: String, private val variants: Variants, private val idFields: List<String>) {
    /** [possibleIds] is `null` unless it is an item of a list. */
    private class Part(val stored: JsonElement, val seen: JsonElement, val possibleIds: List<String>? = null)

    private class Edit(val old: Part, val new: Part)

    /** The parts with hidden data that are no longer in their place. The first pass collects them. */
    private val moved = mutableListOf<Part>()

    /** Other parts that the type does not see exactly, and that may turn up elsewhere. They cause no refusal. */
    private val edited = mutableListOf<Part>()
    private val unknown = mutableListOf<JsonObject>()
    private var isFirstPass = true

    /** The changed objects that only their place identifies. The second pass collects them. */
    private val anonymous = mutableListOf<Edit>()

    /** How often each object occurs in the whole value, before and after the change. */
    private var before = emptyMap<JsonElement, Int>()
    private var after = emptyMap<JsonElement, Int>()

    private val JsonElement.identity: Pair<String, JsonElement>?
        get() = (listOf("id") + idFields).firstNotNullOfOrNull { name ->
            (this as? JsonObject)?.get(name)?.takeIf { it != JsonNull }?.let { name to it }
        }

    fun restore(stored: JsonElement, seen: JsonElement, new: JsonElement): JsonElement {
        before = objectsIn(seen).groupingBy { it }.eachCount()
        after = objectsIn(new).groupingBy { it }.eachCount()
        val whole = Part(stored, seen)
        val result = merge(whole, new)
        if (moved.isEmpty() && edited.isEmpty()) return result
        isFirstPass = false
        unknown.clear()
        return merge(whole, new).also {
            if (moved.any { part -> unknown.any { mayHaveMoved(part, it) } }) refuseToGuess()
            if (hasSwap()) refuse("two objects with fields that this type lacks were swapped or edited: add an `id`")
        }
    }

    /** A swap looks like two edits in place. That matters if they give other results, unless the edits are toggles. */
    private fun hasSwap(): Boolean {
        val byChange = anonymous.associateBy { it.old.seen to it.new.seen }
        return anonymous.any {
            val other = byChange[it.new.seen to it.old.seen]?.old ?: return@any false
            withoutFlags(it.old.seen) != withoutFlags(it.new.seen) && hiddenFields(it.new) != hiddenFields(other)
        }
    }

    /** Returns the fields that the type lacks, at any depth, by their paths. */
    private fun hiddenFields(part: Part, path: List<Any> = emptyList()): Map<List<Any>, JsonElement> = buildMap {
        val (stored, seen) = part.stored to part.seen
        if (stored is JsonArray && seen is JsonArray) {
            pair(stored, seen)?.forEachIndexed { i, item -> putAll(hiddenFields(item, path + i)) }
        } else if (stored is JsonObject && seen is JsonObject) {
            for ((name, value) in stored.filterValues { it != JsonNull }) {
                val view = seen[name]
                if (view == null) put(path + name, value) else putAll(hiddenFields(Part(value, view), path + name))
            }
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

    private fun mergeFields(stored: JsonObject, seen: JsonObject, new: JsonObject): JsonElement {
        val names = storedNames(stored, seen, new)
        val parts = names.mapValues { Part(stored.getValue(it.value), seen.getValue(it.key)) }
        if (isOtherItem(seen, new)) {
            // A new variant is often built from the fields of the old one.
            parts.values.forEach(if (seen.id == null || new.id == null) ::drop else ::noteEdit)
            drop(Part(stored, seen))
            return place(new)
        }
        noteEdit(Part(stored, seen))
        (parts - new.keys).values.forEach(::drop)
        val fields = new.mapValues { (name, value) -> parts[name]?.let { replace(it, value) } ?: place(value) }
        val result = JsonObject(fields.mapKeys { names[it.key] ?: it.key } + (stored - names.values.toSet() - new.keys))
        if (!isFirstPass && (seen.id == null || new.id == null)) {
            anonymous += Edit(Part(stored, seen), Part(result, new))
        }
        return result
    }

    /** Finds the stored name of each seen field. A map with numbers as keys reads "02", but writes "2". */
    private fun storedNames(stored: JsonObject, seen: JsonObject, new: JsonObject): Map<String, String> {
        val unseen = TreeMap<BigDecimal, List<String>>()
        for (name in stored.keys - seen.keys) {
            name.toBigDecimalOrNull()?.let { unseen[it] = unseen[it].orEmpty() + name }
        }
        return seen.keys.mapNotNull { name ->
            val others = if (unseen.isEmpty()) null else name.toBigDecimalOrNull()?.let { unseen[it] }
            val spellings = listOfNotNull(name.takeIf { it in stored }) + others.orEmpty()
            if (spellings.size > 1 && new[name] != seen[name]) {
                refuse("this type reads several keys as $name: use strings as keys")
            }
            spellings.firstOrNull()?.let { name to it }
        }.toMap()
    }

    private fun isOtherItem(seen: JsonElement, new: JsonElement) =
        if (seen.id != null && new.id != null) seen.id != new.id else variants.differ(seen, new)

    private fun mayBeEdit(seen: JsonElement, new: JsonElement) = seen is JsonObject &&
        new is JsonObject &&
        !isOtherItem(seen, new) &&
        (seen.keys.containsAll(new.keys) || new.keys.containsAll(seen.keys))

    /** The value in a place may have come from another one, as when the head of a queue becomes the current item. */
    private fun replace(part: Part, new: JsonElement) =
        merge((if (new is JsonObject && new != part.seen) take(new) else null) ?: part, new)

    /** Items match by being unchanged, by their identifying field, or in place. Any other is a leaver or a newcomer. */
    private fun mergeItems(stored: JsonArray, seen: JsonArray, new: JsonArray): JsonArray {
        val parts = pair(stored, seen) ?: refuse("this type leaves out items of a list: use JsonElement")
        val wanted = new.groupingBy { it }.eachCount()
        val twins = parts.indices.groupByTo(HashMap()) { seen[it] }
        for ((item, places) in twins) {
            val differ = places.any {
                val (one, first) = parts[it] to parts[places[0]]
                one.stored != first.stored && (hides(one, first) || distance(one.stored, first.stored) > 0)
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
        assign { i -> new[i].identity?.let { id -> free.singleOrNull { seen[it].identity == id } } }
        matchInPlace(parts, new, sources, free)
        free.forEach { drop(parts[it]) }
        return JsonArray(new.mapIndexed { i, item -> sources[i]?.let { merge(parts[it], item) } ?: place(item) })
    }

    /** Matches items with the old one in their place, which follows the same neighbour or has the same index. */
    private fun matchInPlace(parts: List<Part>, new: JsonArray, sources: MutableList<Int?>, free: MutableSet<Int>) {
        val olds = free.associateWith { storedLeaves(parts[it]) }
        val news = new.indices.filter { sources[it] == null }.associateWith { leaves(new[it]) }
        val lossy = free.filterTo(HashSet()) { hides(parts[it]) || distance(parts[it].stored, parts[it].seen) > 0 }
        fun shared(old: Int, index: Int) = olds.getValue(old).count(news.getValue(index)::contains)
        var next = 0
        for (i in new.indices) {
            val old = listOfNotNull(next, i.takeIf { new.size == parts.size }).find { it in free }
            if (sources[i] == null && old != null && mayBeInPlace(parts[old].seen, new[i])) {
                val own = shared(old, i)
                val isUnclear = when {
                    new[i] !is JsonObject -> false
                    own == 0 && hiddenFields(parts[old]).isNotEmpty() -> true
                    old in lossy && news.keys.any { it != i && shared(old, it) >= maxOf(own, 1) } -> true
                    else -> (if (old in lossy) olds.keys else lossy).any { it != old && shared(it, i) >= maxOf(own, 1) }
                }
                if (isUnclear) refuseToGuess()
                sources[i] = old
                free -= old
            }
            sources[i]?.let { next = it + 1 }
        }
    }

    /** A default of the type and the name of a variant say nothing about which item this is. */
    private fun storedLeaves(part: Part): Set<String> {
        if (part.stored !is JsonObject || part.seen !is JsonObject) return emptySet()
        return leaves(JsonObject(part.seen.filter { it.key in part.stored && it.value !== variants.tag(part.seen) }))
    }

    /** Neither may be an object that has only moved to or from another list. Opposite toggles are not such a move. */
    private fun mayBeInPlace(seen: JsonElement, new: JsonElement): Boolean {
        fun hasMoved(item: JsonElement) = item in before && before[item] == after[item]
        return !areDistinct(seen, new) &&
            (!(hasMoved(seen) || hasMoved(new)) || withoutFlags(seen) == withoutFlags(new))
    }

    private fun areDistinct(seen: JsonElement, new: JsonElement): Boolean {
        val (one, other) = seen.identity to new.identity
        return if (one != null && one.first == other?.first) one != other else variants.differ(seen, new)
    }

    /** Reports whether a new object may be one that has left its place, after an edit. */
    private fun mayHaveMoved(part: Part, new: JsonObject): Boolean {
        val ids = part.possibleIds ?: return mayBeEdit(part.seen, new)
        val seen = part.seen as? JsonObject ?: return false
        val isSame = seen.identity != null && seen.identity == new.identity
        return mayBeEdit(seen, new) && !areDistinct(seen, new) && (isSame || ids.any { seen[it] == new[it] })
    }

    /** Returns a value that has no counterpart in its place, with the hidden data of what was moved there. */
    private fun place(new: JsonElement): JsonElement {
        val source = take(new) ?: find(edited, new)
        return when {
            source != null -> merge(source, new)
            new is JsonObject -> JsonObject(new.mapValues { place(it.value) }).also { unknown += new }
            new is JsonArray -> JsonArray(new.map(::place))
            else -> new
        }
    }

    private fun noteEdit(part: Part) {
        if (isFirstPass && part.stored !is JsonPrimitive && part.stored != part.seen) edited += part
    }

    private fun take(new: JsonElement) = find(moved, new)?.also { moved -= it }

    private fun find(parts: List<Part>, new: JsonElement): Part? {
        if (isFirstPass) return null
        return parts.find { it.seen == new }
            ?: parts.singleOrNull {
                new.identity != null && it.seen.identity == new.identity && mayBeEdit(it.seen, new)
            }
    }

    private fun drop(part: Part) {
        if (!isFirstPass || part.stored == part.seen) return
        val items = if (part.stored is JsonArray && part.seen is JsonArray) pair(part.stored, part.seen) else null
        when {
            items != null -> items.forEach(::drop)
            hides(part) -> moved += part
            else -> noteEdit(part)
        }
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
        val possibleIds = possibleIds(seen)
        return seen.mapIndexed { i, item ->
            val source = if (i in inPlace) i else free.minBy { 2 * distance(items[it], item) + if (it == i) 0 else 1 }
            free -= source
            Part(items[source], item, possibleIds)
        }
    }

    private fun refuseToGuess(): Nothing = refuse(
        "an item with fields that this type lacks was edited or replaced: give items an id, or name the field that " +
            "identifies them in joinRoom, as in idFields = listOf(\"name\")",
    )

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

/** Makes Booleans, `null` and absent fields alike, because a type may leave out a flag that is not set. */
private fun withoutFlags(value: JsonElement): JsonElement = when (value) {
    is JsonObject -> JsonObject(value.mapValues { withoutFlags(it.value) }.filterValues { it != JsonNull })
    is JsonArray -> JsonArray(value.map(::withoutFlags))
    is JsonPrimitive -> if (value.isString || value.booleanOrNull == null) value else JsonNull
}

/** Counts the values that two forms both have, and in which they differ by more than rounding. */
private fun distance(a: JsonElement, b: JsonElement): Int = when {
    a == b -> 0
    a is JsonObject && b is JsonObject -> a.entries.sumOf { (name, value) -> b[name]?.let { distance(value, it) } ?: 0 }
    a is JsonArray && b is JsonArray -> a.zip(b, ::distance).sum() + if (a.size == b.size) 0 else 1
    a.number != null && a.number?.toDouble() == b.number?.toDouble() -> 0
    else -> 1
}
