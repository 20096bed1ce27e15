package conclave

import kotlinx.serialization.KSerializer
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.serializer

/**
 * Adds to a number, or to the field at [path] in nested objects. An absent key counts as [initial]. A sum beyond [min]
 * or [max] throws `conflict` with the reason `bound`. A path or a bound needs the `read` permission.
 */
public suspend fun SharedStore.add(
    key: String,
    amount: Number,
    min: Number? = null,
    max: Number? = null,
    path: List<String>? = null,
    initial: JsonElement? = null,
): Unit = transact { it.add(key, amount, min, max, path, initial) }

/** Appends items, with [unique] only those that the array lacks as JSON. [maxLength] is a bound, as in [add]. */
public suspend inline fun <reified T> SharedStore.append(
    key: String,
    vararg items: T,
    unique: Boolean = false,
    maxLength: Int? = null,
    path: List<String>? = null,
    initial: JsonElement? = null,
): Unit = transact { it.append(key, *items, unique = unique, maxLength = maxLength, path = path, initial = initial) }

/**
 * Adds to a number without making the transaction depend on it. The block cannot use the key in another way afterwards.
 * A sum beyond [min] or [max] refuses the whole transaction.
 */
public fun Transaction.add(
    key: String,
    amount: Number,
    min: Number? = null,
    max: Number? = null,
    path: List<String>? = null,
    initial: JsonElement? = null,
): Unit = draft.compute("add", key, "by" to amount, "min" to min, "max" to max, "path" to path, "initial" to initial)

/** Appends items to an array, as an atomic operation like [add]. */
public inline fun <reified T> Transaction.append(
    key: String,
    vararg items: T,
    unique: Boolean = false,
    maxLength: Int? = null,
    path: List<String>? = null,
    initial: JsonElement? = null,
) {
    val options = mapOf("unique" to unique, "max_length" to maxLength, "path" to path, "initial" to initial)
    compute("append", key, serializer<List<T>>(), items.asList(), options)
}

/** Removes the items of an array that equal one of these as JSON, as an atomic operation like [add]. */
public inline fun <reified T> Transaction.remove(
    key: String,
    vararg items: T,
    path: List<String>? = null,
    initial: JsonElement? = null,
): Unit = compute("remove", key, serializer<List<T>>(), items.asList(), mapOf("path" to path, "initial" to initial))

/** Merges the fields of an object into an object, as an atomic operation like [add]. */
public inline fun <reified T> Transaction.update(key: String, value: T): Unit =
    compute("update", key, serializer<T>(), value, emptyMap())

@PublishedApi
internal fun <T> Transaction.compute(
    verb: String,
    key: String,
    serializer: KSerializer<T>,
    operand: T,
    options: Map<String, Any?>,
) {
    val encoded = draft.values.encode(key, serializer, operand)
    val field = if (verb == "update") "value" to checkUpdate(key, encoded) else "values" to encoded
    draft.compute(verb, key, field, *options.toList().toTypedArray())
}

/** Refuses an update with `null`, which would replace the whole value. */
internal fun checkUpdate(key: String, value: JsonElement): JsonElement {
    if (value is JsonNull) throw badRequest("update would replace the value of \"$key\" with null; use set for that")
    return value
}

private val Transaction.draft: Draft
    get() = this as? Draft ?: throw badRequest("atomic operations need the transaction of a real room")
