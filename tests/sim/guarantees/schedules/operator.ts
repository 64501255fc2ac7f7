/**
 * The callers of the schedules: each replica sets one when it starts, and the steady replica changes the others.
 * @module
 */

import { type Entities, type Workflow, workflow } from "@cinema/cinema/durable";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import { outcomeOf, type Replicas, type Verdict } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import type { Command, Timing } from "./plan.ts";
import { Timeline } from "./timeline.ts";

const Readings: Workflow<void, void> = workflow<void, void>("reading");
const PATIENT = { timeout: 60_000 };
const AT_EACH_START = "startup";

/** Makes the calls, and records each one in the timeline of its schedule. */
export class Operator {
  readonly #replicas: Replicas;
  readonly #timelines: Map<string, Timeline> = new Map();
  /** For each schedule, its latest command. That resolves with whether further commands may follow. */
  readonly #latest: Map<string, Promise<boolean>> = new Map();
  #calmAt = 0;

  constructor(replicas: Replicas) {
    this.#replicas = replicas;
  }

  /** Hosts the scheduled kind, and sets a schedule, as a program does at each start. */
  host(entities: Entities, timing: Timing): void {
    entities.host(Readings, () => Promise.resolve(), { idleTimeout: this.#replicas.setup.idleTimeout });
    this.#setAtStart(entities, timing).catch(ignore("Another replica sets the schedule"));
  }

  /** Carries out a command once the earlier commands for its schedule have been answered. */
  enqueue(edge: Run, command: Command): void {
    const earlier = this.#latest.get(command.name) ?? Promise.resolve(true);
    this.#latest.set(command.name, earlier.then((mayFollow) => mayFollow && this.#carryOut(edge, command)));
  }

  /** Waits for all commands. The last `set` is for a history in which that of every replica has failed. */
  async calmDown(edge: Run, timing: Timing): Promise<void> {
    await Promise.all([...this.#latest.values(), this.#setAtStart(edge.entities!, timing)]);
    this.#calmAt = this.#replicas.now;
  }

  async read(entities: Entities): Promise<Verdict> {
    const timelines = [...this.#timelines.values()];
    const statuses = await Promise.all(timelines.map(({ name }) => entities.schedule(Readings, name).status(PATIENT)));
    const runs = (await Array.fromAsync(entities.list(Readings))).map(({ key }) => key.split("@"));
    return (history) => {
      for (const [index, timeline] of timelines.entries()) {
        const ran = runs.filter(([name]) => name === timeline.name).map(([, time]) => Date.parse(time!));
        timeline.judgeRuns(history, ran, this.#calmAt);
        timeline.judgeStatus(history, statuses[index], this.#calmAt);
      }
    };
  }

  #setAtStart(entities: Entities, timing: Timing): Promise<void> {
    // Any replica's call may be the one that has created the schedule, so each counts as sent at the beginning.
    return this.#call(entities, { kind: "command", at: 0, name: AT_EACH_START, method: "set", timing }, 0);
  }

  /**
   * Repeats a command until it is answered. An attempt with an unknown outcome can still arrive later, and would then
   * reverse a later command. So the result is `false` if there was such an attempt.
   */
  async #carryOut(edge: Run, command: Command): Promise<boolean> {
    const sentAt = this.#replicas.now;
    let isCertain = true;
    while (true) {
      try {
        await this.#call(edge.entities!, command, sentAt);
        return isCertain;
      } catch (error) {
        if (error instanceof TypeError || error instanceof RangeError) throw error;
        this.#replicas.history.note(command.name, `${command.method} has failed: ${error}`);
        isCertain &&= outcomeOf(error) === "not-delivered";
        await edge.sleep(500);
      }
    }
  }

  async #call(entities: Entities, command: Command, sentAt: number): Promise<void> {
    const { name, method } = command;
    const { history } = this.#replicas;
    const schedule = entities.schedule(Readings, name);
    if (command.method === "set") await schedule.set({ ...optionsOf(command.timing), busy: "allow", missed: "all" });
    else await schedule[command.method](PATIENT);
    history.called(`Schedule.${method}`);
    history.note(name, `has answered a call of ${sentAt.toFixed(1)}: ${JSON.stringify(command)}`);
    if (!this.#timelines.has(name)) this.#timelines.set(name, new Timeline(name, this.#replicas));
    this.#timelines.get(name)!.add(command, sentAt);
  }
}

function optionsOf({ everyMs, isCron, from, until }: Timing) {
  return { ...isCron ? { cron: `*/${everyMs / 1_000} * * * * *` } : { every: everyMs }, from, until };
}
