// The manual's remedy for a late reply that crosses the timeout of a remote ask, in virtual time.

import { assertEquals, assertGreater } from "@std/assert";
import { Simulation } from "../../../src/testing/mod.ts";
import { ActorSystem, ask, type ContextOf, LateReply, MethodActor } from "../../../mod.ts";
import { protocol, RemoteClient, RemoteServer } from "../../../remote/mod.ts";
import { test } from "../../support/pure.ts";

const TIMEOUT_MS = 500;
const LINK_MS = 20;

/** Hands out tokens, which stand for jobs. With a single token, it is a lock. */
class Shelf extends MethodActor {
  #tokens = 0;
  readonly #takers: LateReply<boolean>[] = [];

  /** Replies whether the caller has got a token. With `waitMs`, the actor ends the wait itself. */
  take({ waitMs }: { waitMs?: number | undefined }, ctx: ContextOf<Shelf>): boolean | LateReply<boolean> {
    if (this.#tokens > 0) {
      this.#tokens--;
      return true;
    }
    const reply = new LateReply<boolean>();
    this.#takers.push(reply);
    if (waitMs !== undefined) ctx.system.clock.schedule(waitMs, () => reply.resolve(false));
    return reply;
  }

  put(): void {
    const taker = this.#takers.find(({ isWanted }) => isWanted);
    if (taker === undefined) this.#tokens++;
    else taker.resolve(true);
  }
}
const ShelfProtocol = protocol(Shelf, ["take"]);

/** Puts a token on the shelf at each moment of a remote caller's wait, and counts those that no caller ever gets. */
async function lostTokens({ waitMs, abortMs }: { waitMs?: number; abortMs?: number }): Promise<number> {
  const sim = new Simulation({ seed: 1 });
  sim.setDelay([LINK_MS, LINK_MS]);
  const local = await sim.start("server", async (process) => {
    const server = await RemoteServer.bind(process.addr, { ...process, insecure: true });
    const shelf = new ActorSystem(process).spawn(() => new Shelf());
    server.register("shelf", shelf, ShelfProtocol);
    return shelf;
  });
  const take = await sim.start("client", async (process) => {
    const client = await RemoteClient.connect("server:7000", process);
    const shelf = ask(client.remoteAddr("shelf", ShelfProtocol));
    return (): Promise<boolean> => {
      if (abortMs === undefined) return shelf.take({ waitMs }, { timeout: TIMEOUT_MS });
      const controller = new AbortController();
      process.clock.schedule(abortMs, () => controller.abort());
      return shelf.take({ waitMs }, { timeout: TIMEOUT_MS, signal: controller.signal });
    };
  });
  let lost = 0;
  for (let putAfterMs = 0; putAfterMs < TIMEOUT_MS + 3 * LINK_MS; putAfterMs += LINK_MS / 2) {
    const first = take().catch(() => false);
    await sim.advance(putAfterMs);
    await sim.run(ask(local).put());
    const isTaken = await sim.run(first) || await sim.run(take().catch(() => false));
    if (!isTaken) lost++;
    await sim.advance(TIMEOUT_MS);
  }
  for (const host of sim.running) sim.crash(host);
  return lost;
}

test("a remote caller loses no lock or job if the actor ends the wait, unlike if the ask times out", async () => {
  assertEquals(await lostTokens({ waitMs: TIMEOUT_MS / 2 }), 0);
  assertGreater(await lostTokens({}), 0);
});

test("the actor's timer does not save the lock or job of a remote ask that its signal aborts", async () => {
  assertGreater(await lostTokens({ waitMs: TIMEOUT_MS / 2, abortMs: TIMEOUT_MS / 4 }), 0);
});
