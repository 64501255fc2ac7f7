// Leaves a promise unhandled in the way that its argument names, and prints what was reported if it is still alive.

import { AsyncLocalStorage } from "node:async_hooks";
import { readFile } from "node:fs/promises";
import process from "node:process";
import { Actor, ActorSystem, type Message, Rejection } from "@cinema/cinema";

interface Pay extends Message {
  type: "pay";
}
const how = process.argv[2];

/** Runtimes look for unhandled rejections between two macrotasks. */
const macrotask = (): Promise<unknown> => new Promise((resolve) => setTimeout(resolve));

class Bank extends Actor<Pay> {
  pay(): void {
    throw new Rejection("Not enough money");
  }
}
class Desk extends Actor<Pay> {
  async pay(): Promise<void> {
    const paid = Promise.all([bank.send({ type: "pay" })]);
    await Promise.allSettled([bank.send({ type: "pay" })]);
    await macrotask();
    if (how !== "never") await Promise.allSettled([paid]);
  }
}

const user = new AsyncLocalStorage<string>();
class Careless extends Actor<Pay> {
  pay(): void {
    if (user.getStore() !== undefined) console.log("A context has leaked");
    user.enterWith("ann");
    macrotask().then(() => {
      throw new Error("Forgotten");
    });
  }
}

async function failSoon(): Promise<void> {
  await macrotask();
  throw new Error("Passed on");
}

/** The open queries of a shared connection, which rejects them from its own context. */
const queries: ((error: Error) => void)[] = [];

/** Bun traces none of these to the actor, and no runtime traces the last. */
const passingOn = [
  () => Promise.all([failSoon()]),
  () => Promise.race([failSoon()]),
  () => Promise.any([failSoon()]),
  () => failSoon().then(() => {}),
  () => macrotask().then(failSoon),
  () => new Promise((resolve) => resolve(failSoon())),
  () => readFile("no such file"),
  () => new Promise((_, reject) => void queries.push(reject)),
];
class Relay extends Actor<Pay> {
  pay(): void {
    for (const start of passingOn) start();
  }
}

let reports = 0;
const system = new ActorSystem({
  onUnobservedFailure: () => how === "surviveBrokenCallback" ? failSoon() : void reports++,
  surviveUnhandledRejections: how!.startsWith("survive"),
});
const bank = system.spawn(() => new Bank());
await system.spawn(() => new Desk()).send({ type: "pay" });
if (how === "unhandledRejection" || how === "uncaughtException") process.on(how, () => void console.log("heard"));
if (["forgotten", "unhandledRejection", "uncaughtException"].includes(how!)) {
  await Promise.all([1, 2].map(() => system.spawn(() => new Careless()).send({ type: "pay" })));
  while (reports < 2) await macrotask();
}
if (how === "survive") {
  await system.spawn(() => new Relay()).send({ type: "pay" });
  for (const reject of queries) reject(new Error("Disconnected"));
  while (reports < passingOn.length) await macrotask();
}
if (how === "surviveUntilShutdown") await system.shutdown();
if (["ownPassedOn", "surviveUntilShutdown", "surviveBrokenCallback"].includes(how!)) {
  Promise.all([failSoon()]);
  for (let turns = 0; turns < 10; turns++) await macrotask();
}
if (how === "bug") Promise.reject(new Error("A bug of the program"));
if (how === "awaited") await bank.send({ type: "pay" });
await macrotask();
await system.shutdown();
console.log(`${reports} reported`);
