package io.floatvalve.json;

import io.floatvalve.Codec;
import io.floatvalve.jackson.JsonCodec;
import io.floatvalve.spring.JsonCodecs;
import java.util.function.Function;

/** The three ways in which an application gets a codec for JSON. */
@SuppressWarnings("ImmutableEnumChecker") // codecs and mappers do not change
enum Ours {
  JSON_CODEC(JsonCodec::of, Peers.PLAIN_3),
  BOOT_4(JsonCodecs.using(Peers.JACKSON_3)::of, Peers.PLAIN_3),
  BOOT_3(JsonCodecs.using(Peers.JACKSON_2)::of, Peers.PLAIN_2);

  final Side side;

  /** The plain mapper of the same version of Jackson. */
  final Side plain;

  Ours(Function<Class<?>, Codec<?>> codecs, Side plain) {
    this.side = Side.ofCodecs(name(), codecs);
    this.plain = plain;
  }
}
