// @ts-check
/**
 * What is held or failing, by cause. It leads the overview, and is counted in every view.
 * @module
 */

/** @import { StoredKinds, TroubleGroup, TroublesDocument } from "../../stored/documents.ts" */

import { addressOf, queryOf } from "./address.js";
import { html } from "./dom.js";
import { count } from "./format.js";
import { badge, box, errorLines, keyed, linkTo, present, readOnlyNote } from "./parts.js";
import { deliveryButtons, workflowButton } from "./repairs.js";

/** The filter for the workflows that are failing and not held. */
export const FAILING_FILTER = "status=running&status=undoing&isFailing=true";

/** The word for each source of trouble. */
const STATUSES = {
  held: "held",
  state: "held",
  unhosted: "stuck",
  inbox: "stuck",
  projection: "stuck",
  failing: "failing",
  timer: "failing",
  tell: "failing",
};

/**
 * The content of the panel.
 * @param {TroublesDocument} troubles
 * @param {StoredKinds} known
 */
export function drawAttention({ total, groups, gaps }, known) {
  if (total === 0 && gaps.length === 0) {
    return [
      box(
        "header",
        "panel-head all-clear",
        html("h2", { id: "attention-title" }, "All clear"),
        box("p", "note", "nothing is held or failing now"),
      ),
    ];
  }
  const shares = [...Map.groupBy(groups, ({ source }) => STATUSES[source])].map(([status, alike]) =>
    `${count(alike.reduce((sum, group) => sum + group.count, 0))} ${status}`
  );
  // Where some are not listed, or are listed for several causes, the shares would not add up.
  const addsUp = groups.reduce((sum, group) => sum + group.count, 0) === total;
  const note = box(
    "p",
    "note",
    `${count(total)} in trouble${gaps.length === 0 && addsUp && shares.length > 1 ? `: ${shares.join(", ")}` : ""}`,
  );
  const head = box("header", "panel-head", html("h2", { id: "attention-title" }, "Needs attention"), total > 0 && note);
  const rows = groups.map((group) =>
    keyed(
      `${group.source} ${group.kind} ${group.name} ${group.cause}`,
      group.source === "unhosted" || group.source === "inbox" ? drawUnhosted(group) : drawGroup(group, known),
    )
  );
  const notes = [...gaps.map((gap) => box("p", "soft", `${gap}.`)), total > 0 && readOnlyNote(known)];
  return present([head, box("ul", "", ...rows), present(notes).length > 0 && box("footer", "", ...notes)]);
}

/** These cannot be opened or repaired. @param {TroubleGroup} group */
function drawUnhosted({ source, kind, error, some, count: total }) {
  const [who, how] = source === "inbox"
    ? [kind, "has undelivered rows in the inbox"]
    : [`${count(total)} × ${kind}`, "not finished"];
  const what = box("p", "", box("strong", "", who), " ", box("span", "soft", how));
  const label = source === "inbox" && "key of the oldest row:";
  const keys = box("p", "some soft", label, ...some.map(({ key }) => html("bdi", {}, key)), total > some.length && "…");
  return box("li", "", badge(STATUSES.unhosted), box("div", "who", what, keys), errorLines(error));
}

/**
 * @param {TroubleGroup} group
 * @param {StoredKinds} known
 */
function drawGroup(group, { control, data }) {
  const { source, kind, name = "", error, cause, some, parent } = group;
  const { key = "", id } = some[0] ?? {};
  const isWorkflow = source === "held" || source === "failing";
  const view = isWorkflow ? "workflow" : "actor";
  const filter = queryOf({ kind, cause }, new URLSearchParams(source === "held" ? "status=held" : FAILING_FILTER));
  const isMany = group.count > 1;
  const href = isMany && isWorkflow && (control || data)
    ? addressOf("workflows", {}, filter)
    : addressOf(view, { kind, key });
  const who = isMany ? `${count(group.count)} × ${kind}` : `${kind}/${key}`;
  const what = {
    held: name === "" ? "held" : `held at or after the step "${name}"`,
    failing: `step "${name}" is failing`,
    state: "its data cannot be read",
    timer: `timer "${name}" is failing`,
    tell: `message "${name}" is failing`,
    projection: `its event blocks the projection "${name}"`,
  }[/** @type {Exclude<typeof source, "unhosted" | "inbox">} */ (source)];
  const others = isMany &&
    box("p", "some", ...some.map(({ key }) => linkTo(view, { kind, key }, key)), group.count > some.length && "…");
  const origin = !isMany && parent && box("p", "some soft", "child of", linkTo("workflow", parent));
  const target = isMany
    ? { kind, filter, subject: `all workflows of ${kind} that are ${source} for this cause` }
    : { kind, key };
  // A single workflow has its repairs in its own view.
  const canRetryAll = cause !== undefined && isWorkflow && isMany;
  const isOneDelivery = cause !== undefined && !isWorkflow && !isMany && id !== undefined;
  const buttons = [
    ...canRetryAll ? [workflowButton("retry", target)] : [],
    ...isOneDelivery ? deliveryButtons({ kind, key, id, source, name, error }, { data }) : [],
  ];
  return box(
    "li",
    "",
    badge(STATUSES[source]),
    box(
      "div",
      "who",
      box(
        "p",
        "",
        html("a", { href, dir: "auto" }, who),
        " ",
        box("span", "soft", cause === undefined ? "with other errors, for example" : what),
      ),
      others,
      origin,
    ),
    errorLines(error),
    box(
      "div",
      "actions",
      ...control ? buttons : [],
      html("a", { href, class: "open", "aria-label": `Open ${who}` }, "Open"),
    ),
  );
}
