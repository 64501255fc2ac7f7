/**
 * What each fault does to a fleet.
 * @module
 */

import type { Departure, Fault, NetworkFault, ProcessFault, StoreFault } from "./faults.ts";
import type { Fleet } from "./fleet.ts";
import type { Run } from "./run.ts";
import { STORE_HOST } from "./setup.ts";
import type { Tap } from "./taps.ts";

/** How long the nodes may need to notice that a firewall has forgotten their connections. */
const FORGET_MS = 20_000;
const SLOW_LINK_MS = 2_000;
/** A process that has not come up by then replaces no other. */
const DEPLOY_MS_MAX = 60_000;
const GRACEFUL: Departure = { drainsFirst: false, timeout: 10_000, ms: null };

/** Lets a fault happen now, unless the state of the fleet rules it out. */
export function inject(fleet: Fleet, fault: Fault): void {
  const run = fleet.runOf(fleet.hostFor(fault.host));
  if (!isPossible(fleet, fault, run)) return;
  fleet.history.note("", JSON.stringify({ ...fault, at: undefined, host: run?.host ?? fault.host }));
  fleet.history.count(`fault ${fault.kind}`);
  switch (fault.kind) {
    case "join":
      return fleet.at(fleet.sim.now, () => fleet.runOf(fault.host) ?? fleet.start(fault.host));
    case "kill":
    case "kill at commit":
    case "leave":
    case "leave all":
    case "deploy":
    case "pause":
    case "block":
      return disturbProcess(fleet, fault, run!);
    case "partition":
    case "forget":
    case "slow link":
    case "stall":
    case "reset":
    case "resets":
      return disturbNetwork(fleet, fault, run!);
    default:
      return disturbStore(fleet, fault, run!);
  }
}

function isPossible(fleet: Fleet, fault: Fault, run: Run | undefined): boolean {
  if (fault.kind === "join") return !fleet.runs.some(({ host }) => host === fault.host);
  if (run === undefined) return false;
  switch (fault.kind) {
    case "kill":
      // Beside a steady host, even the last other process may die, if one follows it.
      return fleet.up.length >= 3 || (fleet.setup.steadyHost !== undefined && fault.ms !== null);
    case "leave":
      return mayLeave(fleet, run);
    case "deploy":
      return run.state === "up";
    case "pause":
    case "block":
      return fleet.sim.running.includes(run.host);
    default:
      return true;
  }
}

/** Two processes must stay, and one that hosts actors must have code that is not older. */
function mayLeave({ up, setup }: Fleet, run: Run): boolean {
  const hasHeir = up.some((other) => other !== run && other.host !== setup.steadyHost && other.release >= run.release);
  return run.state === "up" && up.length >= 3 && hasHeir;
}

function disturbProcess(fleet: Fleet, fault: ProcessFault, run: Run): void {
  const { sim } = fleet;
  switch (fault.kind) {
    case "kill":
      fleet.trouble("kill", [run.host], 0);
      return fleet.end(run, "killed", fault);
    case "kill at commit":
      run.storeLink.onCommit = () => fleet.clock.schedule(0, () => killOnce(fleet, run, fault.ms));
      return;
    case "leave":
      return fleet.leave(run, fault);
    case "leave all":
      for (const one of fleet.up) {
        if (one.host !== fleet.setup.steadyHost) fleet.leave(one, { ...GRACEFUL, ms: fault.ms });
      }
      return;
    case "deploy":
      if (fault.isNewRelease) fleet.release++;
      return fleet.at(sim.now, () => deploy(fleet, run, fault.ms));
    case "pause":
      fleet.trouble("pause", [run.host], fault.ms);
      return sim.pause(run.host, fault.ms);
    case "block":
      fleet.trouble("block", [run.host], fault.ms);
      return sim.compute(run.host, fault.ms);
  }
}

function killOnce(fleet: Fleet, run: Run, ms: number): void {
  if (run.state !== "up" && run.state !== "starting") return;
  fleet.history.note("", `${run.name} dies during a commit`);
  fleet.trouble("kill", [run.host], 0);
  fleet.end(run, "killed", { isSilent: false, ms });
}

