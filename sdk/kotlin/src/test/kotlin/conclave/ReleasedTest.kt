package conclave

import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import java.io.File
import java.lang.invoke.MethodType
import java.lang.reflect.Modifier

class ReleasedTest {
    /** Each line of the file has a class, a kind, a name and a descriptor, as `javap -s` printed them for 0.4.0. */
    @Test
    fun `programs that were compiled against the last release still link`() {
        val lines = File("src/test/released-0.4.0.txt").readLines()
        assertTrue(lines.size > 100)
        assertEquals(emptyList<String>(), lines.filter { it !in members(Class.forName(it.substringBefore(' '))) })
    }

    private fun members(type: Class<*>): List<String> {
        fun kind(modifiers: Int) = if (Modifier.isStatic(modifiers)) "static" else "virtual"
        fun descriptor(result: Class<*>, parameters: Array<Class<*>>) =
            MethodType.methodType(result, parameters).toMethodDescriptorString()
        val methods = type.methods.map {
            "${kind(it.modifiers)} ${it.name} ${descriptor(it.returnType, it.parameterTypes)}"
        }
        val constructors = type.constructors.map { "virtual <init> ${descriptor(Void.TYPE, it.parameterTypes)}" }
        val fields = type.fields.map { "${kind(it.modifiers)} ${it.name} ${descriptor(it.type, arrayOf()).drop(2)}" }
        val own = if (type.isInterface) "interface" else "class"
        return (methods + constructors + fields + own).map { "${type.name} $it" }
    }
}
