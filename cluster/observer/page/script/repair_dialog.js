// @ts-check
/**
 * The dialog through which every change goes: what will happen and to how many, a confirmation, and the progress.
 * @module
 */

/** @import { RepairProgress } from "../../stored/documents.ts" */
/** @import { Part } from "./parts.js" */

import { byId, html, setText, show } from "./dom.js";
import { count, plural } from "./format.js";
import { actionButton, box, errorBlock, present } from "./parts.js";
import { problemOf, readRoute, sendRepair } from "./requests.js";

/**
 * @typedef {object} Repair
 * @property {string} verb What the button says.
 * @property {string} [confirm] What it says for one, where the verb alone could mean "go back".
 * @property {string} subject What is changed, as in "order/17".
 * @property {string} effect What will happen.
 * @property {string} [warning] Its main danger, which gets a line of its own.
 * @property {Record<string, unknown>} body The request, apart from the fields.
 * @property {Part[]} [fields] Inputs that are named like the fields of the request.
 * @property {(typed: Record<string, string>) => Record<string, unknown>} [request] Turns the inputs that are not empty
 *   into fields of the request, if their names differ.
 * @property {(body: Record<string, unknown>, result: RepairProgress) => string} [news] The confirmation afterwards.
 * @property {URLSearchParams} [filter] The workflows, if it is for all that match.
 * @property {boolean} [isFinal] Whether it cannot be taken back.
 * @property {(body: Record<string, unknown>) => void} [done] Called when it has been made.
 */

/** How long the news of a repair stays. */
const TOAST_MS = 6_000;

const UNTIL_RESUMED = "No step or undo runs until you choose Resume.";

const UNDONE_AFTER_REPAIR = "You need not cancel again: a held workflow is undone as soon as it is repaired.";

/** Emits `"repaired"` when something may have changed. */
export const REPAIRS = new EventTarget();

/** Asks for a confirmation, and makes the repair. @param {Repair} repair */
export function confirmRepair(repair) {
  new RepairDialog(repair).open();
}

class RepairDialog {
  #repair;
  #stop = new AbortController();
  #dialog = html("dialog", { class: "repair", "aria-labelledby": "repair-title" });
  #form = html("form");
  #effect = html("p");
  #fields = html("fieldset");
  #status = html("div", { role: "status", class: "repair-status" });
  #back = actionButton("Back", () => this.#isRunning ? this.#stop.abort() : this.#dialog.close());
  #confirm;
  #isRunning = false;
  /** How many workflows match the filter. @type {number | undefined} */
  #count;
  /** Workflows that start after the count are not among those that were confirmed. @type {number | undefined} */
  #countedAt;

