// @ts-check
/**
 * The dialog through which every change goes: what will happen and to how many, a confirmation, and the progress.
 * @module
 */

/** @import { DistinctErrors, RepairProgress } from "../../stored/documents.ts" */
/** @import { Part } from "./parts.js" */

import { queryOf } from "./address.js";
import { byId, html, setText, show } from "./dom.js";
import { drawErrorCounts } from "./error_counts.js";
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
 * @property {(typed: Record<string, string>) => Promise<Preview>} [preview] Reads what the inputs would do. The first
 *   confirmation shows that, and the second makes the repair.
 * @property {URLSearchParams} [filter] The workflows, if it is for all that match.
 * @property {boolean} [isFinal] Whether it cannot be taken back.
 * @property {(body: Record<string, unknown>) => void} [done] Called when it has been made.
 */

/**
 * @typedef {object} Preview
 * @property {Part[]} parts
 * @property {string} confirm What the button then says.
 * @property {Record<string, unknown>} body The fields of the request that do exactly what is shown.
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
  #title = html("h2", { id: "repair-title" });
  #effect = html("p");
  #fields = html("fieldset");
  #status = html("div", { role: "status", class: "repair-status" });
  #back = actionButton("Back", () => this.#isRunning ? this.#stop.abort() : this.#dialog.close());
  #confirm;
  #isRunning = false;
  /** The repair's filter, which the operator can narrow to one error. @type {URLSearchParams | undefined} */
  #filter;
  /** How many workflows match the filter. @type {number | undefined} */
  #count;
  /** Workflows that start after the count are not among those that were confirmed. @type {number | undefined} */
  #countedAt;
  /** What is shown for the present inputs. @type {Preview | undefined} */
  #preview;

  /** @param {Repair} repair */
  constructor(repair) {
    this.#repair = repair;
    const { verb, subject, effect, warning, fields = [], isFinal } = repair;
    this.#confirm = box("button", isFinal ? "danger" : "primary", repair.confirm ?? verb);
    this.#fields.append(...present([warning !== undefined && box("p", "reason warn", warning), ...fields]));
    this.#title.append(`${verb} `, html("bdi", {}, subject), "?");
    const buttons = box("div", "actions", this.#back, this.#confirm);
    this.#effect.append(repair.filter === undefined ? effect : `For each of them: ${effect}`);
    this.#form.append(this.#title, this.#effect, this.#fields, this.#status, buttons);
    this.#dialog.append(this.#form);
  }

  open() {
    this.#form.addEventListener("submit", (event) => {
      event.preventDefault();
      const { preview } = this.#repair;
      if (preview === undefined || this.#preview !== undefined) this.#run();
      else this.#showPreview(preview);
    });
    this.#form.addEventListener("input", () => this.#preview && this.#setPreview(undefined));
    addEventListener("hashchange", () => this.#isRunning || this.#dialog.close(), { signal: this.#stop.signal });
    // Escape stops a running repair, and leaves the dialog open to say how far the repair has got.
    this.#dialog.addEventListener("cancel", (event) => {
      if (!this.#isRunning) return;
      event.preventDefault();
      this.#stop.abort();
    });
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
    this.#filter = filter;
    this.#confirm.disabled = true;
    this.#status.replaceChildren("Counting…");
    try {
      const { count: matches, at, untagged = 0, ...errors } = await readRoute("count", filter);
      [this.#count, this.#countedAt] = [matches, at];
      this.#status.replaceChildren(
        ...problems,
        html("strong", {}, `${plural(matches, "workflow matches", "workflows match")}.`),
        untagged === 0 ? "" : ` Not included: ${plural(untagged, "workflow")} with no tags yet, such as queued ones.`,
        this.#drawErrors(filter, errors),
      );
      setText(this.#confirm, `${this.#repair.verb} ${plural(matches, "workflow")}`);
      this.#confirm.disabled = matches === 0;
    } catch (error) {
      this.#status.replaceChildren(errorBlock({ error: problemOf(error) }));
    }
  }

  /**
   * @param {URLSearchParams} filter
   * @param {Partial<DistinctErrors>} errors
   */
  #drawErrors(filter, errors) {
    const { filter: whole = filter } = this.#repair;
    if (!errors.distinctErrors) return "";
    return drawErrorCounts(errors, ({ errorId }) => {
      if (filter !== whole) return actionButton("All errors", () => this.#countMatches(whole));
      const narrowed = queryOf({ errorId }, filter);
      return errors.distinctErrors !== 1 && actionButton("Only these", () => this.#countMatches(narrowed));
    });
  }

  /** @param {NonNullable<Repair["preview"]>} read */
  async #showPreview(read) {
    const typed = Object.fromEntries([...new FormData(this.#form)].map(([name, value]) => [name, `${value}`]));
    this.#confirm.disabled = this.#fields.disabled = true;
    try {
      this.#setPreview(await read(typed));
    } catch (error) {
      this.#status.replaceChildren(errorBlock({ error: problemOf(error) }));
    }
    this.#confirm.disabled = this.#fields.disabled = false;
    this.#back.focus();
  }

  /** @param {Preview | undefined} preview */
  #setPreview(preview) {
    this.#preview = preview;
    this.#status.replaceChildren(...present(preview?.parts ?? []));
    setText(this.#confirm, preview?.confirm ?? this.#repair.confirm ?? this.#repair.verb);
  }

  #body() {
    const { body, request } = this.#repair;
    if (this.#preview !== undefined) return { ...body, ...this.#preview.body };
    const filter = this.#filter;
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
      if (this.#filter !== undefined) this.#status.replaceChildren("Starting…");
      for await (progress of sendRepair(body, this.#stop.signal)) this.#showProgress(progress);
      if (!progress?.isOver) throw new Error("The connection was lost before the action finished.");
      if (this.#repair.filter === undefined && !progress.held) this.#succeed(body, progress);
    } catch (error) {
      const problem = this.#stop.signal.aborted
        ? `Stopped${this.#shareOf(progress)}. Changes that were in progress may still take effect.`
        : problemOf(error);
      if (progress === undefined) this.#status.replaceChildren();
      this.#status.append(errorBlock({ error: problem }));
    }
    this.#setRunning(false);
    REPAIRS.dispatchEvent(new Event("repaired"));
    if (progress === undefined && !this.#stop.signal.aborted) {
      // It was refused, perhaps because more workflows match by now.
      if (this.#filter !== undefined) await this.#countMatches(this.#filter, ...this.#status.children);
      return;
    }
    setText(this.#title, `${this.#repair.verb}: ${outcomeOf(progress)}`);
    show(this.#effect, false);
    show(this.#fields, false);
    show(this.#confirm, false);
    setText(this.#back, "Close");
    this.#back.focus();
  }

  /** How many of several workflows were handled. @param {RepairProgress | undefined} progress */
  #shareOf(progress) {
    if (this.#count === undefined) return "";
    const { changed = 0, unchanged = 0, failed = 0, total = this.#count } = progress ?? {};
    return `, ${count(changed + unchanged + failed)} of ${count(total)}`;
  }

  /** @param {boolean} isRunning */
  #setRunning(isRunning) {
    this.#isRunning = this.#confirm.disabled = this.#fields.disabled = isRunning;
    setText(this.#back, isRunning ? "Stop" : "Back");
  }

  /** @param {RepairProgress} progress */
  #showProgress(
    { total, changed, unchanged, failed, errors, isOver, held = 0, paused = 0, holds = [], statuses = {} },
  ) {
    const remedies = holds.map(({ key, error, remedy }) =>
      box("div", "hold", errorBlock({ error: `${key}: ${error}` }), box("p", "", remedy))
    );
    // "Held" alone would suggest that the cancel has had no effect.
    if (held > 0 && this.#repair.body["action"] === "cancel") remedies.unshift(box("p", "", UNDONE_AFTER_REPAIR));
    if (this.#repair.filter === undefined) return this.#status.replaceChildren(...remedies);
    const now = Object.entries(statuses).map(([status, n]) => `${count(n)} ${status}`);
    const handled = changed + unchanged + failed;
    const counts = [
      (changed > held || held === 0) && `${count(changed - held)} changed`,
      held > 0 && `${count(held)} held`,
      unchanged > 0 && `${count(unchanged)} unchanged, because the action does not apply to them`,
      failed > 0 && `${count(failed)} failed`,
    ];
    this.#status.replaceChildren(
      html("progress", { max: `${total}`, value: `${handled}`, "aria-label": "Progress" }),
      html("p", {}, `${isOver ? "Finished" : `${count(handled)} of ${count(total)}`}: ${present(counts).join(", ")}.`),
      now.length === 0 || held === changed ? "" : html("p", {}, `Status now: ${now.join(", ")}.`),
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
    const [status] = Object.keys(result.statuses ?? {});
    if (status !== undefined) toast.append(`. Status now: ${status}`);
    if (result.hint !== undefined) toast.append(`. ${result.hint}`);
    if (result.paused) toast.append(`. The workflow is paused. ${UNTIL_RESUMED}`);
    byId("toasts").append(toast);
    setTimeout(() => toast.remove(), TOAST_MS);
    done?.(body);
  }
}

/** How a repair has ended, for the title of its dialog. @param {RepairProgress | undefined} progress */
function outcomeOf(progress) {
  if (!progress?.isOver) return "stopped";
  return progress.held ? `${plural(progress.held, "workflow is", "workflows are")} held` : "finished";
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
