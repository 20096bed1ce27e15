package conclave

import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.channels.Channel
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withTimeout
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.fail
import java.net.HttpURLConnection
import java.net.URL
import java.util.UUID
import kotlin.time.Duration.Companion.seconds

/** The URL of the node that the script `check` has started. */
val server: String
    get() = System.getenv("CONCLAVE_SERVER")
        ?: fail("set CONCLAVE_SERVER to the URL of a node, or run sdk/kotlin/check")

/** A test with its own room, which all of its clients leave at the end. */
class RoomTest(scope: CoroutineScope) : CoroutineScope by scope {
    val roomName = UUID.randomUUID().toString()
    val rooms = mutableListOf<ConclaveRoom>()

    suspend fun join(configure: RoomOptions.() -> Unit = {}) = joinRoom(roomName) {
        servers(server)
        joinTimeout = 60.seconds
        writeTimeout = 60.seconds
        configure()
    }.also { rooms += it }

    /** Takes a lock away from its holder, as an operator would. It blocks the thread. */
    fun breakLock(key: String) = delete("/locks/default/$key?break=true")

    /** Sends a DELETE request for a path under the room's URL. It blocks the thread. */
    fun delete(path: String) {
        val request = URL("$server/v1/rooms/$roomName$path").openConnection()
        (request as HttpURLConnection).requestMethod = "DELETE"
        request.inputStream.close()
    }

    /** Starts collecting before it returns. */
    fun <T> Flow<T>.record() = Channel<T>(Channel.UNLIMITED).also { items ->
        launch(start = CoroutineStart.UNDISPATCHED) { collect { items.send(it) } }
    }
}

fun roomTest(body: suspend RoomTest.() -> Unit): Unit = runBlocking {
    withTimeout(120.seconds) {
        val test = RoomTest(this)
        try {
            test.body()
        } finally {
            test.rooms.forEach { it.leave() }
            coroutineContext.cancelChildren()
        }
    }
}

/** Asserts that a call fails with this code, and with a message that has this text. */
suspend fun assertRefused(code: String, text: String, call: suspend () -> Unit) {
    val error = try {
        call()
        fail("expected $code, but the call succeeded")
    } catch (e: ConclaveException) {
        e
    }
    assertEquals(code, error.code, error.message)
    assertTrue(text in error.message, error.message)
}
