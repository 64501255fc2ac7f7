/**
 * Checks the guarantees of pages, with real clients on both transports, while their links, their gateways, the links
 * between gateways and owners, and the store fail.
 * @module
 */

import { ask } from "@cinema/cinema";
import type { Entities } from "@cinema/cinema/durable";
import { ignore } from "../../../../src/base/waiting/ignore.ts";
import type { Checker, Plan } from "../runner/checker.ts";
import { Dice } from "../runner/dice.ts";
import type { History } from "../runner/history.ts";
import { Replicas, REPLICAS_LAWS, SHUTDOWN_LAWS, type Verdict } from "../world/replicas.ts";
import { REPLICAS_FAULTS, type ReplicasSetup } from "../world/weather.ts";
import { checkCalls, checkPresence, checkStart, checkStreams, EXCUSES, LAWS } from "./laws.ts";
import type { Server } from "./link.ts";
import { Page } from "./page.ts";
import { draw, ROOMS, simplify, type Step } from "./plan.ts";
import { Drafts, hostKinds, openGateway, Rooms, STOP } from "./server.ts";

export const pages: Checker<ReplicasSetup, Step> = {
  name: "pages",
  laws: { ...REPLICAS_LAWS, ...LAWS },
  excuses: EXCUSES,
  faults: [...REPLICAS_FAULTS, "page is cut", "page stalls", "page goes silent"],
  lawsOfFaults: SHUTDOWN_LAWS,
  seeds: {
    gate: [5002, 5003, 5007, 5010, 5026, 5030, 5038, 5042, 5052, 5059, 5445],
    faultless: [3],
    found: { 5023: "A replica with new code closed before it knew its successor, so older code got its shard." },
    slow: 200,
  },
  draw,
  play,
  simplify,
};

const PATIENT = { timeout: 60_000 };
/** Longer than the timeout of any call of a page. */
const CALL_MS_MAX = 110_000;

async function play(plan: Plan<ReplicasSetup, Step>, history: History): Promise<void> {
  const replicas = new Replicas(plan, history);
  const site = new Site(replicas, new Dice(plan.seed));
  for (const step of plan.steps) replicas.fleet.at(step.at, () => site.act(step));
  await replicas.play({
    host: (entities, run) => hostKinds(entities, run, plan.setup.idleTimeout),
    opened: (entities, run) => site.servers.push({ run, api: openGateway(entities, run) }),
    closing: (run) => site.servers.find((server) => server.run === run)!.api.close(),
    calmDown: () => Promise.race([Promise.all(site.pages.map((page) => page.settled())), replicas.sleep(CALL_MS_MAX)]),
    read: (edge) => site.read(edge.entities!),
  });
}

/** The gateways and the pages of one history. */
class Site {
  readonly servers: Server[] = [];
  readonly pages: Page[] = [];
  readonly #replicas: Replicas;
  readonly #dice: Dice;

  constructor(replicas: Replicas, dice: Dice) {
    this.#replicas = replicas;
    this.#dice = dice;
  }

  act(step: Step): void {
    const { fleet } = this.#replicas;
    switch (step.kind) {
      case "visit": {
        if (fleet.up.length === 0) return;
        const page = new Page(step, this.#replicas, this.servers, this.#dice);
        this.pages.push(page);
        // The agenda must not wait for the page's last calls, which need time to pass.
        if (step.leavesAt !== null) fleet.clock.schedule(Math.max(0, step.leavesAt - step.at), () => page.leave());
        return;
      }
      case "burst":
        for (const page of this.#chosen(step.page)) for (const request of step.requests) page.send(request);
        return;
      case "page is cut":
      case "page stalls":
      case "page goes silent":
        for (const page of this.#chosen(step.page)) page.suffer(step);
        return;
      default:
        return fleet.inject(step);
    }
  }

  async read(entities: Entities): Promise<Verdict> {
    const shown = this.pages.map(({ lines, length }) => ({ lines: [...lines], length }));
    const logs = await Promise.all(ROOMS.map((room) => ask(entities.at(Rooms, room)).entries({}, PATIENT)));
    const drafts = await Promise.all(this.pages.map(async ({ who }) => {
      const draft = entities.at(Drafts, who, { idempotencyKey: STOP });
      await draft.send({ type: "note", id: STOP }, PATIENT).catch(ignore("An earlier read has stopped the draft"));
      return await draft.result(PATIENT);
    }));
    return (history) => {
      const logOf = (room: string) => logs[ROOMS.findIndex((other) => other === room)]!;
      for (const room of ROOMS) {
        for (const entry of logOf(room)) history.note("who" in entry ? entry.who : room, JSON.stringify(entry));
        checkPresence(history, this.pages.filter((page) => page.room === room), logOf(room), this.#replicas);
      }
      for (const [index, page] of this.pages.entries()) {
        checkStreams(history, page, shown[index]!, logOf(page.room));
        checkStart(history, page);
        checkCalls(history, page, "room", logOf(page.room).map((entry) => "id" in entry ? entry.id : "a list"));
        checkCalls(history, page, "draft", drafts[index]!);
      }
    };
  }

  /** One of the open pages, or with null all of them. */
  #chosen(pick: number | null): Page[] {
    const open = this.pages.filter(({ state }) => state === "open");
    return open.filter((_, index) => pick === null || index === pick % open.length);
  }
}
