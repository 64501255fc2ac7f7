import type { BindOptions, ConnectOptions } from "@cinema/cinema/remote";
import type { Fleet } from "../world/fleet.ts";

/** Limits of connections that a program has lowered, so that little traffic reaches them. */
export type Limits = Partial<ConnectOptions & BindOptions>;

/** Adds the limits to the options of every node, server and client that the fleet will start. */
export function setLimits({ sim }: Fleet, limits: Limits = {}): void {
  const start = sim.start.bind(sim);
  sim.start = (host, program) => start(host, (process) => program({ ...limits, ...process }));
}
