package orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.springframework.http.HttpStatus.BAD_REQUEST;
import static org.springframework.http.HttpStatus.CONFLICT;
import static org.springframework.http.HttpStatus.CREATED;
import static org.springframework.http.MediaType.APPLICATION_JSON;

import io.floatvalve.spring.JsonCodecs;
import io.floatvalve.test.InMemoryRabbitMessaging;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.boot.webmvc.test.autoconfigure.AutoConfigureMockMvc;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.test.web.servlet.assertj.MockMvcTester;
import org.springframework.test.web.servlet.assertj.MvcTestResult;

/** Tests the whole service without a broker. */
@SpringBootTest(properties = "spring.datasource.url=jdbc:h2:mem:shop")
@AutoConfigureMockMvc
class OrdersInMemoryTest {
  /** Replaces the broker by queues in memory. */
  @TestConfiguration
  static class InMemory {
    @Bean
    InMemoryRabbitMessaging messaging() {
      return InMemoryRabbitMessaging.create();
    }
  }

  @Autowired private InMemoryRabbitMessaging messaging;
  @Autowired private JsonCodecs json;
  @Autowired private JdbcClient database;
  @Autowired private MockMvcTester http;

  @AfterEach
  void forgetEverything() {
    messaging.reset();
    database.sql("delete from orders").update();
    database.sql("update accounts set balance = 0").update();
  }

  @Test
  void orders_areBookedOneAfterTheOther() throws Exception {
    assertThat(post("1", "ada", 300)).hasStatus(CREATED).hasHeader("Location", "/orders/1");
    assertThat(post("2", "ada", 50)).hasStatus(CREATED);

    assertThat(booked())
        .containsExactly(new OrderBooked("1", "ada", 300), new OrderBooked("2", "ada", 350));
    assertThat(http.get().uri("/customers/ada/balance")).hasBodyTextEqualTo("350");
  }

  @Test
  void repeatedRequest_isBookedOnce() throws Exception {
    post("1", "ada", 300);

    assertThat(post("1", "ada", 300)).hasStatus(CREATED);
    assertThat(booked()).containsExactly(new OrderBooked("1", "ada", 300));
  }

  @Test
  void repeatedEvent_isBookedOnce() throws Exception {
    var event = new OrderPlaced("1", "ada", 300);
    try (var placed = messaging.publisher("placed-orders", json.of(OrderPlaced.class)).open()) {
      placed.publish(event, message -> message.messageId("same").key("ada"));
      placed.publish(event, message -> message.messageId("same").key("ada"));
    }

    assertThat(booked()).containsExactly(new OrderBooked("1", "ada", 300));
  }

  @Test
  void otherOrderWithTheSameId_isAConflict() throws Exception {
    post("1", "ada", 300);

    assertThat(post("1", "ada", 999)).hasStatus(CONFLICT);
    assertThat(http.get().uri("/orders/1")).bodyJson().extractingPath("cents").isEqualTo(300);
    assertThat(booked()).containsExactly(new OrderBooked("1", "ada", 300));
  }

  @ParameterizedTest
  @CsvSource({"'', ada, 300", "a/b, ada, 300", "1, nobody, 300", "1, ada, 0", "1, ada, 9.99"})
  void invalidOrder_isABadRequest(String id, String customer, String cents) throws Exception {
    assertThat(post(id, customer, cents)).hasStatus(BAD_REQUEST);
    assertThat(booked()).isEmpty();
  }

  private MvcTestResult post(String id, String customer, Object cents) {
    String order =
        """
        {"id": "%s", "customer": "%s", "cents": %s}"""
            .formatted(id, customer, cents);
    return http.post().uri("/orders").contentType(APPLICATION_JSON).content(order).exchange();
  }

  private List<OrderBooked> booked() throws Exception {
    messaging.awaitIdle();
    var events = new ArrayList<OrderBooked>();
    for (var message : messaging.messages("booked-orders")) {
      events.add(json.of(OrderBooked.class).decode(message));
    }
    return events;
  }
}
