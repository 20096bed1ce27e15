package driver

import conclave.ConclaveException
import conclave.ConclaveRoom
import conclave.Edit
import conclave.HeldLock
import conclave.LockLost
import conclave.SharedStore
import conclave.Status
import conclave.Watch
import conclave.add
import conclave.append
import conclave.change
import conclave.edit
import conclave.entries
import conclave.fields
import conclave.flag
import conclave.get
import conclave.joinRoom
import conclave.long
import conclave.remove
import conclave.set
import conclave.string
import conclave.toJson
import conclave.toText
import conclave.update
import kotlinx.coroutines.CompletableDeferred
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Job
import kotlinx.coroutines.awaitCancellation
import kotlinx.coroutines.flow.flowOf
import kotlinx.coroutines.launch
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.jsonArray
import kotlinx.serialization.json.jsonPrimitive
import kotlinx.serialization.json.long
import java.util.concurrent.atomic.AtomicInteger
import kotlin.time.Duration
import kotlin.time.Duration.Companion.milliseconds
import kotlin.time.Duration.Companion.seconds
import kotlin.time.measureTime

/** One client of the runner. It uses the room's public API, and the package's internal helpers only for JSON. */
internal class Handle(private val client: String, private val scope: CoroutineScope) {
    private class Held(val unlock: Job, val call: Job, val handle: HeldLock?)

    private var joined: ConclaveRoom? = null
    private val room get() = checkNotNull(joined) { "the client has not joined" }
    private val newestLocks = HashMap<String, Job>()
    private val held = HashMap<String, Held>()

    suspend fun leave() = joined?.leave()

