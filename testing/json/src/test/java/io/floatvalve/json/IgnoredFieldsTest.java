package io.floatvalve.json;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.springframework.beans.DirectFieldAccessor;

/**
 * Jackson does not connect a field such as {@code isAdmin} with its accessors. If such a field is
 * ignored, no rule of the codecs may set it where Jackson does not.
 */
final class IgnoredFieldsTest {
  private record Secret(String type, String name, String value, List<String> spellings) {}

  private static final List<Secret> SECRETS =
      List.of(
          new Secret(
              "boolean", "isAdmin", "true", List.of("isAdmin", "admin", "is_admin", "Admin")),
          new Secret("String", "eTag", "'a'", List.of("eTag", "etag", "ETag", "e_tag")));

  /** Where the annotation is. */
  private enum Place {
    FIELD,
    CLASS,
    REFERRING_FIELD
  }

  private record Case(Form form, Secret secret, Place place) {
    /** A parameter cannot have {@code @JsonIgnore}, and a builder has its own class annotations. */
    boolean isPossible() {
      return !form.isKotlin()
          && form != Form.FIELDS_WITH_A_PREFIX
          && !(form == Form.CREATOR && place == Place.FIELD)
          && !(form == Form.BUILDER_OF_JACKSON_2 && place == Place.CLASS);
    }

    String className() {
      return form + "_" + secret.name + "_" + place;
    }

    String source() {
      String byName = "@JsonIgnoreProperties(\"" + secret.name + "\")";
      var field =
          new Field(place == Place.FIELD ? "@JsonIgnore" : "", secret.type, "", secret.name, null);
      return """
          import com.fasterxml.jackson.annotation.*;
          import com.fasterxml.jackson.databind.annotation.*;
          import lombok.*;
          %s %s
          class %sOwner { %s public %3$s value; }"""
          .formatted(
              place == Place.CLASS ? byName : "",
              form.source(className(), List.of(Field.CURRENCY, field)),
              className(),
              place == Place.REFERRING_FIELD ? byName : "");
    }

    /** Returns whether the field is set, or nothing if the side cannot read the JSON. */
    Optional<Boolean> isSetBy(Side side, String spelling, Class<?> owner) {
      String json = "{'value':{'currency':'EUR','%s':%s}}".formatted(spelling, secret.value);
      Object read;
      try {
        read = side.value(json, owner);
      } catch (Exception e) {
        return Optional.empty();
      }
      Object value = new DirectFieldAccessor(read).getPropertyValue("value." + secret.name);
      return Optional.of(value != null && !value.equals(false));
    }
  }

  private static List<Case> cases() {
    List<Case> all = new ArrayList<>();
    for (Form form : Form.values()) {
      for (Secret secret : SECRETS) {
        Stream.of(Place.values()).forEach(place -> all.add(new Case(form, secret, place)));
      }
    }
    return all.stream().filter(Case::isPossible).toList();
  }

  @Test
  @Tag("slow")
  void ignoredField_isNeverSet_whereJacksonLeavesItUnset(@TempDir Path folder) throws Exception {
    for (Case each : cases()) {
      Files.writeString(folder.resolve(each.className() + ".java"), each.source());
    }
    ClassLoader loader = Compilers.compile(folder);

    Map<String, Optional<Boolean>> ours = new TreeMap<>();
    for (Case each : cases()) {
      Class<?> owner = loader.loadClass(each.className() + "Owner");
      for (Ours way : Ours.values()) {
        for (String name : each.secret.spellings) {
          if (each.isSetBy(way.plain, name, owner).equals(Optional.of(false))) {
            ours.put(
                each.className() + " " + way + " " + name, each.isSetBy(way.side, name, owner));
          }
        }
      }
    }

    assertThat(ours).hasSizeGreaterThan(cases().size());
    assertThat(ours.keySet()).filteredOn(each -> ours.get(each).orElse(false)).isEmpty();
  }

  /** What Lombok makes of {@code @Data}. */
  static final class Account {
    @JsonIgnore private boolean isAdmin;
    private boolean isActive;

    public boolean isAdmin() {
      return isAdmin;
    }

    public void setAdmin(boolean admin) {
      isAdmin = admin;
    }

    public boolean isActive() {
      return isActive;
    }

    public void setActive(boolean active) {
      isActive = active;
    }
  }

  @ParameterizedTest
  @EnumSource
  void ignoredField_staysUnset_andTheOthersKeepTheirSpellings(Ours way) throws Exception {
    Account account = way.side.value("{'isAdmin':true,'isActive':true}", Account.class);

    assertThat(account.isAdmin()).isFalse();
    assertThat(account.isActive()).isTrue();
    assertThat(way.side.value("{'isAdmin':true}", Account.class).isAdmin()).isFalse();
  }

  @ParameterizedTest
  @EnumSource
  void nameThatJacksonWritesAlthoughTheFieldIsIgnored_isStillRead(Ours way) throws Exception {
    var account = new Account();
    account.setAdmin(true);

    assertThat(way.side.value(way.plain.text(account), Account.class).isAdmin()).isTrue();
  }

  static final class Profile {
    public String id = "a";
    private boolean isAdmin;

    @JsonIgnore
    public boolean isAdmin() {
      return isAdmin;
    }

    public void setAdmin(boolean admin) {
      isAdmin = admin;
    }
  }

  @ParameterizedTest
  @EnumSource
  void fieldWhoseGetterIsIgnored_isNeitherWrittenNorRead(Ours way) throws Exception {
    assertThat(way.side.text(new Profile())).isEqualTo("{'id':'a'}");
    assertThat(way.side.value("{'admin':true,'isAdmin':true}", Profile.class).isAdmin()).isFalse();
  }

  record Invitation(
      UnusualClassesTest.Member host,
      @JsonIgnoreProperties("admin") List<UnusualClassesTest.Member> guests) {}

  @ParameterizedTest
  @EnumSource
  void fieldThatAReferenceIgnoresUnderTheNameOfItsGetter_staysUnsetOnlyThere(Ours way)
      throws Exception {
    for (String name : List.of("isAdmin", "is_admin")) {
      String member = "{'%s':true,'id':'a'}".formatted(name);

      Invitation read =
          way.side.value("{'host':%s,'guests':[%s]}".formatted(member, member), Invitation.class);

      assertThat(read.host().isAdmin()).isTrue();
      assertThat(read.guests().get(0).isAdmin()).isFalse();
      assertThat(read.guests().get(0).id).isEqualTo("a");
    }
  }

  @JsonIgnoreProperties({"_id", "gift"})
  record Document(String id, boolean isGift) {}

  static final class Login {
    @JsonIgnore private String passwordHash;
    @JsonIgnore private boolean isLocked;

    @JsonProperty
    public void setPasswordHash(String hash) {
      passwordHash = hash;
    }

    @JsonProperty
    public void setLocked(boolean locked) {
      isLocked = locked;
    }
  }

  @ParameterizedTest
  @EnumSource
  void fieldThatOnlyResemblesAnIgnoredName_orHasAnAnnotatedSetter_keepsItsSpellings(Ours way)
      throws Exception {
    assertThat(way.side.value("{'_id':'a','Id':'b','gift':false,'is_gift':true}", Document.class))
        .isEqualTo(new Document("b", true));

    Login login = way.side.value("{'password_hash':'a','is_locked':true}", Login.class);
    assertThat(login.passwordHash).isEqualTo("a");
    assertThat(login.isLocked).isTrue();
  }
}
