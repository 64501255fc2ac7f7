// @ts-check
/**
 * Shows the view that the URL names, and keeps it and the troubles up to date.
 * @module
 */

/** @import { StoredKinds, TroublesDocument } from "../../stored/documents.ts" */
/** @import { Part, StoredView } from "./parts.js" */

import { actorsView, actorView, findView } from "./actor_views.js";
import { addressOf, currentAddress } from "./address.js";
import { attentionCount, drawAttention } from "./attention.js";
import { projectionsView, schedulesView } from "./background_views.js";
import { byId, setAttribute, setText, show } from "./dom.js";
import { count } from "./format.js";
import { drawJobs } from "./jobs.js";
import { present } from "./parts.js";
import { patchChildren } from "./patch.js";
import { overridesView, queuesView } from "./queues_view.js";
import { REPAIRS } from "./repair_dialog.js";
import { problemOf, readRoute } from "./requests.js";
import { countedAt, countQueue, TALLIES } from "./tallies.js";
import { noteListed } from "./trouble.js";
import { valueView } from "./value_view.js";
import { workflowView } from "./workflow_view.js";
import { workflowsView } from "./workflows_view.js";

/** Each view, with the link of the navigation that it belongs to. @type {Map<string, [StoredView, tab: string]>} */
const VIEWS = new Map([
  ["workflows", [workflowsView, "workflows"]],
  ["workflow", [workflowView, "workflows"]],
  ["actors", [actorsView, "actors"]],
  ["actor", [actorView, "actors"]],
  ["queues", [queuesView, "queues"]],
  ["overrides", [overridesView, "queues"]],
  ["schedules", [schedulesView, "schedules"]],
  ["projections", [projectionsView, "projections"]],
  ["find", [findView, "none"]],
  ["value", [valueView, "none"]],
]);

const REFRESH_MS = 2_000;
/**
 * A read that is slow three times in a row is repeated after this multiple of its shortest time, so that an open tab
 * does not keep the service busy.
 */
const REFRESH_FACTOR = 20;
const REFRESH_MAX_MS = 60_000;
/** A repair takes a moment to show its effect. */
const AFTER_REPAIR_MS = 1_200;

/** Repeats a read while the tab is visible. */
class Refresher {
  /** When the data that is shown was current, by `performance.now()`. */
  readAt = Infinity;
  #read;
  #round = 0;
  #latestMs = [0, 0, 0];
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #timer;

  /**
   * @param {(isCurrent: () => boolean) => Promise<number | false>} read Never rejects. If it draws, it resolves
   * with the age that the data had on the server.
   */
  constructor(read) {
    this.#read = read;
  }

