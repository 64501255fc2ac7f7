/**
 * The help, made from what the commands declare.
 * @module
 */

import { COMMON_OPTIONS } from "./arguments.ts";
import type { Command, Option } from "./command.ts";

/** The help for `cinema` itself. */
export function overview(commands: readonly Command[], width: number): string[] {
  return [
    "Look at, start and repair the workflows and durable actors of Cinema.",
    "",
    "Usage: cinema <command> (--db <url|file> | --service <url>) [options]",
    ...section("Commands", commands.map(({ name, operands, summary }) => [usageOf(name, operands), summary]), width),
    ...section("Options", rowsOf({ ...COMMON_OPTIONS, version: { help: "Show the version of Cinema" } }), width),
    ...section("Environment", [
      ["CINEMA_DB, CINEMA_SERVICE", "Used if neither --db nor --service is given"],
      ["CINEMA_TOKEN", "The token of the observer"],
      ["PGPASSWORD", "The password, if the PostgreSQL URL has none"],
    ], width),
    ...section("Exit codes", [["0", "Success"], ["1", "Failure"], ["2", "Wrong usage"], ["130", "Ctrl-C"]], width),
    "",
    "Examples:",
    ...commands.map(({ name, examples }) => `  cinema ${name} ${examples[0]}`),
    "",
    'Run "cinema <command> --help" for the options of a command, and more examples.',
  ];
}

/** The help for one command. */
export function helpOf({ name, operands, summary, details, options, examples }: Command, width: number): string[] {
  return [
    `Usage: cinema ${usageOf(name, operands)} [options]`,
    "",
    ...wrap(`${summary}. ${details}`, width),
    ...section("Options", rowsOf({ ...options, ...COMMON_OPTIONS }), width),
    "",
    "Examples (without --db or --service, set CINEMA_DB or CINEMA_SERVICE):",
    ...examples.map((example) => `  cinema ${name} ${example}`),
  ];
}

function usageOf(name: string, operands: readonly string[]): string {
  return [name, ...operands].join(" ");
}

function rowsOf(options: Readonly<Record<string, Option>>): [string, string][] {
  return Object.entries(options).map(([name, { value, help }]) => [value ? `--${name} <${value}>` : `--${name}`, help]);
}

function section(title: string, rows: readonly (readonly [string, string])[], width: number): string[] {
  const indent = Math.max(...rows.map(([name]) => name.length)) + 4;
  const lines = rows.flatMap(([name, text]) => {
    return wrap(text, width - indent).map((line, at) => (at === 0 ? `  ${name}` : "").padEnd(indent) + line);
  });
  return ["", `${title}:`, ...lines];
}

function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    if (lines.length > 0 && lines.at(-1)!.length + word.length < width) lines[lines.length - 1] += ` ${word}`;
    else lines.push(word);
  }
  return lines;
}
