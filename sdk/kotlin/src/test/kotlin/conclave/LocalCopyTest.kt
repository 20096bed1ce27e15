package conclave

import kotlinx.coroutines.runBlocking
import kotlinx.serialization.json.JsonPrimitive
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertNull
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import java.util.TreeMap
import kotlin.random.Random

class LocalCopyTest {
    private fun entry(key: String, rev: Int, value: String = "") =
        Entry(key, JsonPrimitive(value), 1, rev.toLong(), 1, Author(null, null, null, null), null)

    @Test
    fun `a tree equals a sorted map, and its earlier versions stay as they were`() {
        val random = Random(1)
        fun name(length: Int) = List(length) { "ab/é".random(random) }.joinToString("")
        val model = TreeMap(List(200) { name(4) }.associateWith { entry(it, 1) })
        var tree = EntryTree.of(model.values.shuffled(random))
        val (first, firstEntries) = tree to model.values.toList()
        repeat(5_000) { step ->
            val key = name(random.nextInt(1, 6))
            if (random.nextBoolean()) {
                model[key] = entry(key, step)
                tree += entry(key, step)
            } else {
                model -= key
                tree -= key
            }
            val prefix = name(random.nextInt(4))
            assertEquals(model[key], tree[key])
            assertEquals(model.values.filter { it.key.startsWith(prefix) }, tree.under(prefix))
        }
        assertEquals(firstEntries, first.under(""))
    }

    /** Without its rotations, the tree would overflow the stack. */
    @Test
    fun `a tree takes many keys in any order`() {
        val keys = List(50_000) { "${100_000 + it}" }
        val inwards = keys.zip(keys.reversed()).take(keys.size / 2).flatMap { it.toList() }
        for (order in listOf(keys, keys.reversed(), inwards)) {
            val tree = order.fold(EntryTree.EMPTY) { tree, key -> tree + entry(key, 1) }
            assertEquals(keys, tree.under("").map { it.key })
            assertTrue(order.fold(tree, EntryTree::minus).isEmpty)
        }
    }

    @Test
    fun `a snapshot replaces the backlog of a listener that is far behind`() = runBlocking {
        val backlog = Backlog()
        val megabyte = "x".repeat(1 shl 20)
        for (rev in 1..20) {
            val entry = entry("k", rev, megabyte)
            backlog.changed(State(mapOf("default" to EntryTree.EMPTY + entry)), listOf(Change("default", "k", entry)))
        }
        val updates = List(4) { checkNotNull(backlog.next()) }
        assertEquals(listOf(true, false, false, false), updates.map { it.isSnapshot })
        assertEquals(listOf(17L, 18L, 19L, 20L), updates.map { it.entries.getValue("k").rev })
        backlog.close()
        assertNull(backlog.next())
    }
}
