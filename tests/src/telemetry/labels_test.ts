import { assertEquals, assertStrictEquals } from "@std/assert";
import { idText, Labels, NAME_CHARS_MAX, nameText } from "../../../src/telemetry/labels.ts";

Deno.test({
  name: "Labels keeps distinct labels up to its limit and maps the rest to `other`",
  permissions: "none",
  fn() {
    const labels = new Labels(2, (label) => ({ label }));
    assertEquals([...labels.all()], []);
    const [a, b] = [labels.of("a"), labels.of("b")];
    assertEquals([labels.of("c"), labels.of("d")], [{ label: "other" }, { label: "other" }]);
    assertStrictEquals(labels.of("c"), labels.of("d"));
    assertStrictEquals(labels.of("a"), a);
    assertEquals([...labels.all()], [a, b, { label: "other" }]);
    const named = new Labels(2, (label) => ({ label }));
    assertStrictEquals(named.of("other"), (named.of("a"), named.of("b"), named.of("c")));
    assertEquals([...named.all()].map(({ label }) => label), ["a", "b", "other"]);
  },
});

Deno.test({
  name: "telemetry keeps the start of a long name and the end of a long id",
  permissions: "none",
  fn() {
    const fits = "x".repeat(NAME_CHARS_MAX);
    assertEquals([nameText(fits), idText(fits)], [fits, fits]);
    assertEquals(nameText(`a${fits}`), `a${"x".repeat(NAME_CHARS_MAX - 2)}…`);
    const [one, two] = [idText(`a${fits}z`), idText(`b${fits}z`)];
    assertEquals([one.length, one.slice(0, 2), one.slice(-2), one === two], [NAME_CHARS_MAX, "…[", "xz", false]);
  },
});
