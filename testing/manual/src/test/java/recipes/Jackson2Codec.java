package recipes;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.floatvalve.Codec;
import io.floatvalve.Message;

record Jackson2Codec<T>(ObjectMapper mapper, Class<T> type) implements Codec<T> {
  @Override
  public Message encode(T value) throws Exception {
    return Message.builder(mapper.writeValueAsBytes(value)).contentType("application/json").build();
  }

  @Override
  public T decode(Message message) throws Exception {
    return mapper.readValue(Codec.text().decode(message), type);
  }
}
