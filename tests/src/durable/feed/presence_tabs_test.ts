import { assertEquals } from "@std/assert";
import { entryIdOf, oncePerTab, subscriptionIdOf } from "../../../../src/durable/feed/presence_tabs.ts";

Deno.test("oncePerTab() keeps a tab's latest subscription in whichever order an owner lists them", () => {
  const earlier = [entryIdOf("a.0", { id: "tab", since: 9 }), "typing"] as const;
  const later = [entryIdOf("b.0", { id: "tab", since: 10 }), "idle"] as const;
  for (const listed of [[earlier, later], [later, earlier]]) {
    const { entries, count } = oncePerTab([{ entries: new Map(listed), count: 2 }]);
    const shown = [...entries].map(([id, text]) => `${subscriptionIdOf(id)} ${text}`);
    assertEquals({ shown, count }, { shown: ["b.0 idle"], count: 1 });
  }
});
