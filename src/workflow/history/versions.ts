/**
 * The versions of the code of a kind of workflow.
 * @module
 */

import { warnOnce } from "../../base/log.ts";
import type { AnyMessage } from "../../actor/message.ts";
import { checkKey } from "../../keyed/kind.ts";
import type { WorkflowCode } from "../api/code.ts";
import { HeldError } from "../api/errors.ts";
import type { WorkflowOptions } from "../api/kind.ts";

/** The code of a workflow as the engine sees it. */
export type AnyCode = WorkflowCode<unknown, unknown, AnyMessage>;

/** A stored code version: its name or, for unnamed code, the number of earlier versions. */
export type Version = number | string;

/** The versions of the code of one kind of workflow. It finds the code for the version that a history has stored. */
export class Versions {
  /** The version with which workflows start. */
  readonly current: Version;
  /** Tells newer code from older code in a cluster; see {@linkcode rankOf}. */
  readonly rank: number;
  /**
   * Whether the program risks lowering `rank` by removing a version from `older`. That is so if some versions have
   * names that are not numbers, and nothing shows that the program keeps the names of removed versions.
   */
  readonly mayLoseRank: boolean;
  /** See `WorkflowOptions.strict`. */
  readonly strict: true | undefined;
  readonly #codeByVersion: Map<string, AnyCode> = new Map();

  /** @throws {TypeError} If the options contradict each other, or some code is not a function. */
  constructor(kind: string, code: AnyCode, options: WorkflowOptions<unknown, unknown, AnyMessage>) {
    const { version, older = {}, strict } = options;
    if (strict !== undefined && strict !== true) {
      throw new TypeError(`Cannot host "${kind}" with strict: ${strict}: remove it, and put clean-up into shield()`);
    }
    if (typeof code !== "function") {
      throw new TypeError(`Cannot host "${kind}" without its code: pass a function to workflow() or to host()`);
    }
    this.strict = strict;
    if (Array.isArray(older)) {
      throw new TypeError(`Cannot host "${kind}": older must name its versions, as in { "0": first, "1": second }`);
    }
    if (version === undefined && Object.keys(older).length > 0) {
      throw new TypeError(`Cannot host "${kind}": older has named versions, so name the current one with version`);
    }
    if (version !== undefined && (typeof version !== "string" || version === "")) {
      throw new TypeError(
        `Cannot host "${kind}": version must be a non-empty string, but is ${JSON.stringify(version)}`,
      );
    }
    const current = checkKey(version ?? "0");
    for (const [name, one] of [...Object.entries(older).filter(([, one]) => one), [current, code] as const]) {
      if (typeof one !== "function") {
        const remedy = typeof Object(one).code === "function"
          ? ": pass the code of that workflow, as in Earlier.code"
          : "";
        throw new TypeError(`Cannot host "${kind}": version "${name}" is not a function${remedy}`);
      }
      if (this.#codeByVersion.has(name)) {
        throw new TypeError(`Cannot host "${kind}": version "${name}" is also in older`);
      }
      this.#codeByVersion.set(name, one);
    }
    this.current = versionNamed(current);
    const all = [...Object.keys(older).map(versionNamed), this.current];
    const keepsNames = all.length === 1 || all.includes(0) || all.length > this.#codeByVersion.size;
    this.rank = rankOf(all);
    this.mayLoseRank = !keepsNames && all.some((one) => typeof one === "string");
  }

  /** Whether this process has the code of this version. */
  has(version: Version): boolean {
    return this.#codeByVersion.has(`${version}`);
  }

  /** @throws {HeldError} If the code of this version is not here. */
  codeOf(version: Version): AnyCode {
    const code = this.#codeByVersion.get(`${version}`);
    if (code !== undefined) return code;
    throw new HeldError(
      `it runs version "${version}", but this process has only ${this}: add that version to older, ` +
        "or call retry({ version }) or terminate()",
    );
  }

  /** Lists the version names for error messages. */
  toString(): string {
    return [...this.#codeByVersion.keys()].map((name) => `"${name}"`).join(", ");
  }
}

/**
 * How many versions the code has had. The highest version number implies all lower numbers, so a program may remove
 * those versions without lowering the rank. Other names have no order, and can only be counted. Shards store the rank
 * as an integer of 32 bits.
 */
function rankOf(versions: readonly Version[]): number {
  const numbers = versions.filter((version) => typeof version === "number");
  return Math.max(-1, ...numbers) + 1 + versions.length - numbers.length;
}

/** Tells a program in a cluster how to remove a version of this kind safely. */
export function warnOfUnorderedVersions(kind: string): void {
  const text = `Not all versions of "${kind}" are numbers, so replicas tell newer code from older code by counting ` +
    "the names. If a release removes one, old replicas may take over new workflows, and hold them. " +
    'To remove the code of a version, keep its name, as in older: { "0": undefined, "may": undefined }';
  warnOnce("unordered-versions", kind, text);
}

/** The stored form of the version with this name. */
export function versionNamed(name: string): Version {
  return /^(0|[1-9]\d{0,8})$/.test(name) ? Number(name) : name;
}
