// @ts-check
/**
 * How fresh the page is: the words beside its title, the banner, and the title of its tab.
 * @module
 */

/** @import { ObserverState } from "../../state.ts" */
/** @import { ConnectionStatus } from "./connection.js" */

import { byId, setAttribute, setText, show } from "./dom.js";
import { count, span, timeOfDay } from "./format.js";
import { badText, healthOf } from "./members.js";

/** The text for an end that has no other reason. */
const SYSTEM_ENDED = "The system has ended.";

/** Stored data is read every two seconds. Data that is older than this is not called live. */
const LIVE_MS = 6_000;

/** The status of the page. */
export class Status {
  #ageMs;
  #pill = byId("connection");
  #text = byId("connection-text");
  #banner = byId("banner");
  #bannerText = byId("banner-text");
  /** @type {ConnectionStatus} */
  #status = "connecting";
  #reason = "";
  /** When the last state came, by the page's clock. The server's may differ. */
  #cameAt = 0;
  #came = 0;
  #pausedAt = 0;
  #isPaused = false;
  /** The parts of the tab's title. */
  #title = { view: "", troubled: 0, name: "", bad: "" };

  /** @param {() => number} ageMs Tells how old the stored data on the page is. */
  constructor(ageMs) {
    this.#ageMs = ageMs;
  }

  /** Keeps the ages right while nothing comes. */
  start() {
    setInterval(() => this.#render(), 1_000);
  }

  /**
   * @param {ConnectionStatus} status
   * @param {string} reason
   */
  become(status, reason) {
    this.#status = status;
    this.#reason = reason;
    this.#render();
  }

  /** @param {boolean} isPaused */
  pause(isPaused) {
    this.#isPaused = isPaused;
    this.#pausedAt = performance.now();
    this.#render();
  }

  /** A state has come. */
  came() {
    this.#cameAt = Date.now();
    this.#came = performance.now();
  }

  /**
   * @param {string} name
   * @param {ObserverState} state
   */
  update(name, { cluster }) {
    setText(byId("system-name"), name);
    const bad = cluster === null ? "" : badText(healthOf(cluster).bad);
    this.#retitle({ name, bad });
  }

  /**
   * @param {string} view The title of the view; empty for the overview.
   * @param {number} troubled How many workflows and durable actors are in trouble.
   */
  entitle(view, troubled) {
    this.#retitle({ view, troubled });
  }

  /** @param {{ view?: string, troubled?: number, name?: string, bad?: string }} changes */
  #retitle(changes) {
    const { view, troubled, name, bad } = Object.assign(this.#title, changes);
    const alarms = [bad, troubled > 0 && `${count(troubled)} in trouble`].filter(Boolean).join(", ");
    const title = `${alarms && `(${alarms}) `}${[view, name, "Observer"].filter(Boolean).join(" · ")}`;
    if (document.title !== title) document.title = title;
  }

  #render() {
    const freshness = this.#ageMs() > LIVE_MS ? "old" : "live";
    const connected = this.#isPaused ? "paused" : freshness;
    const shown = this.#status === "live" ? connected : this.#status;
    setAttribute(this.#pill, "data-status", shown);
    setText(this.#text, this.#pillText(shown));
    const banner = this.#bannerTextOf();
    show(this.#banner, banner !== "");
    if (banner !== "") setText(this.#bannerText, banner);
  }

  /** @param {ConnectionStatus | "paused" | "old"} shown */
  #pillText(shown) {
    if (shown === "old") return `Updated ${span(this.#ageMs())} ago`;
    if (shown === "paused") return `Paused for ${span(performance.now() - this.#pausedAt)}`;
    return { connecting: "Connecting", live: "Live", lost: "Connection lost", ended: "Ended" }[shown];
  }

  #bannerTextOf() {
    if (this.#status !== "lost" && this.#status !== "ended") return "";
    const age = span(performance.now() - this.#came);
    const since = this.#came === 0
      ? "No data has arrived yet."
      : `The data shown is from ${timeOfDay(this.#cameAt)}, ${age} ago.`;
    if (this.#status === "ended") {
      return `${this.#reason || SYSTEM_ENDED} ${since} This page reconnects when an observer starts at this address.`;
    }
    return ["The connection is lost.", this.#reason, since, "Reconnecting automatically."].filter(Boolean).join(" ");
  }
}

/**
 * What is to be said aloud when the connection changes.
 * @param {ConnectionStatus} before
 * @param {ConnectionStatus} after
 * @param {string} reason
 */
export function connectionNews(before, after, reason) {
  if (after === "lost" && before === "live") return "The connection is lost. Reconnecting.";
  if (after === "ended") return reason || SYSTEM_ENDED;
  return after === "live" && before !== "connecting" ? "The connection is back." : "";
}