  /** @param {Repair} repair */
  constructor(repair) {
    this.#repair = repair;
    const { verb, subject, effect, warning, fields = [], isFinal } = repair;
    this.#confirm = box("button", isFinal ? "danger" : "primary", repair.confirm ?? verb);
    this.#fields.append(...present([warning !== undefined && box("p", "reason warn", warning), ...fields]));
    const title = html("h2", { id: "repair-title" }, `${verb} `, html("bdi", {}, subject), "?");
    const buttons = box("div", "actions", this.#back, this.#confirm);
    this.#effect.append(repair.filter === undefined ? effect : `For each of them: ${effect}`);
    this.#form.append(title, this.#effect, this.#fields, this.#status, buttons);
    this.#dialog.append(this.#form);
  }

  open() {
    this.#form.addEventListener("submit", (event) => {
      event.preventDefault();
      this.#run();
    });
    addEventListener("hashchange", () => this.#isRunning || this.#dialog.close(), { signal: this.#stop.signal });
    this.#dialog.addEventListener("close", () => {
      this.#stop.abort();
      this.#dialog.remove();
    });
    document.body.append(this.#dialog);
    this.#dialog.showModal();
    if (this.#repair.filter !== undefined) this.#countMatches(this.#repair.filter);
  }

  /**
   * @param {URLSearchParams} filter
   * @param {Node[]} problems Why it is counted again.
   */
  async #countMatches(filter, ...problems) {
    this.#confirm.disabled = true;
    this.#status.replaceChildren("Counting…");
    try {
      const { count: matches, at, untagged = 0 } = await readRoute("count", filter);
      [this.#count, this.#countedAt] = [matches, at];
      this.#status.replaceChildren(
        ...problems,
        html("strong", {}, `${plural(matches, "workflow matches", "workflows match")}.`),
        untagged === 0 ? "" : ` Not included: ${plural(untagged, "workflow")} with no tags yet, such as queued ones.`,
      );
      setText(this.#confirm, `${this.#repair.verb} ${plural(matches, "workflow")}`);
      this.#confirm.disabled = matches === 0;
    } catch (error) {
      this.#status.replaceChildren(errorBlock({ error: problemOf(error) }));
    }
  }

  #body() {
    const { body, filter, request } = this.#repair;
    const typed = [...new FormData(this.#form)].filter(([, value]) => value !== "");
    if (request !== undefined) return { ...body, ...request(Object.fromEntries(typed.map(([k, v]) => [k, `${v}`]))) };
    const fields = typed.map((
      [name, value],
    ) => [name, name === "result" ? parseJson(`${value}`, "The result") : value]);
    const names = [...filter?.keys() ?? []].filter((name) => name !== "kind");
    const given = Object.fromEntries(names.map((name) => [name, filter?.getAll(name)]));
    const many = filter && { filter: { until: this.#countedAt, ...given }, count: this.#count };
    const isVoid = new FormData(this.#form).get("result") === "" || undefined;
    return { ...body, ...Object.fromEntries(fields), isVoid, ...many };
  }

  async #run() {
    /** @type {RepairProgress | undefined} */
    let progress;
    try {
      const body = this.#body();
      this.#setRunning(true);
      for await (progress of sendRepair(body, this.#stop.signal)) this.#showProgress(progress);
      if (!progress?.isOver) throw new Error("The connection was lost before the action finished.");
      if (this.#repair.filter === undefined && !progress.held) this.#succeed(body, progress);
    } catch (error) {
      const problem = this.#stop.signal.aborted
        ? "Stopped. Changes that were in progress may still take effect."
        : problemOf(error);
      if (progress === undefined) this.#status.replaceChildren();
      this.#status.append(errorBlock({ error: problem }));
    }
    this.#setRunning(false);
    REPAIRS.dispatchEvent(new Event("repaired"));
    if (progress === undefined && !this.#stop.signal.aborted) {
      // It was refused, perhaps because more workflows match by now.
      if (this.#repair.filter !== undefined) await this.#countMatches(this.#repair.filter, ...this.#status.children);
      return;
    }
    setText(byId("repair-title"), `${this.#repair.verb}: ${outcomeOf(progress)}`);
    show(this.#effect, false);
    show(this.#fields, false);
    show(this.#confirm, false);
    setText(this.#back, "Close");
    this.#back.focus();
  }

  /** @param {boolean} isRunning */
  #setRunning(isRunning) {
    this.#isRunning = this.#confirm.disabled = this.#fields.disabled = isRunning;
    setText(this.#back, isRunning ? "Stop" : "Back");
  }

  /** @param {RepairProgress} progress */
  #showProgress({ total, changed, unchanged, failed, errors, isOver, held = 0, paused = 0, holds = [] }) {
    const remedies = holds.map(({ key, error, remedy }) =>
      box("div", "hold", errorBlock({ error: `${key}: ${error}` }), box("p", "", remedy))
    );
    // "Still held" alone would suggest that the cancel has had no effect.
    if (held > 0 && this.#repair.body["action"] === "cancel") remedies.unshift(box("p", "", UNDONE_AFTER_REPAIR));
    if (this.#repair.filter === undefined) return this.#status.replaceChildren(...remedies);
    const handled = changed + unchanged + failed;
    const counts = [
      (changed > held || held === 0) && `${count(changed - held)} changed`,
      held > 0 && `${count(held)} still held`,
      unchanged > 0 && `${count(unchanged)} unchanged, because the action does not apply to them`,
      failed > 0 && `${count(failed)} failed`,
    ];
    this.#status.replaceChildren(
      html("progress", { max: `${total}`, value: `${handled}`, "aria-label": "Progress" }),
      html("p", {}, `${isOver ? "Finished" : `${count(handled)} of ${count(total)}`}: ${present(counts).join(", ")}.`),
      paused === 0 ? "" : html("p", {}, `${plural(paused, "workflow is", "workflows are")} paused. ${UNTIL_RESUMED}`),
      ...remedies,
      ...errors.map(({ key, error }) => errorBlock({ error: `${key}: ${error}` })),
    );
  }

  /**
   * @param {Record<string, unknown>} body
   * @param {RepairProgress} result
   */
  #succeed(body, result) {
    const { verb, subject, news, done } = this.#repair;
    this.#dialog.close();
    const toast = box("p", "toast", news?.(body, result) ?? `Done: ${verb.toLowerCase()} ${subject}`);
    if (result.paused) toast.append(`. The workflow is paused. ${UNTIL_RESUMED}`);
    byId("toasts").append(toast);
    setTimeout(() => toast.remove(), TOAST_MS);
    done?.(body);
  }
}

/** How a repair has ended, for the title of its dialog. @param {RepairProgress | undefined} progress */
function outcomeOf(progress) {
  if (!progress?.isOver) return "stopped";
  return progress.held ? `${plural(progress.held, "workflow is", "workflows are")} still held` : "finished";
}

/**
 * @param {string} text
 * @param {string} what Names the text in an error.
 * @returns {unknown}
 */
export function parseJson(text, what) {
  try {
    return JSON.parse(text, (_, value) => {
      // It would be sent as null.
      if (Math.abs(typeof value === "number" ? value : 0) === Infinity) throw new Error("a number is too large");
      return value;
    });
  } catch (error) {
    const advice = /^\s*[[{"\d-]/.test(text) ? "" : ` Put text in quotes, as in ${JSON.stringify(text.slice(0, 40))}.`;
    throw new Error(`${what} must be JSON (${problemOf(error)}).${advice}`);
  }
}
