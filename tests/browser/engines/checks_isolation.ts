/**
 * The proxy that keeps the browsers of these checks away from the network.
 * @module
 */

import { assertEquals } from "@std/assert";
import type { EngineCheck } from "./check.ts";
import { respond, serve } from "./site.ts";

export const ISOLATION_CHECKS: readonly EngineCheck[] = [
  {
    name: "isolation: a page reaches its server at 127.0.0.1, and not even under the name localhost",
    async run(browser) {
      using site = serve((request) => respond(request, {}));
      await browser.goto(site.origin);
      const reaches = (url: string) =>
        browser.evaluate(`fetch("${url}", { mode: "no-cors" }).then(() => true, () => false)`);
      assertEquals(
        { address: await reaches(site.origin), name: await reaches(site.origin.replace("127.0.0.1", "localhost")) },
        { address: true, name: false },
      );
    },
  },
];
