package conclave

import kotlinx.serialization.json.JsonObject

/** The room at one revision. It is immutable, so any thread can read it. */
internal data class State(
    val stores: Map<String, Map<String, Entry>> = emptyMap(),
    val peers: Map<String, Peer> = emptyMap(),
    val self: String? = null,
    /** Whether this peer may believe that it still has its claims. See [Lease]. */
    val trusted: Boolean = true,
) {
    operator fun get(place: Place) = stores[place.store]?.get(place.key)
}

/** Builds the local copy from snapshots and events. */
internal class Replica(private val core: Core) {
    private val pages = mutableListOf<JsonObject>()

    /** The revision from which to resume; `null` while the copy waits for a snapshot. */
    var rev: Long? = null
        private set

    /** The fences of the locks that this peer holds, according to the stream. */
    val grants = HashMap<Place, Long>()

    fun reset() {
        rev = null
        pages.clear()
    }

    fun receive(frame: JsonObject) {
        val page = frame.obj("snapshot")
        if ("reset" in frame) {
            reset()
        } else if (page != null) {
            pages += page
            if (!frame.flag("more")) replace(requireNotNull(frame.long("rev")))
        } else {
            val events = frame.objects("events")
            // A new peer gets messages before its snapshot.
            if (rev != null) {
                applyRevision(events)
                rev = frame.long("rev") ?: rev
            }
            events.forEach(::announce)
            frame.objects("ephemeral").forEach { core.deliver(it.toMessage()) }
        }
    }

    private fun replace(rev: Long) {
        val old = core.state.value
        val stores = HashMap<String, MutableMap<String, Entry>>()
        for (page in pages.mapNotNull { it.obj("stores") }) {
            for (name in page.keys) {
                page.objects(name).map { it.toEntry() }.associateByTo(stores.getOrPut(name) { HashMap() }) { it.key }
            }
        }
        val peers = pages.flatMap { it.objects("peers") }.map { it.toPeer() }.associateBy { it.id }
        grants.clear()
        for (lock in pages.flatMap { it.objects("locks") }) {
            val own = lock.objects("holders").find { it.string("owner") == old.self }
            own?.long("fence")?.let { grants[lock.toPlace()] = it }
        }
        pages.clear()
        this.rev = rev
        val changes = (old.stores.keys + stores.keys).flatMap { name ->
            val before = old.stores[name].orEmpty()
            val after = stores[name].orEmpty()
            (before.keys + after.keys).filter { before[it] != after[it] }.map { Change(name, it, after[it]) }
        }
        core.publish(old.copy(stores = stores, peers = peers), changes.sortedBy { it.entry?.rev })
        core.locks.replaced(rev)
        core.presence.replaced()
    }

    private fun applyRevision(events: List<JsonObject>) {
        val old = core.state.value
        var peers = old.peers
        val stores = HashMap<String, MutableMap<String, Entry>>()
        val changes = mutableListOf<Change>()
        for (event in events) {
            when (val type = event.string("type")) {
                "put", "delete" -> {
                    val (name, key) = event.toPlace()
                    val store = stores.getOrPut(name) { HashMap(old.stores[name].orEmpty()) }
                    val entry = if (type == "put") event.toEntry() else null
                    if (entry == null) store.remove(key) else store[key] = entry
                    changes += Change(name, key, entry)
                }

                "peer" -> {
                    val peer = requireNotNull(event.obj("peer")).toPeer()
                    peers = if (event.string("state") == "left") peers - peer.id else peers + (peer.id to peer)
                }
            }
        }
        if (changes.isEmpty() && peers === old.peers) return
        core.publish(old.copy(stores = (old.stores + stores).filterValues { it.isNotEmpty() }, peers = peers), changes)
    }

    private fun announce(event: JsonObject) {
        val state = event.string("state")
        when (event.string("type")) {
            "message" -> core.deliver(event.toMessage())

            "peer" -> core.presence.peerChanged(event.obj("peer")?.string("peer"), state)

            "lock" -> {
                val fence = event.long("fence") ?: return
                if (event.string("owner") != core.state.value.self) return
                val place = event.toPlace()
                if (state == "acquired") {
                    grants[place] = fence
                } else if (state in setOf("released", "expired", "broken")) {
                    if (grants[place] == fence) grants.remove(place)
                    core.locks.ended(place, fence, "it was $state")
                }
            }
        }
    }
}
