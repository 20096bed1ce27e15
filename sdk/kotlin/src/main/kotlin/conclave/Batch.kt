package conclave

import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject

private const val MAX_OPERATIONS = 100
private const val MAX_CHARACTERS = 128 shl 10
private val operations = setOf("put", "delete", "update", "append", "remove", "add", "send")
private val limitsOfOneWrite = setOf("value_bytes", "message_bytes", "keys_per_store", "session_bytes")

/**
 * The writes that go to the servers in one request. Several go as one transaction, in the order of their calls.
 *
 * @param keepsOrder end the batch rather than let it create keys out of alphabetical order, which is how the entries
 *   of one revision are listed.
 * @param maxSteps how many operations it may have.
 */
internal class Batch(private val state: State, private val keepsOrder: Boolean, private val maxSteps: Int?) {
    /** An operation, with the writes that it stands for. It is that of the last of them. */
    class Step(val writes: MutableList<Write>, var body: JsonObject)

    val steps = mutableListOf<Step>()
    val writes get() = steps.flatMap { it.writes }
    private val lastOperations = HashMap<Place, JsonObject>()
    private val lastCreated = HashMap<String, String>()
    private var characters = 0

    /** Returns a key's value after the writes so far, unless the servers compute it. Then it is the stored one. */
    fun value(place: Place): JsonElement? =
        lastOperations[place]?.takeUnless { it.computes }.let { if (it == null) state[place]?.value else it["value"] }

    /** Returns the condition under which [value] is right. An earlier write of this batch makes it needless. */
    fun condition(place: Place): JsonObject? = unchanged(state[place]).takeUnless { place in lastOperations }

    /** Starts the batch. The first write may be any request. */
    fun begin(write: Write, body: JsonObject) = append(write, body)

    /** Adds a write if it can go with those before it. Otherwise it has to begin the next batch. */
    fun offer(write: Write): Boolean {
        val last = steps.last()
        val previous = last.writes.last()
        if (write.leads || write.guards != previous.guards) return false
        if (write.reads?.let(lastOperations::get)?.computes == true) return false
        // A function that throws or declines may have seen a write that will be refused, so it gets another run.
        val body = runCatching { write.build(this) }.getOrNull() ?: return false
        if (!body.isOperation || !last.body.isOperation) return false
        if (characters + body.toString().length > MAX_CHARACTERS) return false
        if (write.collapses != null && write.collapses == previous.collapses) {
            characters += body.toString().length - last.body.toString().length
            last.writes += write
            last.body = body
            lastOperations[body.toPlace()] = body
            return true
        }
        val created = created(body)
        if (keepsOrder && created != null && created.key < lastCreated[created.store].orEmpty()) return false
        if (steps.size >= (maxSteps ?: MAX_OPERATIONS)) return false
        append(write, body)
        return true
    }

    /** Returns the request. A lock's fence is a condition of it, unless an operation carries that fence. */
    fun request(): JsonObject {
        val bodies = steps.map { it.body }
        val own = bodies.singleOrNull()?.takeIf { it.string("do") == "txn" }
        val then = own?.objects("then") ?: bodies
        val guards = steps[0].writes[0].guards
            .filter { guard -> then.none { it.place == guard.place && it.long("fence") == guard.fence } }
            .map { it.place.condition(fields("fence" to it.fence)) }
        if (bodies.size == 1 && guards.isEmpty()) return bodies[0]
        return transaction(own?.objects("if").orEmpty() + guards, then)
    }

    /**
     * Returns the writes that would certainly have had this refusal of a step alone. The servers run the operations in
     * order, so most refusals of one are what it gets after the writes before it.
     */
    fun condemned(refused: Step, error: ConclaveException): List<Write> {
        val isOfOneWrite = when (error.code) {
            "limit_exceeded" -> error.details.string("limit") in limitsOfOneWrite

            // The servers may judge a condition without computing the values before it.
            "forbidden" -> error.details.string("reason") !in setOf("condition", "exists")

            else -> error.code in setOf("locked", "stale_fence", "wrong_type", "bad_request")
        }
        if (!isOfOneWrite) return emptyList()
        val locked = refused.body.place?.takeIf { error.code == "locked" } ?: return listOf(refused.writes.last())
        val alike = steps.filter { it.body.place == locked && "fence" !in it.body }.flatMap { it.writes }
        return alike.filter { it.reads == null && !it.isConditional } + refused.writes.last()
    }

    private fun append(write: Write, body: JsonObject) {
        steps += Step(mutableListOf(write), body)
        characters += body.toString().length
        created(body)?.let { lastCreated[it.store] = it.key }
        body.place?.let { lastOperations[it] = body }
    }

    private fun created(body: JsonObject) = body.place?.takeIf {
        body.string("do") != "delete" && (lastOperations[it]?.string("do")?.equals("delete") ?: (state[it] == null))
    }
}

private val JsonObject.isOperation get() = string("do") in operations
private val JsonObject.computes get() = string("do") != "put" && string("do") != "delete"
private val JsonObject.place get() = if ("key" in this) toPlace() else null
