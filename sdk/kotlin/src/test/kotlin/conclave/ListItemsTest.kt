package conclave

import kotlinx.serialization.Serializable
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.encodeToJsonElement
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Test
import java.io.File
import kotlin.random.Random

/** Which item of a list keeps the field `x`, which [Row] lacks. The Swift client runs the same table. */
class ListItemsTest {
    @Serializable
    data class Row(val name: String, val id: Int? = null, val n: Int? = null, val rows: List<Row>? = null)

    @Serializable
    data class Stored(val name: String, val n: Int, val x: String? = null)

    @Serializable
    class Case(
        val title: String,
        val idFields: List<String> = emptyList(),
        val stored: JsonElement,
        val new: List<Row>,
        val want: JsonElement? = null,
    )

    private suspend fun RoomTest.joinWith(fields: List<String>) = join {
        json = Json(json) { encodeDefaults = false }
        idFields = fields
    }

    @Test
    fun `the shared table of cases`() = roomTest {
        for (case in Json.decodeFromString<List<Case>>(File("../scenarios/hidden-fields.json").readText())) {
            val room = joinWith(case.idFields)
            room.set("k", case.stored)
            val error = runCatching { room.change<List<Row>>("k") { case.new } }.exceptionOrNull()
            assertEquals(case.want ?: case.stored, room.entry("k")?.value, "${case.title}: $error")
            assertEquals(case.want == null, "idFields" in error?.message.orEmpty(), case.title)
        }
    }

    @Test
    fun `a named field does not identify an object outside a list`() = roomTest {
        val room = joinWith(listOf("name"))
        room.set("k", Stored("a", 1, "kept"))
        room.change<Row>("k") { it!!.copy(name = "b") }
        assertEquals(Stored("b", 1, "kept"), room.get<Stored>("k"))
    }

    @Test
    fun `identified and unchanged items keep their own fields in any order`() = roomTest {
        for (isNamed in listOf(true, false)) {
            val room = joinWith(if (isNamed) listOf("name") else listOf())
            repeat(100) { seed ->
                val random = Random(seed)
                val old = List(random.nextInt(8)) { Stored("old$it", random.nextInt(3), "x$it") }
                // Without an identifying field, a newcomer in a leaver's place would be refused.
                val (drops, adds) = (isNamed || seed % 2 == 0) to (isNamed || seed % 2 == 1)
                val kept = old.filter { !drops || random.nextBoolean() }
                    .map { if (isNamed) it.copy(n = random.nextInt(3)) else it }
                val want = (kept + List(if (adds) random.nextInt(3) else 0) { Stored("new$it", it) }).shuffled(random)
                room.set("k", old)
                room.change<List<Row>>("k") { want.map { Row(it.name, n = it.n) } }
                assertEquals(Json.encodeToJsonElement(want), room.entry("k")?.value, "seed $seed")
            }
        }
    }
}