    suspend fun perform(call: JsonObject): JsonObject {
        val key = call.string("key").orEmpty()
        val topic = call.string("topic").orEmpty()
        when (call.text("do")) {
            "join" -> {
                val took = measureTime { join(call) }
                if (topic.isNotEmpty()) listen(topic)
                return fields("took_us" to took.inWholeMicroseconds)
            }

            "leave" -> leave()

            "wake" -> room.wake()

            "peers" -> return fields("names" to room.peers.value.mapNotNull { it.name }.sorted())

            "peer_count" -> return fields("count" to room.peerCount.value)

            "tally" -> background {
                val prefix = call.text("prefix")
                fun report(counts: Map<String, Int>?, users: Int?) =
                    tell("tally", "prefix" to prefix, "value" to toJson(counts).toText(), "users" to users)
                if ("by" in call) {
                    room.tallyItems(prefix).collect { report(it?.counts, it?.users) }
                } else {
                    room.tally(prefix).collect { report(it?.counts, null) }
                }
            }

            "kept" -> return fields(
                "value" to JsonArray(room.kept<JsonElement>(topic).value.map { it.data }).toText(),
                "has_older" to room.hasOlder(topic).value,
            )

            "load_older" -> room.loadOlder(topic, requireNotNull(call.long("count")).toInt())

            "delete_message" -> {
                val message = room.kept<JsonElement>(topic).value.first { it.data == call.value }
                room.deleteMessage(topic, message.id)
            }

            "buy" -> {
                room.add(key, 1, max = 4, path = listOf("tries"), initial = fields("stock" to 2))
                room.transact { tx ->
                    tx.add(key, -1, min = 0, path = listOf("stock"))
                    tx.append(key, "x", maxLength = call.long("count")?.toInt(), path = listOf("sold"))
                }
            }

            "ticket" -> room.transact { tx ->
                val plus = call.long("plus") ?: 0
                if ((tx.get<JsonElement>(key) != null) == (plus > 0)) {
                    if (plus > 0) tx.delete(key) else tx.set(key, mapOf("seat" to 4))
                    tx.add("stock", plus, min = 0)
                }
            }

            "spend" -> return fields("spent" to spend(key, call.flag("alone")))

            "check" -> return fields("value" to checked(key, call).toString())

            "count" -> room.transact { tx ->
                tx.set(key, tx.entries<JsonElement>(call.text("prefix")).size)
                tx.deletePrefix(call.text("prefix"))
            }

            "survey" -> room.transact { tx ->
                repeat(requireNotNull(call.long("count")).toInt()) { tx.get<JsonElement>("$key$it") }
                repeat(requireNotNull(call.long("writes")).toInt()) { tx.set("$key$it", 1) }
            }

            "subscribe" -> subscribe(key, call.string("other"), call.string("listener"))

            "listen" -> listen(topic)

            "send" -> if (call.flag(
                    "ephemeral",
                )
            ) {
                room.sendEphemeral(topic, call.value)
            } else {
                room.send(topic, call.value)
            }

            "set_presence" -> room.setPresence(call.value)

            "presence" -> {
                val peer = room.peers.value.find { it.name == call.text("name") }
                return fields("value" to room.presence.value[peer?.id]?.toText())
            }

            "clock" -> return fields("offset_ms" to room.time - System.currentTimeMillis())

            "read_float" -> return fields("value" to room.get<Double>(key).toString())

            "lock" -> {
                val wait = call.long("wait_ms")?.milliseconds ?: Duration.INFINITE
                return fields("fence" to lock(key, wait, call.flag("fenced")))
            }

            "work" -> room.lock(key) { flowOf(1).takeIf { call.flag("lazy") } }

            "unlock" -> held.remove(key)?.apply { unlock.cancel() }?.call?.join()

            "cancel" -> newestLocks[key]?.cancel()

            "claim" -> {
                val ttl = call.long("ttl_ms")?.milliseconds
                val value = if ("value" in call) call.value else null
                val claim = room.claim(key)
                return fields("mine" to if (ttl == null) claim.take(value) else claim.takeFor(ttl, value))
            }

            "unclaim" -> room.claim(key).release()

            "mine" -> return fields("mine" to room.claim(key).isMine)

            "time_writes" -> {
                val times = List(call.long("count")!!.toInt()) { measureTime { room.set(key, it) } }.sorted()
                return fields("p50_us" to times[times.size / 2].inWholeMicroseconds)
            }

            "time_prefix" -> {
                val times = List(call.long("count")!!.toInt()) {
                    measureTime { room.transact { tx -> tx.set(key, tx.entries<Int>(call.text("prefix")).size + it) } }
                }
                return fields("transact_ns" to times.sorted()[times.size / 2].inWholeNanoseconds)
            }

            "memory" -> {
                System.gc()
                return fields("bytes" to Runtime.getRuntime().run { totalMemory() - freeMemory() })
            }

            else -> return access(call, key)
        }
        return fields()
    }

    private suspend fun access(call: JsonObject, key: String): JsonObject {
        val store = call.string("under")?.let { checkNotNull(held[it]?.handle) }
            ?: room.store(call.string("store") ?: "default", call.long("deadline_ms")?.milliseconds ?: 120.seconds)
        when (val verb = call.text("do")) {
            "read" -> Unit
            "set" -> store.set(key, call.value)
            "delete" -> store.delete(key)
            "update" -> store.update(key, call.value)
            "append" -> store.append(key, *call.value.jsonArray.toTypedArray())
            "remove" -> store.remove(key, *call.value.jsonArray.toTypedArray())
            "add" -> store.add(key, call.text("value").toBigDecimal())
            "change" -> store.change<JsonElement>(key) { increased(it, call.string("field"), call.long("plus")!!) }
            "change_to_nothing" -> store.update<Map<String, Int>?>(key, null)
            "scale" -> store.change<Double>(key) { it!! * call.getValue("factor").jsonPrimitive.content.toDouble() }
            else -> error("unknown call $verb")
        }
        return fields("value" to store.entry(key)?.value?.toText())
    }

    private fun listen(topic: String) = background {
        room.messages<JsonElement>(topic).collect { tell("message", "topic" to topic, "value" to it.data.toText()) }
    }

    private suspend fun checked(key: String, call: JsonObject): Int? {
        val store: SharedStore = call.string("under")?.let { checkNotNull(held[it]?.handle) } ?: room
        if (call.flag("alone")) return store.edit<Int>(key) { Edit.Keep }
        return store.transact { it.get<Int>(key) }
    }