  /** Reads now. An earlier read that is still under way is no longer current. @param {number} [nextMs] */
  async now(nextMs) {
    const round = ++this.#round;
    const isCurrent = () => round === this.#round;
    clearTimeout(this.#timer);
    const start = performance.now();
    const ageMs = await this.#read(isCurrent);
    if (!isCurrent()) return;
    if (ageMs !== false) this.readAt = start - ageMs;
    this.#latestMs = [...this.#latestMs.slice(1), performance.now() - start];
    const pacedMs = Math.min(REFRESH_MAX_MS, Math.max(REFRESH_MS, Math.min(...this.#latestMs) * REFRESH_FACTOR));
    this.#timer = setTimeout(() => document.hidden || this.now(), nextMs ?? pacedMs);
  }
}

/** The navigation, and all views but the overview. */
export class Views {
  #view = new Refresher((isCurrent) => this.#readView(isCurrent));
  #troubles = new Refresher((isCurrent) => this.#readTroubles(isCurrent));
  /** Draws the counts that are shown again, without reading anything. @type {(() => void) | undefined} */
  #redraw;
  #onChange;
  #hasStore = false;
  /** The fragment of the URL whose view is drawn. */
  #drawn = "";
  /** The title of that view; empty for the overview. */
  title = "";
  /** How many workflows and durable actors are in trouble. */
  troubled = 0;
  /** The same, with the jobs that have recently failed or wait in a slow queue. */
  needingAttention = 0;

  /** @param {() => void} onChange Called when the view, its title or the number of troubles may have changed. */
  constructor(onChange) {
    this.#onChange = onChange;
  }

  get isOverview() {
    return !VIEWS.has(currentAddress().view);
  }

  /** How old the oldest stored data is that the page shows. */
  get ageMs() {
    const { readAt } = this.isOverview ? this.#troubles : this.#view;
    return Math.max(0, performance.now() - Math.min(readAt, countedAt()));
  }

  start() {
    addEventListener("hashchange", () => this.#navigate());
    document.addEventListener("visibilitychange", () => document.hidden || this.#refresh());
    REPAIRS.addEventListener("repaired", () => this.#refresh(AFTER_REPAIR_MS));
    TALLIES.addEventListener("counted", () => this.#redraw?.());
    byId("find").addEventListener("submit", (event) => {
      event.preventDefault();
      const input = byId("find-key");
      if (input instanceof HTMLInputElement) location.hash = addressOf("find", { prefix: input.value.trim() });
    });
    this.#navigate();
  }

  /** The system has a store, so there is something to navigate to. */
  storeFound() {
    if (this.#hasStore) return;
    this.#hasStore = true;
    this.#troubles.now();
  }

  /** @param {number} [nextMs] */
  #refresh(nextMs) {
    this.#view.now(nextMs);
    if (this.#hasStore) this.#troubles.now(nextMs);
  }

  #navigate() {
    const tab = VIEWS.get(currentAddress().view)?.[1] ?? "";
    document.body.classList.toggle("in-view", !this.isOverview);
    for (const link of byId("tabs").querySelectorAll("a")) {
      setAttribute(link, "aria-current", link.hash === addressOf(tab) ? "page" : null);
    }
    // Until the new view is there, the buttons of the old one must not be taken for its own.
    byId("view").classList.add("stale");
    this.#redraw = undefined;
    if (this.isOverview) {
      this.title = this.#drawn = "";
      byId("view").replaceChildren();
    }
    this.#refresh();
    this.#onChange();
  }

  /** @param {() => boolean} isCurrent */
  async #readView(isCurrent) {
    const { view, query } = currentAddress();
    const [draw] = VIEWS.get(view) ?? [];
    const [node, problem] = [byId("view"), byId("view-problem")];
    if (draw === undefined) {
      show(problem, false);
      return 0;
    }
    try {
      const { title, parts, redraw, ageMs = 0 } = await draw(query, await readRoute("kinds"));
      if (!isCurrent()) return false;
      patchView(parts);
      this.#redraw = redraw && (() => patchView(redraw()));
      if (this.#drawn !== location.hash) {
        for (const form of node.querySelectorAll("form")) form.reset();
        if (title !== this.title || query.has("after")) scrollTo(0, 0);
      }
      [this.title, this.#drawn] = [title, location.hash];
      node.classList.remove("stale");
      show(problem, false);
      this.#onChange();
      return ageMs;
    } catch (error) {
      if (!isCurrent()) return false;
      this.#redraw = undefined;
      // A filter that was refused stays, so that it can be corrected.
      if (!this.#drawn.startsWith(`#/${view}`) || query.has("key") && this.#drawn !== location.hash) {
        node.replaceChildren();
      }
      node.classList.add("stale");
      setText(problem, problemOf(error, node));
      show(problem, true);
      this.#onChange();
      return false;
    }
  }

  /** @param {() => boolean} isCurrent */
  async #readTroubles(isCurrent) {
    const read = await readTroubles();
    if (!isCurrent() || read === undefined) return false;
    const [troubles, known] = read;
    const { kinds } = known;
    const showsStore = known.data || known.control;
    const hasWorkflows = kinds.some(({ type }) => type === "workflow");
    const hasActors = kinds.some(({ type }) => type === "actor");
    const tabs = {
      workflows: showsStore && hasWorkflows,
      actors: showsStore && hasActors,
      queues: kinds.some(({ hasQueue }) => hasQueue),
      schedules: showsStore && hasWorkflows,
      projections: hasActors,
    };
    for (const [tab, isShown] of Object.entries(tabs)) show(byId(`tab-${tab}`), isShown);
    show(byId("find"), showsStore);
    document.body.classList.toggle("hides-store", !showsStore);
    show(byId("navigation"), true);
    this.troubled = troubles.total;
    this.needingAttention = attentionCount(troubles);
    noteListed(troubles.groups, known.at);
    setText(byId("troubles-count"), count(this.needingAttention));
    show(byId("troubles-count"), this.needingAttention > 0);
    // Once there was trouble, the panel stays, to say that it is over.
    if (this.needingAttention > 0 || troubles.gaps.length > 0) show(byId("attention"), true);
    patchChildren(byId("attention"), drawAttention(troubles, known).filter((part) => part instanceof Node));
    if (this.isOverview) this.#showJobs(troubles, known);
    this.#onChange();
    return troubles.failuresAgeMs;
  }

  /**
   * The queues are read in the background, so that a slow one does not delay the next read of the troubles.
   * @param {TroublesDocument} troubles
   * @param {StoredKinds} known
   */
  async #showJobs(troubles, known) {
    this.#redraw = () => {
      const jobs = drawJobs(troubles, known);
      patchChildren(byId("jobs"), jobs);
      show(byId("jobs"), jobs.length > 0);
    };
    await Promise.all(known.kinds.filter(({ hasQueue }) => hasQueue).map(({ name }) => countQueue(name)));
    this.#redraw?.();
  }
}

/** @param {readonly Part[]} parts */
function patchView(parts) {
  patchChildren(byId("view"), present(parts).map((part) => typeof part === "string" ? new Text(part) : part));
}

/**
 * Undefined if the read fails. The page then shows the age of what it has.
 * @returns {Promise<[TroublesDocument, StoredKinds] | undefined>}
 */
function readTroubles() {
  return Promise.all([readRoute("troubles"), readRoute("kinds")]).catch(() => undefined);
}
