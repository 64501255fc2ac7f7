/**
 * Checks the guarantees of durable actors: clients on all replicas call them while nodes, links and the store fail.
 * @module
 */

import type { Checker, Plan } from "../runner/checker.ts";
import type { History } from "../runner/history.ts";
import { Replicas, REPLICAS_LAWS, SHUTDOWN_LAWS, type Verdict } from "../world/replicas.ts";
import type { Run } from "../world/run.ts";
import { REPLICAS_FAULTS, type ReplicasSetup } from "../world/weather.ts";
import * as calls from "./call_laws.ts";
import { Clients } from "./clients.ts";
import * as effects from "./effect_laws.ts";
import { EXCUSES, LAWS } from "./laws.ts";
import { DELETED_KEY, nameOf, PLACES, simplify, type Step } from "./plan.ts";
import { draw } from "./scenes.ts";
import { StoredLog } from "./stored_log.ts";

export const durableActors: Checker<ReplicasSetup, Step> = {
  name: "durable_actors",
  laws: { ...REPLICAS_LAWS, ...LAWS },
  excuses: EXCUSES,
  faults: REPLICAS_FAULTS,
  lawsOfFaults: [...SHUTDOWN_LAWS, "a shutdown fails nothing"],
  calls: ["Entities.host", "Entities.hostInMemory", "Entities.project", "Entities.close"],
  seeds: {
    gate: [1, 2, 6, 9, 11, 12, 26, 36, 38, 47, 53, 54, 66, 70, 78, 92, 103, 107, 110, 116, 123, 132, 136, 150, 553],
    faultless: [7],
    slow: 200,
  },
  draw,
  play,
  simplify,
};

async function play(plan: Plan<ReplicasSetup, Step>, history: History): Promise<void> {
  const replicas = new Replicas(plan, history);
  const clients = new Clients(replicas);
  for (const step of plan.steps) {
    if (step.kind === "burst") replicas.at(step, (run) => clients.sendBurst(run, step));
    else if (step.kind === "index query") replicas.at(step, (run) => clients.queryIndex(run));
    else replicas.fleet.at(step.at, () => replicas.fleet.inject(step));
  }
  await replicas.play({
    host: (entities, run) => clients.host(entities, run),
    opened: (entities, run) => clients.follow(entities, run),
    calmDown: (edge) => clients.repeatLast(edge),
    read: (edge) => read(edge, replicas, clients),
  });
}

async function read(edge: Run, replicas: Replicas, clients: Clients): Promise<Verdict> {
  const readAt = replicas.now;
  const places = new Set([...PLACES, ...clients.sent.map(({ place }) => place)]);
  const logs = await Promise.all([...places].map((place) => StoredLog.read(edge.entities!, place)));
  return (history) => {
    const hasShutdown = replicas.fleet.troubles.some(({ kind }) => kind === "leave");
    if (replicas.setup.weather === "calm" && hasShutdown) history.cover("a shutdown fails nothing");
    for (const log of logs) {
      effects.checkEntries(history, log);
      judgeActor(history, log, replicas, clients);
      if (replicas.setup.isPatient) effects.checkUnprompted(history, log, readAt);
      for (const to of logs.slice(0, PLACES.length)) effects.checkTells(history, clients.sent, log, to, replicas);
    }
    effects.checkEffects(history, clients, logs);
  };
}

function judgeActor(history: History, log: StoredLog, replicas: Replicas, clients: Clients): void {
  const { kind, key } = log.place;
  const sent = clients.sent.filter(({ place }) => nameOf(place) === nameOf(log.place));
  for (const request of sent) {
    calls.checkAnswers(history, request, log);
    calls.checkRetries(history, request);
    calls.checkFailures(history, request, log);
    if (replicas.setup.weather === "calm") calls.checkGracefulShutdowns(history, request, log);
  }
  // An index and the readers of events do not show which life of a deleted actor they have seen.
  const isLasting = key !== DELETED_KEY;
  const listings = kind === "plain" && isLasting ? clients.listings.filter((listing) => listing.key === key) : [];
  calls.checkRealTime(history, sent, log, listings);
  calls.checkSendersOrder(history, sent, log, replicas);
  effects.checkTimers(history, sent, log, replicas);
  if (kind !== "events" || !isLasting) return;
  effects.checkFollowers(history, clients.followers, log);
  effects.checkProjection(history, clients.projected, log);
}