    private suspend fun spend(key: String, isAlone: Boolean): Boolean {
        fun less(credit: Int?) = if (credit == null || credit == 0) throw ArithmeticException() else credit - 1
        try {
            if (isAlone) {
                room.change<Int>(key) { less(it) }
            } else {
                room.transact { tx ->
                    tx.set("tried", true)
                    tx.set(key, less(tx.get<Int>(key)))
                }
            }
        } catch (_: ArithmeticException) {
            return false
        }
        return true
    }

    private fun increased(old: JsonElement?, field: String?, amount: Long): JsonElement {
        if (field == null) return JsonPrimitive((old?.jsonPrimitive?.long ?: 0) + amount)
        val others = (old as JsonObject?).orEmpty()
        return JsonObject(others + (field to increased(others[field], null, amount)))
    }

    private suspend fun join(call: JsonObject) {
        val tokens = call.getValue("tokens").jsonArray.map { it.jsonPrimitive.content }
        val asked = AtomicInteger()
        joined = joinRoom(call.text("room")) {
            servers(call.getValue("servers").jsonArray.map { it.jsonPrimitive.content })
            name = call.string("name")
            watch = Watch(
                keys = call["keys"]?.jsonArray?.map { it.jsonPrimitive.content },
                peerCount = call.flag("peer_count"),
                interval = call.long("interval_ms")?.milliseconds,
                messages = call.long("kept_last")?.toInt(),
            )
            joinTimeout = 120.seconds
            writeTimeout = 120.seconds
            token {
                tell("token")
                val next = tokens.getOrElse(asked.getAndIncrement()) { tokens.last() }
                if (next == "stop") throw ConclaveException("forbidden", "the call is over")
                next.ifEmpty { error("the backend is down") }
            }
        }
        background { room.statusChanges.collect { report(it) } }
    }

    private fun report(status: Status) {
        val (name, error) = when (status) {
            is Status.Connected -> "connected" to null
            is Status.Reconnecting -> "reconnecting" to status.error
            is Status.Closed -> "closed" to status.error
        }
        val connected = status as? Status.Connected ?: Status.Connected()
        val news = arrayOf("new_peer" to connected.newPeer, "new_session" to connected.newSession)
        tell("status", "status" to name, "code" to error?.code, *news)
    }

    private fun subscribe(key: String, other: String?, listener: String?) = background {
        room.value<JsonElement>(key).collect { value ->
            tell("value", "key" to key, "value" to value?.toText(), "other" to other?.let(room::entry)?.value?.toText())
            check(listener != "throws") { "the listener throws, as the scenario asks" }
            if (listener == "stalls") awaitCancellation()
        }
    }

    private suspend fun lock(key: String, wait: Duration, isFenced: Boolean): Long {
        val entered = CompletableDeferred<Long>()
        val call = Job()
        suspend fun hold(fence: Long, handle: HeldLock?) {
            val unlock = Job()
            held[key] = Held(unlock, call, handle)
            entered.complete(fence)
            unlock.join()
        }
        newestLocks[key] = background {
            try {
                if (isFenced) {
                    room.withLock(key, wait) {
                        hold(it.fence, it)
                    }
                } else {
                    room.lock(key, wait) { hold(it, null) }
                }
            } catch (e: Exception) {
                if (!entered.completeExceptionally(e) && e is LockLost) tell("lost", "key" to key)
            } finally {
                call.complete()
            }
        }
        return entered.await()
    }

    private fun background(work: suspend () -> Unit) = scope.launch(start = CoroutineStart.UNDISPATCHED) {
        runCatching { work() }.onFailure { System.err.println("$client: $it") }
    }

    private fun tell(event: String, vararg more: Pair<String, Any?>) =
        output("client" to client, "event" to event, *more)

    private val JsonObject.value: JsonElement
        get() = text("value").let { if (it == "NaN") JsonPrimitive(Double.NaN) else Json.parseToJsonElement(it) }
}
