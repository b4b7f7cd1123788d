package io.floatvalve.json;

import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import java.util.Objects;

/** Uses its getters in {@code equals}, because Hibernate's proxy leaves the fields empty. */
@Entity
public class Customer {
  @Id private long id;
  private String name;

  public long getId() {
    return id;
  }

  public String getName() {
    return name;
  }

  public void setName(String name) {
    this.name = name;
  }

  @Override
  public boolean equals(Object other) {
    return other instanceof Customer that
        && getId() == that.getId()
        && Objects.equals(getName(), that.getName());
  }

  @Override
  public int hashCode() {
    return Long.hashCode(getId());
  }
}
