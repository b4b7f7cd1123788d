package orders;

import jakarta.validation.constraints.NotNull;
import jakarta.validation.constraints.Pattern;
import jakarta.validation.constraints.Positive;

/** The client chooses the {@code id}, so that it can repeat a request without ordering twice. */
record Order(
    @NotNull @Pattern(regexp = "[\\w-]{1,64}") String id,
    @NotNull @Pattern(regexp = "[\\w-]{1,64}") String customer,
    @Positive int cents) {}
