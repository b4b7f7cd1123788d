package async

import io.floatvalve.Codec
import io.floatvalve.Messaging
import io.floatvalve.Publisher
import io.floatvalve.jackson.JsonCodec
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.SupervisorJob
import kotlinx.coroutines.future.await
import kotlinx.coroutines.future.future
import tools.jackson.module.kotlin.jacksonMapperBuilder

fun relay(messaging: Messaging, queue: String, out: Publisher<String>) {
    val scope = CoroutineScope(SupervisorJob() + Dispatchers.IO)
    messaging.consumer(queue, Codec.text()).startNonBlocking { delivery ->
        scope.future { out.publishAsync(delivery.value()).await().orThrow() }
    }
}

fun codecWithKotlinNames(): Codec<Order> {
    val codec = JsonCodec.of(Order::class.java, jacksonMapperBuilder().build())
    return codec
}
