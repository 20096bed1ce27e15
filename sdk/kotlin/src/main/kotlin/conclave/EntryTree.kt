package conclave

/**
 * The entries of a store in the order of their keys, as an immutable AVL tree. A change copies only the path to its
 * key, so successive revisions share nearly all nodes. Trees are compared by identity, which takes constant time.
 */
internal class EntryTree private constructor(private val root: TreeNode?) {
    val isEmpty: Boolean get() = root == null

    operator fun get(key: String): Entry? {
        var node = root
        while (node != null) {
            val order = key.compareTo(node.entry.key)
            if (order == 0) return node.entry
            node = if (order < 0) node.left else node.right
        }
        return null
    }

    /** Returns the entries whose keys begin with [prefix]. */
    fun under(prefix: String): List<Entry> = buildList { root?.collect(prefix, this) }

    operator fun plus(entry: Entry): EntryTree = EntryTree(root.with(entry))

    operator fun minus(key: String): EntryTree = EntryTree(root.without(key))

    companion object {
        val EMPTY = EntryTree(null)

        /** Builds a tree from entries with different keys. */
        fun of(entries: List<Entry>): EntryTree = EntryTree(fromSorted(entries.sortedBy(Entry::key), 0, entries.size))
    }
}

private class TreeNode(val left: TreeNode?, val entry: Entry, val right: TreeNode?) {
    val height: Int = 1 + maxOf(heightOf(left), heightOf(right))
}

private fun heightOf(node: TreeNode?): Int = node?.height ?: 0

private fun fromSorted(entries: List<Entry>, from: Int, until: Int): TreeNode? {
    if (from == until) return null
    val middle = (from + until) / 2
    return TreeNode(fromSorted(entries, from, middle), entries[middle], fromSorted(entries, middle + 1, until))
}

private fun TreeNode.collect(prefix: String, found: MutableList<Entry>) {
    val matches = entry.key.startsWith(prefix)
    if (entry.key > prefix) left?.collect(prefix, found)
    if (matches) found += entry
    if (matches || entry.key < prefix) right?.collect(prefix, found)
}

private fun TreeNode?.with(new: Entry): TreeNode = when {
    this == null -> TreeNode(null, new, null)
    new.key < entry.key -> balanced(left.with(new), entry, right)
    new.key > entry.key -> balanced(left, entry, right.with(new))
    else -> TreeNode(left, new, right)
}

private fun TreeNode?.without(key: String): TreeNode? {
    if (this == null) return null
    if (key < entry.key) return balanced(left.without(key), entry, right)
    if (key > entry.key) return balanced(left, entry, right.without(key))
    if (right == null) return left
    val next = generateSequence(right) { it.left }.last().entry
    return balanced(left, next, right.without(next.key))
}

/** Joins two subtrees whose heights differ by at most two, with a single or a double rotation if they differ by two. */
private fun balanced(left: TreeNode?, entry: Entry, right: TreeNode?): TreeNode {
    if (left != null && left.height > heightOf(right) + 1) {
        val inner = left.right
        if (inner == null || inner.height <= heightOf(left.left)) {
            return TreeNode(left.left, left.entry, TreeNode(inner, entry, right))
        }
        return TreeNode(TreeNode(left.left, left.entry, inner.left), inner.entry, TreeNode(inner.right, entry, right))
    }
    if (right != null && right.height > heightOf(left) + 1) {
        val inner = right.left
        if (inner == null || inner.height <= heightOf(right.right)) {
            return TreeNode(TreeNode(left, entry, inner), right.entry, right.right)
        }
        return TreeNode(TreeNode(left, entry, inner.left), inner.entry, TreeNode(inner.right, right.entry, right.right))
    }
    return TreeNode(left, entry, right)
}
