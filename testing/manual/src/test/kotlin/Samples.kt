package async

import com.fasterxml.jackson.annotation.JsonProperty
import com.fasterxml.jackson.annotation.JsonSubTypes
import com.fasterxml.jackson.annotation.JsonTypeInfo
import java.math.BigDecimal
import java.time.Instant

data class Item(val id: String, val amount: Int)

data class Order(val isPaid: Boolean, val isGift: Boolean? = null, val total: BigDecimal)

data class Defaults(val id: String = "none", val amount: Int = 1, val note: String? = "none")

data class Nested(val parts: List<Order>, val byName: Map<String, Item>, val at: Instant)

data class Spellings(val eTag: String, val URL: String, internal val region: String)

data class Renamed(@param:JsonProperty("order_id") val id: String)

data class Single(val isOpen: Boolean)

data class Mutable(var isPaid: Boolean = false, var tags: List<String> = listOf())

data class Computed(val price: Int) {
    val isFree get() = price == 0
}

@JvmInline value class OrderId(val value: String)

@JvmInline value class Cents(val amount: Long)

data class Typed(val id: OrderId, val price: Cents, val parent: OrderId?)

data class Boxed(val ids: List<OrderId>, val discount: Cents?)

data class Standard(val count: UInt, val pair: Pair<String, Int>)

enum class State { NEW, DONE }

@JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME)
@JsonSubTypes(JsonSubTypes.Type(Shipped::class), JsonSubTypes.Type(Cancelled::class))
sealed interface Event

data class Shipped(val isExpress: Boolean, val state: State) : Event

data object Cancelled : Event

data class History(val events: List<Event>)

fun samples(): List<Any> {
    val order = Order(true, true, BigDecimal("12345678901234567890.10"))
    return listOf(
        Item("Zoë", 2),
        order,
        Defaults("1", 0, null),
        Nested(listOf(order), mapOf("a" to Item("1", 2)), Instant.ofEpochSecond(1_800_000_000)),
        Spellings("a", "b", "c"),
        Renamed("1"),
        Single(true),
        Mutable(true, listOf("a")),
        Computed(3),
        Typed(OrderId("1"), Cents(250), null),
        Boxed(listOf(OrderId("1")), Cents(5)),
        Standard(7u, "a" to 1),
        History(listOf(Shipped(true, State.DONE), Cancelled)),
    )
}

class Bean {
    var isPaid = false
    var next: Bean? = null

    override fun toString() = "$isPaid, $next"
}

@JvmInline value class Secret(private val text: String)

data class Unusual(val isIn: String, val hashes: List<ULong>, val secrets: List<Secret>)

data class Row(val isDeleted: Int = 0)
