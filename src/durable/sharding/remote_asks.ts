/**
 * Refuses asks that would only wait for a place on the connection to another node.
 * @module
 */

import { AskTimeoutError } from "../../ask_timeout_error.ts";
import type { Clock } from "../../clock.ts";
import { overloadError } from "../actor/messages/overload.ts";
import type { LoadShedder } from "../actor/load_shedder.ts";
import { OVERLOAD, REMOTE_ASKS_MAX } from "../common/limits.ts";
import type { ShardTask } from "./shard_task.ts";

/** The requests to one node. */
interface NodeLoad {
  open: number;
  /** The timeout that has proved too short. Asks with more patience are not refused. */
  timeoutMs: number;
  /** When an ask last timed out or was refused. */
  seenAt: number;
}

/**
 * An ask that has waited for a place arrives with little time left, and its owner cannot tell it from an impatient one.
 * So once one has timed out at a full connection, those that would have to wait are refused here.
 */
export class RemoteAsks {
  readonly #clock: Clock;
  readonly #workload: LoadShedder;
  readonly #loads: Map<string, NodeLoad> = new Map();

  constructor(clock: Clock, workload: LoadShedder) {
    this.#clock = clock;
    this.#workload = workload;
  }

  /** Calls `send` synchronously, unless the task is refused. */
  async run(node: string, task: ShardTask, timeoutMs: number, send: () => Promise<unknown>): Promise<unknown> {
    let line = this.#loads.get(node);
    if (line === undefined) this.#loads.set(node, line = { open: 0, timeoutMs: 0, seenAt: 0 });
    if (line.open >= REMOTE_ASKS_MAX && isAsk(task) && this.#refuses(line, timeoutMs)) {
      this.#workload.refusedCalls++;
      throw overloadError(`/${task.stream}`, task.messageType, `for the node ${node}`);
    }
    line.open++;
    try {
      return await send();
    } catch (error) {
      if (error instanceof AskTimeoutError && line.open > REMOTE_ASKS_MAX) {
        line.timeoutMs = Math.max(line.timeoutMs, timeoutMs);
        line.seenAt = this.#clock.now();
      }
      throw error;
    } finally {
      if (--line.open === 0) this.#loads.delete(node);
    }
  }

  #refuses(line: NodeLoad, timeoutMs: number): boolean {
    const now = this.#clock.now();
    if (now - line.seenAt > line.timeoutMs) line.timeoutMs = 0;
    if (timeoutMs * OVERLOAD.nearly > line.timeoutMs) return false;
    line.seenAt = now;
    return true;
  }
}

/** Whether it comes straight from a caller that waits for the reply. */
function isAsk({ isTell, request }: ShardTask): boolean {
  return !isTell && request.type === "deliver" && (request.origin?.kind ?? "key") === "key";
}
