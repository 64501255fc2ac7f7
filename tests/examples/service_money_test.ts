// The transfers of examples/service/ meet a fault at each moment of their life, and neither create nor lose money.

import "../support/quiet.ts";
import { ask } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/durable";
import { Simulation } from "@cinema/cinema/testing";
import { assert, assertEquals } from "@std/assert";
import { hostWallets, Transfers, Wallets } from "../../examples/service/wallets.ts";
import { test } from "../support/pure.ts";
import { replicaStarter } from "../support/simulated_replicas.ts";

/** A transfer starts every 2 ms, which is about one round trip, so the fault meets one at each point. */
const IDS = Array.from({ length: 24 }, (_, n) => `${n}`);

const ENDINGS = {
  "is cancelled and skipped": {},
  "runs out of tries": { steps: { tries: 1, timeout: 1_000 } },
  "times out": { timeout: 1_000 },
};

async function cancelAndSkip(worker: Entities, id: string): Promise<void> {
  const transfer = worker.at(Transfers, id);
  const { step } = await transfer.status();
  await transfer.cancel();
  if (step !== undefined) await transfer.skip(step, undefined, { isUndo: false });
}

for (const [ending, options] of Object.entries(ENDINGS)) {
  for (const fault of ["replies are lost", "calls arrive late"]) {
    test(`service/: a transfer that ${ending} while its ${fault} moves no money until its rerun`, async () => {
      const sim = new Simulation({ seed: 1, delayMs: [0.9, 1.1] });
      const start = replicaStarter(sim);
      const web = await start("a");
      hostWallets(web, "web");
      const worker = await start("b");
      worker.host(Transfers, options);
      await sim.advance(2_000);

      const forAll = <T>(act: (id: string) => Promise<T>) => sim.run(Promise.all(IDS.map(act)));
      const wallet = (key: string) => ask(web.at(Wallets, key));
      const outcomeOf = async (id: string) => ({
        status: (await web.at(Transfers, id).status()).kind,
        payer: await wallet(`payer${id}`).balance(),
        payee: await wallet(`payee${id}`).balance(),
      });
      for (const owner of ["payer", "payee"]) {
        await forAll((id) => wallet(owner + id).open());
        await forAll((id) => wallet(owner + id).deposit({ cents: 1_000 }));
      }
      await forAll(outcomeOf);

      const starts: Promise<boolean>[] = [];
      for (const id of IDS) {
        starts.push(worker.at(Transfers, id).start({ from: `payer${id}`, to: `payee${id}`, cents: 300, delayMs: 0 }));
        await sim.advance(2);
      }
      const cut = fault === "replies are lost" ? sim.partition(["a"], ["b"], { isOneWay: true }) : undefined;
      if (cut === undefined) sim.setDelay([8_000, 8_000], ["b"], ["a"]);
      await sim.advance(1_400);
      await sim.run(Promise.all(starts));
      if (ending === "is cancelled and skipped") await forAll((id) => cancelAndSkip(worker, id));
      if (cut === undefined) {
        // The calls of one worker stay in order, but the undos of its successor overtake them.
        (await start("c")).host(Transfers, options);
        await sim.run(worker.close());
      } else {
        sim.forgetConnections(["a"], ["b"]);
        cut.heal();
      }
      await sim.advance(25_000);

      const done = { status: "done", payer: 700, payee: 1_300 } as const;
      const undone = { status: "undone", payer: 1_000, payee: 1_000 } as const;
      const outcomes = await forAll(outcomeOf);
      assertEquals(outcomes, outcomes.map(({ status }) => status === "done" ? done : undone));
      const failed = IDS.filter((_, n) => outcomes[n]!.status === "undone");
      assert(failed.length > 0 && failed.length < IDS.length, "The starts must span the whole life of a transfer");

      await sim.run(Promise.all(failed.map((id) => web.at(Transfers, id).rerun())));
      await sim.advance(2_000);
      assertEquals(await forAll(outcomeOf), IDS.map(() => done));
    });
  }
}
