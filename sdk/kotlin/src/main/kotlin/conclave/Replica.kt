package conclave

import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject

/** The room at one revision. It is immutable, so any thread can read it. */
internal data class State(
    val stores: Map<String, EntryTree> = emptyMap(),
    val peers: Map<String, Peer> = emptyMap(),
    /** The number of peers, if the node sends it instead of their list. */
    val peerCount: Int? = null,
    /** The kept messages of each topic, oldest first. */
    val kept: Map<String, List<KeptMessage<JsonElement>>> = emptyMap(),
    /** For the topics whose lists may lack older messages, the id before which their next page ends. */
    val older: Map<String, String> = emptyMap(),
    val self: String? = null,
    /** Whether this peer may believe that it still has its claims. See [Lease]. */
    val trusted: Boolean = true,
    /** The claims whose deadline has passed. See [Deadlines]. */
    val overdue: Set<Place> = emptySet(),
) : EntrySource {
    override fun get(place: Place) = stores[place.store]?.get(place.key)

    override fun list(prefix: Place): Listing {
        val entries = stores[prefix.store]?.under(prefix.key).orEmpty()
        return Listing(entries, entries.maxOfOrNull { it.rev } ?: 0)
    }
}

/** Is told on the room's dispatcher about each snapshot, and about each revision that changes entries. */
internal interface Follower {
    fun replaced(state: State)

    fun changed(state: State, changes: List<Change>)
}

/** Builds the local copy from snapshots and events. */
internal class Replica(private val core: Core) {
    private val pages = mutableListOf<JsonObject>()

    /** The revision from which to resume; `null` while the copy waits for a snapshot. */
    var rev: Long? = null
        private set

    /** The fences of the locks that this peer holds, according to the stream. */
    val grants = HashMap<Place, Long>()
    var follower: Follower? = null

    fun reset() {
        rev = null
        pages.clear()
    }

    fun receive(frame: JsonObject) {
        val page = frame.obj("snapshot")
        val tally = frame.obj("tally")
        if ("reset" in frame) {
            reset()
        } else if (tally != null) {
            core.tallies.receive(frame.long("for"), tally)
        } else if ("peer_count" in frame) {
            core.publish(core.state.value.copy(peerCount = frame.long("peer_count")?.toInt()), emptyList())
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
        val entries = HashMap<String, MutableList<Entry>>()
        for (page in pages.mapNotNull { it.obj("stores") }) {
            for (name in page.keys) page.objects(name).mapTo(entries.getOrPut(name, ::ArrayList)) { it.toEntry() }
        }
        val stores = entries.mapValues { EntryTree.of(it.value) }
        val peers = pages.flatMap { it.objects("peers") }.map { it.toPeer() }.associateBy { it.id }
        val kept = pages.flatMap { it.objects("messages") }.groupBy({ it.string("topic").orEmpty() }, { it.toKept() })
        grants.clear()
        for (lock in pages.flatMap { it.objects("locks") }) {
            val own = lock.objects("holders").find { it.string("owner") == old.self }
            own?.long("fence")?.let { grants[lock.toPlace()] = it }
        }
        if (old.self == null) core.connection.observes(pages.firstOrNull()?.string("session"))
        pages.clear()
        this.rev = rev
        val changes = (old.stores.keys + stores.keys).flatMap { name ->
            val before = old.stores[name] ?: EntryTree.EMPTY
            val after = stores[name] ?: EntryTree.EMPTY
            before.under("").filter { after[it.key] == null }.map { Change(name, it.key, null) } +
                after.under("").filter { before[it.key] != it }.map { Change(name, it.key, it) }
        }
        val next = old.copy(stores = stores, peers = peers, kept = kept, older = core.older.replaced(kept))
        core.publish(next, changes.sortedBy { it.entry?.rev })
        follower?.replaced(next)
        core.locks.replaced(rev)
        core.presence.replaced()
    }

    private fun applyRevision(events: List<JsonObject>) {
        val old = core.state.value
        var peers = old.peers
        val lists = HashMap<String, MutableList<KeptMessage<JsonElement>>>()
        val stores = HashMap<String, EntryTree>()
        val changes = mutableListOf<Change>()
        for (event in events) {
            when (val type = event.string("type")) {
                "put", "delete" -> {
                    val (name, key) = event.toPlace()
                    val store = stores[name] ?: old.stores[name] ?: EntryTree.EMPTY
                    val entry = if (type == "put") event.toEntry() else null
                    stores[name] = if (entry == null) store - key else store + entry
                    changes += Change(name, key, entry)
                }

                "message", "message_deleted" -> {
                    val id = event.string("id") ?: continue
                    val topic = event.string("topic").orEmpty()
                    val list = lists.getOrPut(topic) { old.kept[topic].orEmpty().toMutableList() }
                    if (type == "message") list.add(event.toKept()) else list.removeAll { it.id == id }
                    if (type == "message_deleted") core.older.deleted(topic, id)
                }

                "peer" -> {
                    val peer = requireNotNull(event.obj("peer")).toPeer()
                    peers = if (event.string("state") == "left") peers - peer.id else peers + (peer.id to peer)
                }
            }
        }
        if (changes.isEmpty() && lists.isEmpty() && peers === old.peers) return
        val remaining = (old.stores + stores).filterValues { !it.isEmpty }
        core.publish(old.copy(stores = remaining, peers = peers, kept = old.kept + lists), changes)
        if (changes.isNotEmpty()) follower?.changed(core.state.value, changes)
    }

    private fun announce(event: JsonObject) {
        val state = event.string("state")
        when (event.string("type")) {
            "message" -> {
                val message = event.toMessage()
                // The sender gets a kept message for its list, even if it has not asked for an echo.
                val isOwn = "id" in event && message.from.peer == core.state.value.self
                if (!isOwn || event.flag("echo")) core.deliver(message, isKept = "id" in event)
            }

            "session" -> if (core.state.value.self == null) {
                // The data of a session ends with it, without an event for each key.
                if (state == "ended") rev?.let(::replace)
                core.connection.observes(event.string("session").takeIf { state != "ended" })
            }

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
