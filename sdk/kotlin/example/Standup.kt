package example

import conclave.joinRoom
import conclave.set
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.joinAll
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking

/** Two clients vote at the same time, and one takes the stage. The argument is the URL of a node. */
fun main(args: Array<String>) = runBlocking {
    val (ada, bob) = listOf("Ada", "Bob").map { person ->
        joinRoom("standup-example") {
            servers(args.firstOrNull() ?: "http://127.0.0.1:7400")
            name = person
        }
    }
    try {
        ada.set("votes", 0)
        listOf(ada, bob).map { room -> launch { room.change<Int>("votes") { (it ?: 0) + 1 } } }.joinAll()
        ada.withLock("stage") { held -> held.set("stage", "Ada", bind = true) }
        val speaker = bob.value<String>("stage").first { it != null }
        println("votes: ${bob.get<Int>("votes")}, on stage: $speaker")
    } finally {
        ada.leave()
        bob.leave()
    }
}
