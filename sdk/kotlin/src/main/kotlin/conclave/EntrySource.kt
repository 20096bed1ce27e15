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

/** The keys that a failed commit has returned, all at the revision [rev]. An absent one is `null`. */
internal class ReturnedEntries(val entries: Map<String, Entry?>, val rev: Long)

/**
 * The reads of one run of a transaction in a room without a local copy. They block the thread. Each key is read from
 * the servers once, so that the run sees one value of it, unless the commit of the run before has [returned] it.
 */
internal class FetchedEntries(private val store: ConclaveStore, private val returned: ReturnedEntries?) : EntrySource {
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

    private var requests = 0
    private var usesReturned = false

    /** Whether all that the run has read is of one revision, and so needs no confirmation (W13). */
    val isConsistent get() = listings.isEmpty() && requests + (if (usesReturned) 1 else 0) <= 1

    /** The keys that a failed commit should return. A run that reads a list has to fetch that again anyway. */
    val keys: List<String> get() = if (listings.isEmpty()) known.keys.toList() else emptyList()

    override fun get(place: Place): Entry? {
        if (place.key in known || listings.keys.any(place.key::startsWith)) return known[place.key]
        if (returned != null && place.key in returned.entries) {
            known[place.key] = returned.entries[place.key]
            usesReturned = true
            firstRev = returned.rev // It is older than any read of this run.
        } else {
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
        requests++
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
