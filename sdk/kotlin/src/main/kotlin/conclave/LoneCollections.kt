package conclave

import kotlinx.serialization.json.JsonElement

// `append` and `remove` take a variable number of items of any type, so a list would count as one item. The compiler
// prefers these overloads for a collection, and refuses their use.

internal const val LONE_COLLECTION =
    "A collection would count as one item. For its elements, write append(key, *list.toTypedArray()). " +
        "For one item that is a list, name the type: append<List<String>>(key, list). The same goes for remove."

internal fun refuseLoneCollection(): Nothing = throw badRequest(LONE_COLLECTION)

/** Keeps a collection from being taken for one item. */
@Deprecated(LONE_COLLECTION, level = DeprecationLevel.ERROR)
public fun SharedStore.append(
    key: String,
    items: Collection<*>,
    unique: Boolean = false,
    maxLength: Int? = null,
    path: List<String>? = null,
    initial: JsonElement? = null,
): Unit = refuseLoneCollection()

/** Keeps a collection from being taken for one item. */
@Deprecated(LONE_COLLECTION, level = DeprecationLevel.ERROR)
public fun SharedStore.remove(key: String, items: Collection<*>): Unit = refuseLoneCollection()

/** Keeps a collection from being taken for one item. */
@Deprecated(LONE_COLLECTION, level = DeprecationLevel.ERROR)
public fun Transaction.append(
    key: String,
    items: Collection<*>,
    unique: Boolean = false,
    maxLength: Int? = null,
    path: List<String>? = null,
    initial: JsonElement? = null,
): Unit = refuseLoneCollection()

/** Keeps a collection from being taken for one item. */
@Deprecated(LONE_COLLECTION, level = DeprecationLevel.ERROR)
public fun Transaction.remove(
    key: String,
    items: Collection<*>,
    path: List<String>? = null,
    initial: JsonElement? = null,
): Unit = refuseLoneCollection()
