// @ts-check
/**
 * Durable actors: what their store does, their kinds, workflows, projections, and what went wrong with them.
 * @module
 */

/** @import { DurableState, DurableTroubleState, KindState, ObserverState } from "../../state.ts" */
/** @import { ProjectionState, WorkflowState } from "../../state.ts" */

import { addressOfId } from "./address.js";
import { byId, html, Icon, setAttribute, setText, show } from "./dom.js";
import { count, cutNote, dateAndTime, duration, plural, rate, timeOrDay } from "./format.js";
import { hintOf } from "./glossary.js";
import { drawLines, Table } from "./tables.js";

const WORKFLOW_ICONS = {
  running: "busy",
  waiting: "idle",
  undoing: "restarting",
  failing: "restarting",
  held: "warning",
};

/** The signs of overload, by their titles. Each is shown while it is above 0. */
const PRESSURES = /** @type {const} */ ({
  "Waiting calls": "waitingCalls",
  "Refused calls": "refusedCalls",
  "Backlog": "backlog",
  "Parked": "parked",
  "Stuck shards": "stuckShards",
});

/** The panels of durable actors. Each is shown only if it has content. */
export class Durable {
  #figures = html("dl", { class: "details-figures durable-figures" });
  /** @type {Map<string, HTMLElement>} */
  #values = new Map();
  /** The time of the state that is shown. */
  #now = 0;
  /** @type {Table<KindState>} */
  #kinds = new Table({
    name: "kinds",
    caption: "Kinds of durable actors",
    empty: "No kinds. Kinds appear here when this process hosts them.",
    keyOf: ({ name }) => name,
    columns: [
      { title: "Kind", name: "kind", isHead: true, text: ({ name }) => name },
      { title: "Class", name: "class", text: ({ className }) => className },
      { title: "In memory", name: "loaded number", text: ({ loaded }) => count(loaded) },
    ],
  });
  /** @type {Table<ProjectionState>} */
  #projections = new Table({
    name: "projections",
    caption: "Projections of the events of durable actors",
    empty: "No projections.",
    keyOf: ({ name }) => name,
    columns: [
      { title: "Projection", name: "projection", isHead: true, text: ({ name }) => name },
      { title: "Lag", name: "behind", text: ({ behindMs }) => behindMs === 0 ? "–" : duration(behindMs) },
      {
        title: "Failing event",
        name: "failing",
        text: failingText,
        draw: (cell, projection) => drawLines(cell, failingText(projection)),
      },
    ],
  });
  /** @type {Table<DurableTroubleState>} */
  #troubles = new Table({
    name: "store-troubles",
    caption: "Latest errors of durable actors and their store, newest first",
    empty: "No errors.",
    keyOf: ({ at, kind, about, error }) => JSON.stringify([at, kind, about, error]),
    columns: [
      {
        title: "When",
        name: "when",
        text: ({ at }) => timeOrDay(at, this.#now),
        hint: ({ at }) => dateAndTime(at),
      },
      {
        title: "What",
        name: "what",
        text: whatText,
        draw: (cell, trouble) => drawLines(cell, whatText(trouble)),
      },
      { title: "Error", name: "error", text: ({ error }) => error, draw: (cell, { error }) => drawLines(cell, error) },
    ],
  });
  #workflows;

  constructor() {
    /** @type {ConstructorParameters<typeof Table<WorkflowState>>[0]} */
    const workflows = {
      name: "workflows",
      caption: "Workflows in progress, held ones first",
      empty: "No workflows are in progress.",
      keyOf: ({ id }) => id,
      columns: [
        {
          title: "Workflow",
          name: "who",
          text: ({ id }) => id,
          draw: drawWorkflowLink,
        },
        { title: "Status", name: "status", text: statusOf, draw: drawWorkflowStatus },
        { title: "Step", name: "step", text: stepText, draw: drawStep },
      ],
    };
    this.#workflows = new Table(workflows);
    for (
      const name of ["Commits", "Stored turns", "Waiting turns", "Recoveries", "Deliveries", ...Object.keys(PRESSURES)]
    ) {
      const value = html("dd", {}, "");
      this.#values.set(name, value);
      this.#figures.append(html("div", { title: hintOf(name) }, html("dt", {}, name), value));
    }
    byId("durable-body").append(this.#figures, this.#kinds.node);
    byId("workflows-body").append(this.#workflows.node);
    byId("projections-body").append(this.#projections.node);
    byId("troubles-body").append(this.#troubles.node);
  }

  /** @param {ObserverState} state */
  update({ at, durable }) {
    this.#now = at;
    const hasWorkflows = durable?.kinds.some(({ held }) => held !== null) ?? false;
    show(byId("durable"), durable !== undefined);
    show(byId("workflows"), hasWorkflows);
    show(byId("projections"), durable !== undefined && durable.projections.length > 0);
    show(byId("store-troubles"), durable !== undefined && durable.troubles.length > 0);
    if (durable !== undefined) this.#show(durable);
  }

  /** @param {DurableState} durable */
  #show(durable) {
    const { kinds, workflows, workflowsOmitted, projections, projectionsOmitted, troubles, troublesTotal } = durable;
    const texts = {
      "Commits": `${rate(durable.commitsPerSecond)} / s`,
      "Stored turns": `${rate(durable.turnsPerSecond)} / s`,
      "Waiting turns": count(durable.waiting),
      "Recoveries": count(durable.recoveries),
      "Deliveries": count(durable.deliveries),
    };
    for (const [name, text] of Object.entries(texts)) setText(this.#values.get(name) ?? this.#figures, text);
    for (const [title, name] of Object.entries(PRESSURES)) {
      const value = /** @type {HTMLElement} */ (this.#values.get(title));
      const figure = durable[name] ?? 0;
      setText(value, count(figure));
      show(value.parentElement ?? value, figure > 0);
    }
    const loaded = kinds.reduce((sum, kind) => sum + kind.loaded, 0);
    setText(byId("durable-note"), `${count(loaded)} in memory`);
    setAttribute(byId("durable-note"), "title", durable.stores.join("\n"));
    this.#kinds.update(kinds);
    const held = kinds.reduce((sum, kind) => sum + (kind.held ?? 0), 0);
    const total = workflows.length + workflowsOmitted;
    const all = `${count(total)} in progress${held === 0 ? "" : `, ${count(held)} held`}`;
    setText(byId("workflows-note"), all + cutNote(workflows.length, total));
    show(this.#workflows.node, workflows.length > 0 || total === 0);
    this.#workflows.update(workflows);
    const projectionCount = projections.length + projectionsOmitted;
    setText(byId("projections-note"), count(projectionCount) + cutNote(projections.length, projectionCount));
    this.#projections.update(projections);
    setText(byId("troubles-note"), `${count(troublesTotal)} since the start${cutNote(troubles.length, troublesTotal)}`);
    this.#troubles.update(troubles);
  }
}

/**
 * @param {HTMLElement} cell
 * @param {WorkflowState} workflow
 */
function drawWorkflowLink(cell, { id }) {
  const link = cell.firstElementChild ?? cell.appendChild(html("a", { class: "key" }));
  setText(link, id);
  setAttribute(link, "href", addressOfId("workflow", id));
}

/** @param {ProjectionState} projection */
function failingText({ failing }) {
  return failing === null ? "" : `event ${failing.id}, ${plural(failing.tries, "attempt")}: ${failing.error}`;
}

/** @param {DurableTroubleState} trouble */
function whatText({ kind, about }) {
  const words = {
    "not-stored": "not stored",
    "unreadable": "unreadable",
    "projection-failed": "projection failed",
    "projection-incomplete": "projection incomplete",
    "follow-failed": "followers stalled",
    "delivery-failed": "delivery failed",
    "scan-failed": "scan failed",
    "step-failed": "step failed",
    "schedule-skipped": "runs skipped",
    "schedule-failed": "run failed",
    "key-reused": "key reused",
    "gateway-failed": "gateway failed",
    "held": "held",
    "warning": "warning",
    "shard-lost": "shard lost",
    "store-silent": "store not responding",
    "changes-lost": "changes lost",
    "strangers": "two clusters",
    "closed": "store lost",
  };
  return about === "" ? words[kind] : `${words[kind]}: ${about}`;
}

/** The word that the lists of stored workflows use too. @param {WorkflowState} workflow */
function statusOf({ status, tries }) {
  return status === "running" && tries > 0 ? "failing" : status;
}

/** @param {WorkflowState} workflow */
function stepText({ status, step, done, error, tries }) {
  // The code may hold a workflow after the step that has begun last.
  const parts = [step && status === "held" ? `at or after ${step}` : step ?? "", tries > 0 ? plural(tries, "attempt") : "", `${count(done)} done`];
  return [parts.filter(Boolean).join(", "), error ?? ""].filter(Boolean).join("\n");
}

/**
 * The step, and below it what was wrong.
 * @param {HTMLElement} cell
 * @param {WorkflowState} workflow
 */
function drawStep(cell, workflow) {
  if (cell.childElementCount !== 2) {
    cell.replaceChildren(
      html("div", { class: "step" }, ""),
      html("div", { class: "lines step-error", dir: "auto" }, ""),
    );
  }
  const [step, error] = cell.children;
  if (step !== undefined) setText(step, stepText({ ...workflow, error: null }));
  if (error !== undefined) setText(error, workflow.error ?? "");
}

/**
 * @param {HTMLElement} cell
 * @param {WorkflowState} workflow
 */
function drawWorkflowStatus(cell, workflow) {
  const status = statusOf(workflow);
  if (cell.dataset["status"] !== status) {
    cell.replaceChildren(new Icon(WORKFLOW_ICONS[status]).node, html("span", {}, status));
  }
  setAttribute(cell, "data-status", status);
}
