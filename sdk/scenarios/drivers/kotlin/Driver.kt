package driver

import conclave.ConclaveException
import conclave.fields
import conclave.reason
import conclave.retryAfter
import conclave.string
import conclave.toText
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.channels.trySendBlocking
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.jsonObject

/** The driver of the conformance suite. docs/contributing/scenarios.md describes its protocol. */
fun main() = runBlocking {
    val calls = Channel<JsonObject>()
    val handles = HashMap<String, Handle>()
    launch(Dispatchers.IO) {
        System.`in`.bufferedReader().forEachLine { calls.trySendBlocking(Json.parseToJsonElement(it).jsonObject) }
        calls.close()
    }
    for (call in calls) {
        val client = call.text("client")
        val handle = handles.getOrPut(client) { Handle(client, this) }
        launch(start = CoroutineStart.UNDISPATCHED) {
            val response = try {
                "ok" to handle.perform(call)
            } catch (e: Exception) {
                val known = e as? ConclaveException
                val retry = known?.retry?.name?.lowercase() ?: "never"
                "error" to fields(
                    "code" to (known?.code ?: "driver"),
                    "retry" to retry,
                    "message" to e.toString(),
                    "reason" to known?.reason,
                    "retry_after_ms" to known?.retryAfter?.inWholeMilliseconds,
                )
            }
            output("id" to call["id"], response)
        }
    }
    handles.values.map { launch { it.leave() } }.forEach { it.join() }
    coroutineContext.cancelChildren()
}

internal fun JsonObject.text(name: String) = requireNotNull(string(name)) { "the call has no $name" }

@Synchronized
internal fun output(vararg members: Pair<String, Any?>) {
    System.out.write((fields(*members).toText() + "\n").toByteArray())
    System.out.flush()
}
