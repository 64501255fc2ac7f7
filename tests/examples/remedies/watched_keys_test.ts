// The reference's remedy for watching an actor by key, in virtual time.

import { assertEquals } from "@std/assert";
import { ClusterNode } from "../../../cluster/mod.ts";
import { Simulation } from "../../../src/testing/mod.ts";
import { type ActorRef, ActorSystem, ask, type ContextOf, MethodActor, type Terminated } from "../../../mod.ts";
import { Entities, entity } from "../../../src/durable/mod.ts";
import { test } from "../../support/pure.ts";

class Game extends MethodActor {
  address(_: object, ctx: ContextOf<Game>): ActorRef<never> {
    return ctx.address;
  }
}
const Games = entity<Game>("game");

class Referee extends MethodActor {
  readonly #reasons: string[] = [];
  /** Returns the message of the error, if the watch fails. */
  follow({ game }: { game: ActorRef<never> }, ctx: ContextOf<Referee>): string | undefined {
    try {
      return void ctx.watch(game);
    } catch (error) {
      return (error as Error).message;
    }
  }
  reasons(): string[] {
    return this.#reasons;
  }
  override terminated({ reason }: Terminated): void {
    this.#reasons.push(reason);
  }
}

function start(sim: Simulation, host: string): Promise<Entities> {
  return sim.start(host, async (process) => {
    const node = new ClusterNode(host, process.addr, process);
    node.expose(Game, ["address"]);
    await node.join(["a:7000"]);
    return await Entities.open(new ActorSystem(process), { node });
  });
}

test("watch() throws for an address by key, and names the remedy", async () => {
  await using entities = await Entities.open();
  entities.hostInMemory(Games, () => new Game());
  const referee = ask(entities.system.spawn(() => new Referee()));
  assertEquals(
    await referee.follow({ game: entities.at(Games, "chess") }),
    "Cannot watch /game/chess: it is not the address of a local actor or of an actor in a cluster. " +
      "If it is an actor of hostInMemory, let it return its ctx.address, and watch that",
  );
});

test('the watch of an address that a key on another node has returned reports "stopped" at a move', async () => {
  const sim = new Simulation();
  const a = await start(sim, "a");
  const b = await start(sim, "b");
  b.hostInMemory(Games, () => new Game());
  const referee = ask(a.system.spawn(() => new Referee()));
  const game = await sim.run(ask(a.at(Games, "chess")).address());
  assertEquals(await sim.run(referee.follow({ game })), undefined);

  a.hostInMemory(Games, () => new Game());
  await sim.advance(2_000);
  await sim.run(b.close());
  await sim.advance(1_000);
  assertEquals(await sim.run(referee.reasons()), ["stopped"]);
});
