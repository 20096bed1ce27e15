package conclave

import kotlinx.serialization.ExperimentalSerializationApi
import kotlinx.serialization.KSerializer
import kotlinx.serialization.json.ClassDiscriminatorMode
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import java.util.IdentityHashMap

/**
 * Knows which JSON objects are variants of a sealed class. In JSON, their class discriminator looks like any field, so
 * each value is encoded again without discriminators, and the two forms are compared.
 */
internal class Variants(json: Json) {
    @OptIn(ExperimentalSerializationApi::class)
    private val untagged = Json(json) { classDiscriminatorMode = ClassDiscriminatorMode.NONE }
    private val tags = IdentityHashMap<JsonElement, JsonElement>()

    /** Finds the variants in [encoded], the JSON of [value]. It finds none if a serializer needs its discriminator. */
    fun <T> learn(serializer: KSerializer<T>, value: T, encoded: JsonElement) {
        runCatching { untagged.encodeToJsonElement(serializer, value) }.onSuccess { collect(encoded, it) }
    }

    fun tag(value: JsonElement): JsonElement? = tags[value]

    fun differ(a: JsonElement, b: JsonElement) = tags[a] != null && tags[b] != null && tags[a] != tags[b]

    private fun collect(tagged: JsonElement, plain: JsonElement) {
        if (tagged is JsonArray && plain is JsonArray) tagged.zip(plain, ::collect)
        if (tagged !is JsonObject || plain !is JsonObject) return
        for ((name, value) in tagged) {
            if (name in plain) collect(value, plain.getValue(name)) else tags[tagged] = value
        }
    }
}
