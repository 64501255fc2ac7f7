// @ts-check
/**
 * Everything that is known of the selected actor, below the tree. Where the page scrolls, they stay in the window.
 * @module
 */

/** @import { ActorState, ObserverState } from "../../state.ts" */

import { addressOfId } from "./address.js";
import { byId, html, Icon, setText, show } from "./dom.js";
import { ago, count, duration, plural, rate, timeOfDay } from "./format.js";
import { History, Sparkline } from "./sparkline.js";
import { mailboxText, troublesOf } from "./trouble.js";

/** The details. */
export class Details {
  #panel = byId("details");
  #id = html("h3", { class: "details-id" }, "");
  #close = html(
    "button",
    { type: "button", class: "quiet", "aria-label": "Close the details" },
    new Icon("close").node,
  );
  #className = html("span", { class: "class-name" }, "");
  #stored = html("a", { class: "to-store" }, "Stored state");
  #troubles = html("p", { class: "details-troubles" }, "");
  #figures = html("dl", { class: "details-figures" });
  /** @type {Map<string, HTMLElement>} */
  #values = new Map();
  #failure = html("div", { class: "details-failure" });
  #failureTitle = html("h4", {}, "");
  #failureText = html("pre", { tabindex: "0", dir: "auto", "aria-label": "The error" }, "");
  #rates = new History();
  #queues = new History();
  #rateSpark = new Sparkline();
  #queueSpark = new Sparkline();
  /** @type {string | undefined} */
  #selected;
  /** The actor that the figures are of. @type {string | undefined} */
  #drawn;

  /** @param {() => void} onClose */
  constructor(onClose) {
    this.#close.addEventListener("click", onClose);
    this.#failure.append(this.#failureTitle, this.#failureText);
    const head = html("header", { class: "details-head" }, this.#id, this.#className, this.#stored, this.#close);
    // The error is what people look for, so it must be visible without scrolling.
    this.#panel.append(head, this.#troubles, this.#failure, this.#figures);
    for (const name of ["State", "Concurrent work", "Mailbox", "Waiting", "Per second", "Handled", "Restarts", "Children"]) {
      const value = html("dd", {}, "");
      this.#values.set(name, value);
      this.#figures.append(html("div", {}, html("dt", {}, name), value));
    }
    this.#values.get("Per second")?.after(this.#rateSpark.node);
    this.#values.get("Mailbox")?.after(this.#queueSpark.node);
  }

  /** @param {string | undefined} id */
  select(id) {
    this.#selected = id;
    [this.#rates, this.#queues] = [new History(), new History()];
  }

  /**
   * Scrolls as little as it takes to see both the details and the row of their actor.
   * @param {Element | null} row
   */
  bringIntoSight(row) {
    (row ?? this.#panel).scrollIntoView({ block: "nearest" });
    if (row === null) return;
    const covered = row.getBoundingClientRect().bottom - (innerHeight - this.#panel.offsetHeight);
    if (covered > 0) scrollBy(0, Math.ceil(covered));
  }

  /**
   * Remembers a state for the small pictures; also one that is not shown, because the page is paused.
   * @param {ObserverState} state
   */
  sample(state) {
    const actor = this.#selected === undefined ? undefined : findActor(state.actors, this.#selected);
    if (actor === undefined) return;
    this.#rates.add(actor.handledPerSecond);
    this.#queues.add(actor.used);
    this.#rateSpark.update(this.#rates);
    this.#queueSpark.update(this.#queues, actor.capacity ?? 1);
  }

  /** @param {ObserverState} state */
  update(state) {
    show(this.#panel, this.#selected !== undefined);
    if (this.#selected === undefined) return;
    setText(this.#id, this.#selected);
    const kind = state.durable?.kinds.find(({ name }) => this.#selected?.startsWith(`/${name}/`));
    show(this.#stored, kind !== undefined);
    setText(this.#stored, kind?.held === null ? "Stored state" : "Timeline");
    this.#stored.href = addressOfId(kind?.held === null ? "actor" : "workflow", this.#selected);
    const actor = findActor(state.actors, this.#selected);
    this.#panel.classList.toggle("gone", actor === undefined);
    if (actor === undefined) this.#showGone(this.#selected, state);
    else this.#show(actor, state);
  }

  /**
   * Shows what is left of an actor: what was seen of it, and its failure.
   * @param {string} id
   * @param {ObserverState} state
   */
  #showGone(id, { at, failures }) {
    setText(this.#troubles, "This actor has ended, or is no longer among the actors shown.");
    const isSeen = this.#drawn === id;
    show(this.#figures, isSeen);
    if (!isSeen) setText(this.#className, "");
    const failure = failures.find((failure) => failure.id === id);
    if (failure !== undefined || !isSeen) this.#showFailure(failure ?? null, at);
  }

  /**
   * @param {ActorState} actor
   * @param {ObserverState} state
   */
  #show(actor, state) {
    const { capacity, busyMs, concurrent, children, omitted, lastFailure } = actor;
    this.#drawn = actor.id;
    show(this.#figures, true);
    setText(this.#className, actor.className);
    setText(this.#troubles, troublesOf(actor, state).join(" "));
    const texts = {
      "State": busyMs === null ? actor.status : `${actor.status}, ${duration(busyMs)}`,
      "Concurrent work": concurrent === undefined ? "" : concurrentText(concurrent),
      "Mailbox": capacity === null ? `${count(actor.queued)}, no limit` : mailboxText(actor),
      "Waiting": plural(actor.waiting, "sender"),
      "Per second": rate(actor.handledPerSecond),
      "Handled": count(actor.handled),
      "Restarts": count(actor.restarts),
      "Children": count(children.length + omitted),
    };
    for (const [name, text] of Object.entries(texts)) setText(this.#values.get(name) ?? this.#figures, text);
    show(this.#values.get("Concurrent work")?.parentElement ?? this.#figures, concurrent !== undefined);
    this.#showFailure(lastFailure, state.at);
  }

  /**
   * @param {ActorState["lastFailure"]} failure
   * @param {number} now
   */
  #showFailure(failure, now) {
    show(this.#failure, failure !== null);
    if (failure === null) return;
    setText(this.#failureTitle, `Last failure, ${timeOfDay(failure.at)}, ${ago(now - failure.at)}`);
    setText(this.#failureText, failure.error);
  }
}

/** @param {NonNullable<ActorState["concurrent"]>} concurrent */
function concurrentText({ running, limit }) {
  return limit === null ? `${count(running)}, no limit` : `${count(running)} / ${count(limit)}`;
}

/**
 * @param {readonly ActorState[]} actors
 * @param {string} id
 * @returns {ActorState | undefined}
 */
function findActor(actors, id) {
  for (const actor of actors) {
    const found = actor.id === id ? actor : findActor(actor.children, id);
    if (found !== undefined) return found;
  }
  return undefined;
}
