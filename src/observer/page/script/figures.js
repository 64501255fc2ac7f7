// @ts-check
/**
 * The key figures at the top of the page, each with a small picture of its last two minutes.
 * @module
 */

/** @import { HistorySample, ObserverState } from "../../state.ts" */

import { byId, html, setAttribute, setText, show } from "./dom.js";
import { ago, count, duration, plural, rate } from "./format.js";
import { hintOf } from "./glossary.js";
import { badText, healthOf, statusText } from "./members.js";
import { History, HISTORY_MAX, Sparkline } from "./sparkline.js";
import { isRecent } from "./trouble.js";

/** Users notice an event loop lag above this. */
const LAG_HIGH_MS = 100;
/** A gateway with this share of its connections in use will soon refuse clients. */
const CONNECTIONS_HIGH = 0.8;

/** One figure. */
class Figure {
  #value = html("span", { class: "figure-value" }, "");
  #unit = html("span", { class: "figure-unit" }, "");
  #note = html("span", { class: "figure-note" }, "");
  #spark = new Sparkline();
  #history = new History();
  #floor;
  /** @readonly */
  node;

  /**
   * @param {string} title
   * @param {number} floor
   */
  constructor(title, floor) {
    this.#floor = floor;
    const head = html("h2", { class: "figure-title" }, title);
    const value = html("p", {}, this.#value, this.#unit);
    this.node = html(
      "div",
      { class: "figure", title: hintOf(title) },
      head,
      value,
      html("p", {}, this.#note),
      this.#spark.node,
    );
  }

  get peak() {
    return this.#history.peak;
  }

  /** @param {readonly number[]} values The oldest first. */
  plot(values) {
    this.#history = new History();
    for (const value of values) this.#history.add(value);
    this.#spark.update(this.#history, this.#floor);
  }

  /** @param {{ value: string, unit?: string, note: string, level?: "calm" | "warning" | "alarming" }} texts */
  show({ value, unit = "", note, level = "calm" }) {
    setText(this.#value, value);
    setText(this.#unit, unit);
    setText(this.#note, note);
    setAttribute(this.node, "data-level", level);
  }
}

/** The figures. */
export class Figures {
  #nodes = new Figure("Nodes", 1);
  #actors = new Figure("Actors", 1);
  #handled = new Figure("Throughput", 1);
  #sockets = new Figure("Sockets", 1);
  #queued = new Figure("Queued messages", 10);
  #lag = new Figure("Event-loop lag", 20);
  #failures = new Figure("Actor failures", 1);
  #letters = new Figure("Dead letters", 1);
  /** The oldest first. @type {readonly HistorySample[]} */
  #samples = [];

  constructor() {
    this.#nodes.node.classList.add("nodes-figure");
    this.#sockets.node.classList.add("sockets-figure");
    show(this.#sockets.node, false);
    const ofActors = [this.#actors, this.#handled, this.#queued, this.#lag, this.#failures, this.#letters];
    const all = [this.#nodes, this.#sockets, ...ofActors];
    byId("figures").append(...all.map(({ node }) => node));
  }

  /**
   * Remembers a state for the small pictures; also one that is not shown, because the page is paused.
   * @param {ObserverState} state
   */
  sample({ at, elapsedMs, system, cluster, gateway }) {
    // The first snapshot of a server has no rates yet.
    if (elapsedMs === 0) return;
    this.#plot([...this.#samples, {
      ...system,
      at,
      nodesUp: cluster && healthOf(cluster).up,
      sockets: gateway?.sockets,
    }]);
  }

  /**
   * Replaces the page's own samples with the server's history, unless the server keeps none.
   * @param {readonly HistorySample[]} samples
   */
  restore(samples) {
    if (samples.length > 0) this.#plot(samples);
  }

  /** @param {readonly HistorySample[]} all */
  #plot(all) {
    const samples = this.#samples = all.slice(-HISTORY_MAX);
    /** A restarted system counts from zero. @param {"failures" | "deadLetters"} total */
    const rises = (total) => samples.map((now, i) => Math.max(0, now[total] - (samples[i - 1] ?? now)[total]));
    this.#nodes.plot(samples.map(({ nodesUp }) => nodesUp ?? 0));
    this.#sockets.plot(samples.map(({ sockets = 0 }) => sockets));
    this.#actors.plot(samples.map(({ actors }) => actors));
    this.#handled.plot(samples.map(({ handledPerSecond }) => handledPerSecond));
    this.#queued.plot(samples.map(({ queued }) => queued));
    this.#lag.plot(samples.map(({ lagMs }) => lagMs));
    this.#failures.plot(rises("failures"));
    this.#letters.plot(rises("deadLetters"));
  }

  /**
   * @param {ObserverState} state
   * @param {number} troubled
   */
  show(state, troubled) {
    const { actors, queued, lagMs, failures, deadLetters } = state.system;
    const { handledPerSecond } = state.elapsedMs === 0 ? this.#samples.at(-1) ?? state.system : state.system;
    this.#actors.show({ value: count(actors), note: `${troubled === 0 ? "none" : count(troubled)} troubled` });
    this.#handled.show({
      value: rate(handledPerSecond),
      unit: "/ s",
      note: `peak ${rate(this.#handled.peak)} in 2 min`,
    });
    this.#queued.show({ value: count(queued), note: `peak ${count(this.#queued.peak)} in 2 min` });
    const [value = "", unit = ""] = duration(lagMs).split(" ");
    const peak = duration(this.#lag.peak);
    const isSlow = lagMs > LAG_HIGH_MS;
    const lagNote = isSlow ? `blocked, peak ${peak}` : `peak ${peak} in 2 min`;
    this.#lag.show({ value, unit, note: lagNote, level: isSlow ? "alarming" : "calm" });
    const [failure] = state.failures;
    const noFailure = state.durable === undefined ? "none" : "steps not counted";
    this.#failures.show({
      value: count(failures),
      note: failure === undefined ? noFailure : `latest: ${ago(state.at - failure.at)}`,
      level: state.failures.some((one) => isRecent(one.id, one, state.at)) ? "alarming" : "calm",
    });
    const [letter] = state.deadLetters;
    const lettersNote = letter === undefined ? "none" : `latest: ${ago(state.at - letter.at)}`;
    this.#letters.show({ value: count(deadLetters), note: lettersNote });
    this.#showSockets(state);
  }

  /** @param {ObserverState} state */
  #showSockets({ gateway }) {
    show(this.#sockets.node, gateway !== undefined);
    if (gateway === undefined) return;
    const { sockets, requests, subscriptions, limit } = gateway;
    const share = (sockets + requests) / limit;
    this.#sockets.show({
      value: count(sockets),
      unit: `of ${count(limit)}`,
      note: plural(subscriptions, "subscription") + (requests === 0 ? "" : `, ${count(requests)} HTTP`),
      level: share >= 1 ? "alarming" : share >= CONNECTIONS_HIGH ? "warning" : "calm",
    });
  }

  /** @param {ObserverState} state */
  showNodes({ at, cluster }) {
    show(this.#nodes.node, cluster !== null);
    if (cluster === null) return;
    const { up, all, bad } = healthOf(cluster);
    const [worst] = bad;
    const only = bad.length === 1 && worst !== undefined ? `${statusText(worst, at)}: ${worst.id}` : badText(bad);
    this.#nodes.show({
      value: count(up),
      unit: `of ${count(all)} up`,
      note: worst === undefined ? "all healthy" : only,
      level: worst === undefined ? "calm" : worst.status === "down" ? "alarming" : "warning",
    });
  }
}
