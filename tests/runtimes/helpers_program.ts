// Workflows whose helpers fail long before they are awaited. Prints how each ends, if the process is still alive.

import { ActorSystem, Rejection } from "@cinema/cinema";
import { Entities, MemoryStore, workflow } from "@cinema/cinema/durable";

const WAYS = ["passed on", "own refusal", "own error", "cancelled", "caught", "never awaited"];
const TOUR_WAYS = ["bug in a loser", "bug beside a loser", "bug at the side", "loose end", "loose shield"];
const Trips = workflow<string>("trip");
const Tours = workflow<string>("tour");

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
entities.host(Tours, async (way, { map, race, shield, sleep, step }) => {
  const bug = () => JSON.parse("null").field;
  if (way === "bug at the side") sleep(1).then(bug);
  if (way === "loose shield") shield(() => step("tip", () => Promise.reject(new Rejection("No cash"))));
  const loser = () =>
    map([1, 2], async () => {
      sleep(60_000).catch((error) => way === "bug beside a loser" ? bug() : Promise.reject(error));
      await sleep(60_000).finally(() => way === "bug in a loser" && bug());
    });
  await race([loser, () => sleep(20)]);
});

const ways = [...WAYS, ...TOUR_WAYS];
const at = (way: string) => entities.at(WAYS.includes(way) ? Trips : Tours, way);
await Promise.all(ways.map((way) => at(way).start(way)));
const kinds: string[] = [];
for (const way of ways) {
  const trip = at(way);
  if (way === "cancelled") await trip.cancel();
  while (/running|undoing/.test((await trip.status()).kind)) await new Promise((resolve) => setTimeout(resolve, 5));
  kinds.push((await trip.status()).kind);
}
await entities.close();
await system.shutdown();
console.log(kinds.join(" "));
