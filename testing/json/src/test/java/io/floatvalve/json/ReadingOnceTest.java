package io.floatvalve.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A payload is read again only if an object with another spelling has failed. */
final class ReadingOnceTest {
  private static final AtomicInteger CREATED = new AtomicInteger();

  static final class Counted {
    public int itemCount;
    public boolean isGift;

    Counted() {
      CREATED.incrementAndGet();
    }
  }

  @ParameterizedTest
  @EnumSource
  void otherSpellingsOrAnError_createOneObject(Ours way) throws Exception {
    CREATED.set(0);
    assertThat(way.side.value("{'item_count':1,'gift':true}", Counted.class).isGift).isTrue();
    assertThat(CREATED.getAndSet(0)).isOne();

    assertThatThrownBy(() -> way.side.value("{'itemCount':'many'}", Counted.class))
        .hasMessageStartingWith("Counted.itemCount");
    assertThat(CREATED).hasValue(1);
  }
}
