/**
 * What a scene remembers of its actors and messages, so that the laws can judge them.
 * @module
 */

import type { AddrOf } from "@cinema/cinema";
import type { Blueprint, Job } from "./plan.ts";
import type { Subject } from "./subject.ts";

/** One actor, through all its restarts. */
export class Life {
  readonly name: string;
  readonly blueprint: Blueprint;
  readonly parent: Instance | undefined;
  /** Set as soon as `spawn` has returned. */
  addr!: AddrOf<Subject>;
  readonly instances: Instance[] = [];
  /** The handlers and hooks that have begun and not settled. */
  readonly turns: Set<Turn> = new Set();
  /** For each watched actor, whether a notice is still owed. */
  readonly watches: Map<Life, "owed" | "told" | "unwatched"> = new Map();
  /** The actors of whose end it was told. */
  readonly mourned: Set<Life> = new Set();
  /** For each channel, the id of the latest message that was handled. */
  readonly latest: Map<object, number> = new Map();
  /** When the timeout of a stop ends, which replaces its `stopTimeout`. */
  hurriedUntil: number = Number.POSITIVE_INFINITY;
  /** When it was first stopped without such a timeout. */
  stopAskedAt: number = Number.POSITIVE_INFINITY;
  wasDrained = false;
  hasEnded = false;

  constructor(name: string, blueprint: Blueprint, parent: Instance | undefined) {
    this.name = name;
    this.blueprint = blueprint;
    this.parent = parent;
  }

  /** Whether this actor descends from an instance of `ancestor` that has stopped or restarted. */
  isStoppedBy(ancestor: Life): boolean {
    if (this.parent === undefined) return false;
    return this.parent.life === ancestor ? this.parent.abortedAt < Infinity : this.parent.life.isStoppedBy(ancestor);
  }

  /** Whether `member` waits for the restart of its group, and this actor is another member or descends from one. */
  mayStallRestartOf(member: Life): boolean {
    if (this.parent === undefined || this === member) return false;
    if (this.parent !== member.parent) return this.parent.life.mayStallRestartOf(member);
    const isGroup = this.parent.life.blueprint.options.children !== "one-for-one";
    return isGroup && member.instances.at(-1)!.abortedAt < Infinity;
  }
}

/** One instance of an actor's class. */
export class Instance {
  readonly life: Life;
  readonly children: Life[] = [];
  /** Its attached streams and reply streams that are still open. */
  readonly openStreams: Set<object> = new Set();
  starts = 0;
  stops = 0;
  /** When a stop or a restart has aborted its signal. */
  abortedAt: number = Number.POSITIVE_INFINITY;
  /** Whether one of its turns has ended so late that it may have been abandoned. */
  hasOverrun = false;
  /** Whether one has ended so late that it must have been abandoned. */
  isOverdue = false;

  constructor(life: Life) {
    this.life = life;
  }
}

/** One call of a handler or a hook. */
export interface Turn {
  readonly instance: Instance;
  readonly what: string;
  readonly beganAt: number;
}

/** One message, and all that is known of it. */
export interface Receipt {
  readonly id: number;
  readonly job: Job;
  readonly from: Life | undefined;
  readonly to: Life;
  /** The sender, or the pipe, within which the order must hold. */
  readonly channel: object;
  readonly sentAt: number;
  /** False if the code that sent it may have been abandoned. */
  readonly isFromLiving: boolean;
  readonly deadLetters: string[];
  handledCount: number;
  /** The result of a tell, the outcome of an ask, "closed", "cancelled" or "pipe failed". */
  result?: string;
  settledAt?: number;
}
