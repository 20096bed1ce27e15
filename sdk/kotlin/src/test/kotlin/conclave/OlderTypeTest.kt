package conclave

import kotlinx.serialization.Serializable
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.put
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Test

/** An older version of an app changes what a newer one wrote. Only the newer one knows the field `x`. */
class OlderTypeTest {
    @Serializable
    data class Item(val name: String, val n: Int = 0)

    @Serializable
    data class Card(val id: Int, val done: Boolean = false)

    @Serializable
    data class Board(val todo: List<Card>, val done: List<Card>, val current: Card? = null)

    @Serializable
    data class Profile(val name: String? = null, val age: Int? = null)

    private suspend fun ConclaveRoom.put(text: String) = set("k", Json.parseToJsonElement(text))

    private fun ConclaveRoom.assertHas(text: String) = assertEquals(Json.parseToJsonElement(text), entry("k")?.value)

    @Test
    fun `items keep their hidden fields when they are edited, moved and removed`() = roomTest {
        val room = join()
        room.put("""[{"name":"a","x":1},{"name":"b","x":2},{"name":"c","x":3}]""")
        room.change<List<Item>>("k") { list -> list!!.map { if (it.name == "b") it.copy(n = 1) else it } }
        room.change<List<Item>>("k") { it!!.drop(1).reversed() }
        room.change<List<Item>>("k") { it!! + Item("c") }
        room.assertHas("""[{"name":"c","x":3},{"name":"b","n":1,"x":2},{"name":"c","n":0}]""")

        room.put("""{"todo":[{"id":1,"x":1},{"id":2,"x":2},{"id":3,"x":3}],"done":[],"current":{"id":4,"x":4}}""")
        room.change<Board>("k") { Board(listOf(it!!.todo[2], Card(5)), listOf(Card(1, true)), it.todo[1]) }
        room.assertHas(
            """{"todo":[{"id":3,"x":3},{"id":5,"done":false}],"done":[{"id":1,"done":true,"x":1}],
                "current":{"id":2,"x":2}}""",
        )
    }

    @Test
    fun `a change that cannot tell which item it means is refused`() = roomTest {
        val room = join()
        val twins = """[{"name":"a","x":1},{"name":"a","x":2}]"""
        room.put(twins)
        assertRefused("wrong_type", "differ only") { room.change<List<Item>>("k") { it!!.drop(1) } }
        assertRefused("wrong_type", "leaves out") { room.change<Set<Item>>("k") { it!! + Item("b") } }
        assertRefused("wrong_type", "edited or replaced") { room.change<List<Item>>("k") { listOf(Item("a", 1)) } }
        room.assertHas(twins)
    }

    @Test
    fun `remove removes an item that was just read`() = roomTest {
        val room = join()
        room.put("""[{"name":"a","x":1},{"name":"b"},{"name":"c"}]""")
        room.remove("k", *room.get<List<Item>>("k")!!.take(2).toTypedArray())
        room.assertHas("""[{"name":"c"}]""")
    }

    @Test
    fun `updateFields and transactions keep the other fields`() = roomTest {
        val room = join()
        room.put("""{"name":"Ada","age":33,"x":1}""")
        room.updateFields("k") { put("age", 34) }
        room.assertHas("""{"name":"Ada","age":34,"x":1}""")
        room.transact { it.set("k", it.get<Profile>("k")!!.copy(age = 35)) }
        room.assertHas("""{"name":"Ada","age":35,"x":1}""")
    }

    @Test
    fun `a number is neither wrapped nor rounded in silence`() = roomTest {
        val room = join()
        room.put("18446744073709551616")
        assertRefused("wrong_type", "\"k\"") { room.get<Long>("k") }
        assertEquals(1.8446744073709552E19, room.get<Double>("k"))
        room.put("""[{"name":"a","n":18446744073709551616}]""")
        assertRefused("wrong_type", "\"k\"") { room.get<List<Item>>("k") }
        room.put("[9007199254740993]")
        room.change<List<Double>>("k") { it!! + 1.5 }
        room.assertHas("[9007199254740993,1.5]")
    }
}
