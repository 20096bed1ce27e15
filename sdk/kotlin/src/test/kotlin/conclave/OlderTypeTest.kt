package conclave

import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonElement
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
    data class Playlist(val now: Item, val next: List<Item>, val past: List<Item>)

    enum class Color { UNKNOWN, RED }

    @Serializable
    data class Pin(val id: Int? = null, val color: Color = Color.UNKNOWN, val done: Boolean = false)

    @Serializable
    data class Profile(val name: String? = null, val age: Int? = null)

    @Serializable
    sealed interface Player

    @Serializable
    @SerialName("idle")
    data object Idle : Player

    @Serializable
    @SerialName("playing")
    data class Playing(val item: Item, val id: Int? = null) : Player

    @Serializable
    @SerialName("paused")
    data class Paused(val item: Item, val id: Int? = null) : Player

    @Serializable
    data class Deck(val type: String, val players: List<Player>)

    @Serializable
    data class Envelope(val body: JsonElement)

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
    fun `an object that leaves a field takes its hidden fields with it`() = roomTest {
        val room = join()
        room.put("""{"todo":[],"done":[],"current":{"id":1,"x":1}}""")
        room.change<Board>("k") { Board(it!!.todo, listOf(Card(1, true)), Card(2)) }
        room.assertHas("""{"todo":[],"done":[{"id":1,"done":true,"x":1}],"current":{"id":2,"done":false}}""")

        room.put("""{"id":1,"x":1}""")
        room.change<Card>("k") { Card(2) }
        room.assertHas("""{"id":2,"done":false}""")

        room.put("""{"now":{"name":"a","x":1},"next":[{"name":"b","x":2}],"past":[]}""")
        room.change<Playlist>("k") { Playlist(it!!.next[0], listOf(), listOf(it.now)) }
        room.assertHas("""{"now":{"name":"b","x":2},"next":[],"past":[{"name":"a","x":1}]}""")
    }

    @Test
    fun `an enum's fallback does not replace the constants of a newer version`() = roomTest {
        val room = join { json = Json(json) { coerceInputValues = true } }
        room.put("""[{"color":"BLUE"},{"color":"PINK"}]""")
        assertRefused("wrong_type", "differ only") { room.change<List<Pin>>("k") { it!!.drop(1) } }
        room.put("""{"todo":[{"id":1,"color":"BLUE"}]}""")
        room.change<Map<String, List<Pin>>>("k") { mapOf("done" to listOf(Pin(1, done = true))) }
        room.assertHas("""{"done":[{"id":1,"color":"BLUE","done":true}]}""")
    }

    @Test
    fun `another variant of a sealed class does not inherit hidden fields, unless it has the same id`() = roomTest {
        val room = join { json = Json(json) { encodeDefaults = false } }
        room.put("""{"type":"playing","item":{"name":"a","x":1},"x":2}""")
        room.change<Player>("k") { Playing(Item("a", 1)) }
        room.assertHas("""{"type":"playing","item":{"name":"a","n":1,"x":1},"x":2}""")
        assertRefused("wrong_type", "edited or replaced") { room.change<Player>("k") { Paused(Item("a", 2)) } }
        room.change<Player>("k") { Paused(Item("a", 1)) }
        room.assertHas("""{"type":"paused","item":{"name":"a","n":1,"x":1}}""")

        room.put("""{"type":"playing","id":1,"item":{"name":"a"},"x":1}""")
        room.change<Player>("k") { Paused(Item("a"), id = 1) }
        room.assertHas("""{"type":"paused","id":1,"item":{"name":"a"},"x":1}""")

        // The deck's `type` is an ordinary field.
        room.put("""{"type":"playing","players":[{"type":"playing","item":{"name":"a"},"x":1}],"x":2}""")
        room.change<Deck>("k") { Deck("idle", listOf(Idle)) }
        room.assertHas("""{"type":"idle","players":[{"type":"idle"}],"x":2}""")
    }

    @Test
    fun `an integer key keeps the spelling that it is stored with`() = roomTest {
        val room = join()
        room.put("""{"01":{"name":"a"},"02":{"name":"b","x":2},"03":{"name":"c"}}""")
        room.change<Map<Int, Item>>("k") { it!! + (2 to Item("b", 1)) - 3 }
        room.assertHas("""{"01":{"name":"a"},"02":{"name":"b","n":1,"x":2}}""")

        room.put("""{"2":1,"02":1}""")
        assertRefused("wrong_type", "several keys") { room.change<Map<Int, Int>>("k") { it!! - 2 } }
        room.change<Map<Int, Int>>("k") { it!! + (3 to 1) }
        room.assertHas("""{"2":1,"02":1,"3":1}""")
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
    fun `remove ignores the order of a set, but not that of a list`() = roomTest {
        val room = join()
        room.put("[[1,2],[3,4]]")
        room.remove<Set<Int>>("k", setOf(2, 1))
        room.remove<List<Int>>("k", listOf(4, 3))
        room.assertHas("[[3,4]]")
    }

    @Test
    fun `hidden fields follow an object that a transaction moves to another key`() = roomTest {
        val room = join()
        room.set("todo", Json.parseToJsonElement("""[{"id":1,"x":1},{"id":2,"x":2}]"""))
        room.transact { tx ->
            repeat(2) {
                val todo = tx.get<List<Card>>("todo")!!
                tx.set("k", tx.get<List<Card>>("k").orEmpty() + todo[0].copy(done = true))
                tx.set("todo", todo.drop(1))
            }
        }
        room.assertHas("""[{"id":1,"done":true,"x":1},{"id":2,"done":true,"x":2}]""")

        room.set("next/1", Json.parseToJsonElement("""{"name":"a","x":1}"""))
        room.transact { it.set("k", it.get<Item>("next/1")!!) }
        room.assertHas("""{"name":"a","n":0}""") // an equal object beside the original is a new one
        suspend fun move(n: Int) = room.transact {
            it.set("k", it.entries<Item>("next/").values.single().copy(n = n))
            it.deletePrefix("next/")
        }
        assertRefused("wrong_type", "give items an id") { move(1) }
        move(0)
        room.assertHas("""{"name":"a","x":1}""")
    }

    @Test
    fun `a swap of objects without an id is refused if it would mix up their hidden fields`() = roomTest {
        val room = join()
        room.put("""{"name":"a","x":1}""")
        room.set("other", Item("b"))
        assertRefused("wrong_type", "add an `id`") {
            room.transact {
                val first = it.get<Item>("k")!!
                it.set("k", it.get<Item>("other")!!)
                it.set("other", first)
            }
        }
        room.assertHas("""{"name":"a","x":1}""")

        fun <T> swap(map: Map<String, T>?) = map!!.keys.zip(map.values.reversed()).toMap()
        room.put("""{"l":{"name":"a","x":1},"r":{"name":"b","x":2}}""")
        assertRefused("wrong_type", "add an `id`") { room.change<Map<String, Item>>("k") { swap(it) } }
        room.change<Map<String, Item>>("k") { mapOf("l" to Item("b"), "r" to Item("c")) }
        room.assertHas("""{"l":{"name":"b","n":0,"x":1},"r":{"name":"c","n":0,"x":2}}""")

        room.put("""{"l":{"name":"a","x":1},"r":{"name":"b","x":1}}""")
        room.change<Map<String, Item>>("k") { swap(it) }
        room.assertHas("""{"l":{"name":"b","n":0,"x":1},"r":{"name":"a","n":0,"x":1}}""")

        room.put("""{"l":{"card":{"id":1,"x":1}},"r":{"card":{"id":2,"x":2}}}""")
        room.change<Map<String, Map<String, Card>>>("k") { swap(it) }
        room.assertHas("""{"l":{"card":{"id":2,"x":2}},"r":{"card":{"id":1,"x":1}}}""")
    }

    @Test
    fun `two opposite toggles are not a swap`() = roomTest {
        val room = join { json = Json(json) { encodeDefaults = false } }
        room.put("""{"l":{"done":true,"x":1},"r":{"x":2}}""")
        room.change<Map<String, Pin>>("k") { mapOf("l" to Pin(), "r" to Pin(done = true)) }
        room.assertHas("""{"l":{"x":1},"r":{"done":true,"x":2}}""")
    }

    @Test
    fun `a JsonElement in a class keeps the digits that were read`() = roomTest {
        val room = join()
        val text = """{"body":[123456789012345678901234567890,{"a":-0.12345678901234567890123},1e-400,true,"1e5"]}"""
        room.put(text)
        room.set("k", room.get<Envelope>("k")!!)
        room.assertHas(text)
        room.set("k", Envelope(room.entry("k")!!.value))
        room.assertHas("""{"body":$text}""")
        room.transact {
            it.set("other", Json.parseToJsonElement(text))
            it.set("k", it.get<Envelope>("other")!!)
        }
        room.assertHas(text)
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
