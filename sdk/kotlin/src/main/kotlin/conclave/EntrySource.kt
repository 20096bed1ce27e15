package conclave

import kotlinx.serialization.json.JsonObject

/** Where a write reads entries from: the local copy, or the servers. */
internal interface EntrySource {
    operator fun get(place: Place): Entry?

    /** Returns the entries whose keys begin with the key of [prefix]. */
    fun list(prefix: Place): Listing
}

/** Entries under a prefix. They are current while the prefix has as many, and none that is newer than [maxRev]. */
internal class Listing(val entries: List<Entry>, val maxRev: Long)

/**
 * The reads of one run of a transaction in a room without a local copy. They block the thread. Each key is read from
 * the servers once, so that the run sees one value of it.
 */
internal class FetchedEntries(private val store: ConclaveStore) : EntrySource {
    private val known = HashMap<String, Entry?>()
    private val listings = HashMap<String, Listing>()

    /**
     * The revision of the first read. Later reads and pages may show newer entries, but the revision of such an entry
     * must not hide a change of one that was read before it.
     */
    private var firstRev: Long? = null

    /** Whether a read has thrown, so that the servers cannot be asked to confirm the others either. */
    var hasFailed = false
        private set

    override fun get(place: Place): Entry? {
        if (place.key !in known && listings.keys.none(place.key::startsWith)) {
            known[place.key] = read(place.request("get")).obj("entry")?.toEntry()
        }
        return known[place.key]
    }

    override fun list(prefix: Place): Listing = listings.getOrPut(prefix.key) {
        for (entry in readPages(prefix.key, ::read)) if (entry.key !in known) known[entry.key] = entry
        Listing(known.values.filterNotNull().filter { it.key.startsWith(prefix.key) }, checkNotNull(firstRev))
    }

    private fun read(request: JsonObject): JsonObject {
        val response = runCatching { store.readBlocking(request) }.onFailure { hasFailed = true }.getOrThrow()
        firstRev = firstRev ?: response.long("rev")
        return response
    }
}

/** Sends a read in order with the writes, and blocks the thread until its response arrives. */
internal fun ConclaveStore.readBlocking(request: JsonObject): JsonObject {
    val read = Write(writeTimeout, isConcurrent = true) { request }
    blocking { core.perform(read) }
    return checkNotNull(read.response)
}

/** Returns the entries under a prefix of the default store, in the order of their keys. [read] fetches one page. */
internal fun readPages(prefix: String, read: (JsonObject) -> JsonObject): List<Entry> = buildList {
    var after: String? = null
    do {
        val page = read(fields("do" to "list", "prefix" to prefix.ifEmpty { null }, "limit" to 1000, "after" to after))
        page.objects("entries").mapTo(this) { it.toEntry() }
        after = page.string("next")
    } while (after != null)
}
