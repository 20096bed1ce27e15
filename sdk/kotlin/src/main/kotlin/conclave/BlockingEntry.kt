package conclave

import conclave.realtimekit.toPlain
import kotlinx.serialization.json.JsonElement
import okio.ByteString.Companion.encodeUtf8

/**
 * A key as it was read, for plain Java.
 *
 * @property value the value, or `null` if the key is absent.
 * @property rev the revision of the key's last write, or 0 if the key is absent. See [BlockingStore.setIfRev].
 */
public class BlockingEntry internal constructor(public val key: String, public val value: Any?, public val rev: Long) {
    /** Whether the key exists. Its value may still be JSON's `null`. */
    public fun exists(): Boolean = rev != 0L

    override fun toString(): String = "BlockingEntry(key=$key, value=$value, rev=$rev)"
}

internal fun Entry?.toBlocking(key: String) = BlockingEntry(key, this?.value.toJava(), this?.rev ?: 0)

/** Converts JSON to the types that [BlockingStore] describes. */
internal fun JsonElement?.toJava(): Any? = toPlain(String::toLongOrNull)

/** Sorts a map as the servers sort keys, by their UTF-8 bytes. */
internal fun <V> Map<String, V>.inKeyOrder(): Map<String, V> =
    keys.map { it.encodeUtf8() to it }.sortedBy { it.first }.associate { (_, key) -> key to getValue(key) }
