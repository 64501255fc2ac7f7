// Pauses that end by themselves, and the manual's recipe for `Retry-After`.

import { assertEquals, assertRejects } from "@std/assert";
import { snippetsOf } from "../../../../.tools/gate/snippets.ts";
import { ActorSystem } from "../../../../mod.ts";
import { Entities, workflow } from "../../../../src/durable/mod.ts";
import { ManualClock } from "../../../../src/testing/spi.ts";
import { AuditedStore, killEverywhere } from "../../../support/audited.ts";
import { needs } from "../../../support/permissions.ts";
import { test } from "../../../support/pure.ts";
import { at, type Code, Jobs, live, newWorld } from "../jobs.ts";
import { HOUR, sample } from "../stories.ts";

needs("read");

const tellsHour: Code = () => Promise.resolve(Math.round(Date.now() / HOUR));
const options = { queue: { concurrency: 2 } };

async function pauseOf(entities: Entities): Promise<unknown[]> {
  const { isPaused, pausedUntil } = await entities.queue(Jobs);
  return [isPaused, pausedUntil];
}

test("pauseQueue({ until }) expires by itself after a kill at any commit", async () => {
  await killEverywhere({
    async run(entities) {
      entities.host(Jobs, tellsHour, options);
      await entities.pauseQueue(Jobs, { until: new Date(2 * HOUR) });
      await at(entities).start(0);
      assertEquals(await at(entities).result(), 2);
      assertEquals(await pauseOf(entities), [undefined, undefined]);
    },
  }, sample());
});

test("the later of two pauseQueue({ until }) times wins, and a past time changes nothing", () =>
  live(tellsHour, async (job, clock, entities) => {
    await clock.advance(HOUR);
    const pause = (hour: number) => entities.pauseQueue(Jobs, { until: hour * HOUR });
    assertEquals([await pause(1), await pauseOf(entities)], [false, [undefined, undefined]]);
    assertEquals([await pause(3), await pause(4), await pause(2)], [true, false, false]);
    assertEquals(await pauseOf(entities), [true, 4 * HOUR]);
    await job.start(0);
    await clock.advance(9 * HOUR);
    assertEquals(await job.result(), 4);
  }, { options }));

test("a timed queue pause does not end an indefinite one, whichever came first", async () => {
  for (const pauses of [[{ until: HOUR }, {}], [{}, { until: HOUR }]]) {
    await live(tellsHour, async (job, clock, entities) => {
      await entities.pauseQueue(Jobs, pauses[0]);
      assertEquals(await entities.pauseQueue(Jobs, pauses[1]), pauses[1]!.until === undefined);
      assertEquals(await pauseOf(entities), [true, undefined]);
      await job.start(0);
      await clock.advance(3 * HOUR);
      assertEquals([await entities.resumeQueue(Jobs), await job.result()], [true, 3]);
    }, { options });
  }
});

test("resumeQueue() ends a timed pause early, and the old end time does not shorten a later pause", async () => {
  const world = { ...newWorld(), options };
  await live(tellsHour, async (job, _, entities) => {
    await entities.pauseQueue(Jobs, { until: HOUR });
    await job.start(0);
    assertEquals([await entities.resumeQueue(Jobs), await job.result()], [true, 0]);
    await entities.pauseQueue(Jobs, { until: 2 * HOUR });
    await at(entities, "b").start(0);
  }, world);
  await live(tellsHour, async (_, clock, entities) => {
    await clock.advance(5 * HOUR);
    assertEquals(await at(entities, "b").result(), 2);
  }, world);
});

test("pauseQueue() rejects an `until` that is invalid or is a duration", () =>
  live(tellsHour, async (_job, _clock, entities) => {
    const pause = (until: unknown) => () => entities.pauseQueue(Jobs, { until: until as number });
    await assertRejects(pause(30_000), RangeError, "until 30000: until must be a Date or a time such as Date.now()");
    await assertRejects(pause(new Date("soon")), RangeError, "until an invalid Date");
    await assertRejects(pause(Infinity), RangeError, "within ten years");
    await assertRejects(pause(Date.UTC(2050, 0)), RangeError, "within ten years");
    await assertRejects(pause("120"), TypeError, 'until "120"');
    await assertRejects(() => entities.resumeQueue(Jobs, { until: 1 } as never), TypeError, 'no option "until"');
    assertEquals(await pauseOf(entities), [undefined, undefined]);
  }, { options, clock: new ManualClock(Date.UTC(2027, 0)) }));

/** The recipe as a function of what it takes from outside. */
async function loadRecipe(): Promise<(outside: object) => void> {
  const text = await Deno.readTextFile(
    new URL("../../../../examples/guide/recipes/workflows.md", import.meta.url),
  );
  const { code } = snippetsOf({ path: "workflows.md", text }).find(({ code }) => code.includes("retry-after"))!;
  const body = code.replaceAll(/^(import|await using) .*$/gm, "");
  const module = `export default ({ entities, workflow, fetch, Date }) => {${body}}`;
  return (await import(`data:application/typescript,${encodeURIComponent(module)}`)).default;
}

Deno.test("the recipe of the manual obeys Retry-After in seconds or as a date, for the job and the queue", async () => {
  const recipe = await loadRecipe();
  const waits = { "90": 90, "2.0": 2, "1.5": 1.5, "-5": 1, "31536000": 3_600, "soon": 60, "": 60 };
  for (const [header, seconds] of Object.entries({ ...waits, [new Date(120_000).toUTCString()]: 120 })) {
    const clock = new ManualClock();
    await using system = new ActorSystem({ clock });
    await using entities = await Entities.open(system, { store: new AuditedStore() });
    const requests: string[] = [];
    const fetch = (url: string) => {
      const isFirst = requests.push(`${url} ${clock.now() / 1_000}`) === 1;
      return new Response("", isFirst ? { status: 429, headers: { "Retry-After": header } } : {});
    };
    recipe({ entities, workflow, fetch, Date: { now: () => clock.now(), parse: Date.parse } });
    for (const url of ["a", "b"]) {
      await entities.at(workflow<string>("hook"), url).start(url);
      await clock.advance(1_000);
    }
    await clock.advance(HOUR);
    assertEquals(requests.sort(), ["a 0", `a ${seconds}`, `b ${seconds}`]);
  }
});

test("pauseQueue() throws and pauses nothing if `until` is undefined or passed outside an options object", () =>
  live(tellsHour, async (_job, _clock, entities) => {
    for (const given of [{ until: undefined }, new Date(HOUR), HOUR]) {
      await assertRejects(() => entities.pauseQueue(Jobs, given as never), TypeError, "until");
    }
    assertEquals(await entities.resumeQueue(Jobs), false);
  }, { options }));
