// Real processes that a stored message kills.

import { outliveDeadlyTimer } from "../support/deadly_timer.ts";
import { newDatabase } from "./clients.ts";

Deno.test("an order ships although a timer on PostgreSQL kills each process that runs it", async () => {
  await using database = await newDatabase();
  await outliveDeadlyTimer(database.url);
});
