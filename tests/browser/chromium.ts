/**
 * Finds a Chromium to test with, and installs the one of Debian where that is possible.
 * @module
 */

import { findProgram, isFile } from "./programs.ts";

/** The names that it has on different systems. */
const NAMES = ["chromium", "chromium-browser", "google-chrome", "google-chrome-stable"];
/** What installs packages on Debian. */
const APT = "/usr/bin/apt-get";

/** Where it is; undefined where there is none, and none could be had. */
export async function findChromium(): Promise<string | undefined> {
  const found = installedChromium();
  if (found !== undefined || !await install()) return found;
  return installedChromium();
}

/** The program that the variable CHROMIUM names, or else the system's. */
export function installedChromium(): string | undefined {
  return Deno.env.get("CHROMIUM") || findProgram(...NAMES);
}

/** Arguments that leave Chromium only this machine to reach. As root, as in a container, its sandbox does not start. */
export function chromiumArgs(): string[] {
  const rules = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost";
  return isRoot() ? [rules, "--no-sandbox"] : [rules];
}

function isRoot(): boolean {
  return Deno.build.os !== "windows" && Deno.uid() === 0;
}

/** Installs it from the packages of the system, if it may; asks nothing. */
async function install(): Promise<boolean> {
  if (Deno.build.os !== "linux" || !isRoot() || !isFile(APT)) return false;
  console.log("Installing chromium from the packages of the system");
  const env = { DEBIAN_FRONTEND: "noninteractive" };
  for (const args of [["update", "-q"], ["install", "-q", "-y", "--no-install-recommends", "chromium"]]) {
    const { success } = await new Deno.Command(APT, { args, env, stdin: "null", stdout: "null" }).output();
    if (!success) return false;
  }
  return true;
}
