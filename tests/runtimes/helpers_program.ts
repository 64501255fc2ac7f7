// Workflows whose helpers fail long before they are awaited. Prints how each ends, if the process is still alive.

import { ActorSystem, Rejection } from "@cinema/cinema";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";

const WAYS = ["passed on", "own refusal", "own error", "cancelled", "caught", "never awaited"];
const Trips = workflow<string>("trip");

const system = new ActorSystem({ onUnobservedFailure: () => {} });
const entities = await Entities.open(system, { store: new MemoryStore() });
entities.host(Trips, async (way, { step, sleep, receive }) => {
  const hotel = (async () => {
    if (way === "cancelled") await sleep(60_000);
    try {
      await step("hotel", () => way === "own refusal" ? undefined : Promise.reject(new Rejection("No room")));
    } catch (error) {
      throw way === "own error" ? new Error("No hotel") : error;
    }
    throw new Rejection("Too dear");
  })();
  await (way === "cancelled" ? receive("none" as never) : sleep(20));
  if (way !== "never awaited") await (way === "caught" ? hotel.catch(String) : hotel);
});

await Promise.all(WAYS.map((way) => entities.at(Trips, way).start(way)));
const kinds: string[] = [];
for (const way of WAYS) {
  const trip = entities.at(Trips, way);
  if (way === "cancelled") await trip.cancel();
  while (/running|undoing/.test((await trip.status()).kind)) await new Promise((resolve) => setTimeout(resolve, 5));
  kinds.push((await trip.status()).kind);
}
await entities.close();
await system.shutdown();
console.log(kinds.join(" "));
