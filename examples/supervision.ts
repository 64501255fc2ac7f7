/**
 * Supervision: a worker crashes and is restarted with fresh state, until it crashes too often. A ledger escalates its
 * failure to its parent, which restarts with all its children.
 *
 * Run it, without any permission:
 *
 *     deno run examples/supervision.ts
 *
 * It prints:
 *
 *     office: opened
 *     worker: started
 *     worker did job 1
 *     worker did job 2
 *     worker failed: Cannot do this job
 *     worker: started
 *     worker did job 1
 *     worker failed: Cannot do this job
 *     log: actor-ended /office/worker
 *     office: /office/worker crashed too often
 *     ledger failed: Cannot read the ledger
 *     office: opened
 *     worker: started
 *     worker did job 1
 *
 * @module
 */

import { ActorFailedError, ActorSystem, type AddrOf, ask, type ContextOf, MethodActor } from "@cinema/cinema";
import { setLogger, SupervisorStrategy, type Terminated } from "@cinema/cinema";

/** A crash discards its state, but keeps its address and its mailbox. */
class Worker extends MethodActor {
  #done = 0;

  override started(): void {
    console.log("worker: started");
  }

  work({ isHard }: { isHard: boolean }): number {
    if (isHard) throw new Error("Cannot do this job");
    return ++this.#done;
  }
}

class Ledger extends MethodActor {
  read(): void {
    throw new Error("Cannot read the ledger");
  }
}

interface Staff {
  readonly worker: AddrOf<Worker>;
  readonly ledger: AddrOf<Ledger>;
}

class Office extends MethodActor {
  #staff!: Staff;

  override started(ctx: ContextOf<Office>): void {
    console.log("office: opened");
    this.#staff = {
      // One restart within ten seconds; the second crash ends it.
      worker: ctx.spawnChild(() => new Worker(), { name: "worker", strategy: SupervisorStrategy.restart(1, 10_000) }),
      // The office cannot work without its ledger, so a failure of the ledger fails the office.
      ledger: ctx.spawnChild(() => new Ledger(), { name: "ledger", strategy: SupervisorStrategy.escalate }),
    };
  }

  /** Called for every child that has ended. */
  override terminated({ addr, reason }: Terminated): void {
    if (reason === "restart-limit") console.log(`office: ${addr.id} crashed too often`);
  }

  getStaff(): Staff {
    return this.#staff;
  }
}

/** The caller gets the error, and the supervisor handles the failure. */
function explain(who: string): (error: unknown) => void {
  return (error) => {
    if (!(error instanceof ActorFailedError)) throw error;
    console.log(`${who} failed: ${(error.cause as Error).message}`);
  };
}

async function give(worker: AddrOf<Worker>, isHard: boolean): Promise<void> {
  await ask(worker).work({ isHard }).then((job) => console.log(`worker did job ${job}`), explain("worker"));
}

setLogger(({ code, subject }) => console.log(`log: ${code} ${subject}`));

await using system = new ActorSystem();
const office = system.spawn(() => new Office(), { name: "office", strategy: SupervisorStrategy.restart(3, 10_000) });

const { worker, ledger } = await ask(office).getStaff();
await give(worker, false);
await give(worker, false);
await give(worker, true);
await give(worker, false);
await give(worker, true);
await worker.closed;

await ask(ledger).read().catch(explain("ledger"));
await ledger.closed;

// The office has kept its address, but its children are new.
const { worker: newcomer } = await ask(office).getStaff();
await give(newcomer, false);