async function deploy(fleet: Fleet, old: Run, overlapMs: number): Promise<void> {
  const { sim } = fleet;
  const successor = await fleet.start(fleet.replace(old.host));
  const deadline = sim.now + DEPLOY_MS_MAX;
  const retire = () => mayLeave(fleet, old) && fleet.leave(old, GRACEFUL);
  fleet.once(() => successor.state !== "starting" || sim.now > deadline, () => fleet.at(sim.now + overlapMs, retire));
}

function disturbNetwork(fleet: Fleet, fault: NetworkFault, run: Run): void {
  const { host, process } = run;
  switch (fault.kind) {
    case "partition":
      return cut(fleet, fault, [host], fault.from.map((other) => fleet.hostFor(other)));
    case "forget":
      fleet.trouble("forget", [host, ...othersOf(fleet, host)], FORGET_MS);
      return fleet.sim.forgetConnections([host], othersOf(fleet, host));
    case "slow link": {
      const peer = fleet.hostFor(fault.peer);
      fleet.trouble("slow link", [host, peer], fault.ms, () => fleet.setDelay(host, peer));
      return fleet.setDelay(host, peer, SLOW_LINK_MS);
    }
    case "resets":
      fleet.trouble("resets", [host, ...othersOf(fleet, host)], fault.ms);
      for (let ms = 0; ms < fault.ms; ms += fault.everyMs) {
        process.clock.schedule(ms, () => run.taps.size > 0 && run.dice.pick([...run.taps]).reset(true));
      }
      return;
    case "stall":
    case "reset": {
      const peer = fleet.hostFor(fault.peer);
      const tap = tapTo(run, peer, fault.which);
      const stallMs = fault.kind === "stall" ? fault.ms : fault.stallMs;
      fleet.trouble(fault.kind, [host, peer], stallMs);
      if (stallMs > 0) tap?.stall(stallMs);
      if (fault.kind === "reset") process.clock.schedule(stallMs / 4, () => tap?.reset(fault.losesHeld));
    }
  }
}

function disturbStore(fleet: Fleet, fault: StoreFault, run: Run): void {
  const { host } = run;
  switch (fault.kind) {
    case "store restart":
      fleet.trouble(fault.kind, [host, ...othersOf(fleet, host)], 0);
      return fleet.storeServer.restart();
    case "store cut":
      return cut(fleet, fault, [host], [STORE_HOST]);
    case "isolation":
      return cut(fleet, fault, [host], [...othersOf(fleet, host), STORE_HOST]);
    case "outage":
      return cut(fleet, fault, [host, ...othersOf(fleet, host)], [STORE_HOST]);
    case "slow store":
      fleet.trouble(fault.kind, [host], fault.ms, () => fleet.setStoreDelay(host));
      return fleet.setStoreDelay(host, fault.delayMs);
    default:
      for (const { host, storeLink: { shares } } of fault.isEverywhere ? fleet.living : [run]) {
        shares[fault.kind] = fault.share;
        fleet.trouble(fault.kind, [host], fault.ms, () => shares[fault.kind] = 0);
      }
  }
}

function cut(fleet: Fleet, fault: Fault & { ms: number; isOneWay?: boolean }, from: string[], to: string[]): void {
  const { heal } = fleet.sim.partition(from, to, { isOneWay: fault.isOneWay ?? false });
  fleet.trouble(fault.kind, [...from, ...to], fault.ms, heal);
}

function othersOf({ hosts, living }: Fleet, host: string): string[] {
  return [...new Set([...hosts, ...living.map((run) => run.host)])].filter((other) => other !== host);
}

function tapTo({ taps }: Run, peer: string, which: number): Tap | undefined {
  const busiestFirst = [...taps].filter(({ remote }) => remote.hostname === peer)
    .sort((a, b) => b.recentWrites - a.recentWrites || b.bytes - a.bytes);
  return busiestFirst[which % busiestFirst.length];
}
