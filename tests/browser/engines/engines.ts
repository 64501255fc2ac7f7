/**
 * The three browser engines: the programs that each needs, and how its WebDriver server starts it.
 * @module
 */

import { freePort } from "../../../.tools/postgres/server.ts";
import { chromiumArgs, installedChromium } from "../chromium.ts";
import { findProgram } from "../programs.ts";

/** A browser engine, which may not be installed. */
export interface Engine {
  readonly name: string;
  /** The commands that install the engine and its driver. */
  readonly installation: string;
  /** Returns how to start the engine, or `undefined` if one of its programs is missing. */
  find(): Launch | undefined;
}

/** How an installed engine is started. */
export interface Launch {
  /** The WebDriver server, and its arguments besides the port. */
  readonly driver: string;
  readonly args?: readonly string[];
  readonly capabilities: object;
  /** The hosts that the browser reaches without the proxy, in the engine's notation. */
  readonly directHosts: readonly string[];
  /** The path of Xvfb, for an engine without a headless mode. */
  readonly xvfb?: string;
}

const FIREFOX_PREFERENCES = {
  // Without these, some requests would bypass the proxy, or look a name up.
  "network.dns.disabled": true,
  "network.proxy.allow_bypass": false,
  "network.proxy.allow_hijacking_localhost": true,
  "network.proxy.failover_direct": false,
  // The driver switches off this delay, which the pages of real visitors have.
  "network.websocket.delay-failed-reconnects": true,
};

export const ENGINES: readonly Engine[] = [
  {
    name: "chromium",
    installation: "apt-get install chromium chromium-driver",
    find(): Launch | undefined {
      const binary = installedChromium();
      const driver = findProgram("chromedriver");
      if (binary === undefined || driver === undefined) return undefined;
      const args = ["--headless", ...chromiumArgs()];
      // The first entry cancels Chromium's rule that all loopback names bypass a proxy.
      const directHosts = ["<-loopback>", "127.0.0.1"];
      return { driver, capabilities: { "goog:chromeOptions": { binary, args } }, directHosts };
    },
  },
  {
    name: "firefox",
    installation:
      "apt-get install firefox-esr, and micromamba install --channel conda-forge geckodriver, with both on the PATH",
    find(): Launch | undefined {
      const binary = findProgram("firefox-esr", "firefox");
      const driver = findProgram("geckodriver");
      if (binary === undefined || driver === undefined) return undefined;
      const capabilities = { "moz:firefoxOptions": { binary, args: ["-headless"], prefs: FIREFOX_PREFERENCES } };
      return { driver, args: [`--websocket-port=${freePort()}`], capabilities, directHosts: ["127.0.0.1"] };
    },
  },
  {
    name: "webkit",
    installation: "apt-get install webkit2gtk-driver xvfb",
    find(): Launch | undefined {
      const driver = findProgram("WebKitWebDriver");
      const xvfb = findProgram("Xvfb");
      if (driver === undefined || xvfb === undefined) return undefined;
      return { driver, capabilities: {}, directHosts: ["127.0.0.1"], xvfb };
    },
  },
];
