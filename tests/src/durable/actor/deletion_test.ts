import { assertEquals } from "@std/assert";
import { AuditedStore } from "../../../support/audited.ts";
import { test } from "../../../support/pure.ts";
import { live } from "../accounts.ts";
import { hostLog, Log, Logs } from "./scripted_log.ts";

test("a projection gets the events of the turn that deletes their actor", () =>
  live(new AuditedStore(), async (entities, clock) => {
    const log = hostLog(entities, {
      a: (_, write) => write("opened"),
      b: (ctx, write) => {
        write("closed");
        ctx.delete();
      },
    });
    for (const type of ["b", "a", "b"] as const) await log.send({ type });
    const told: string[] = [];
    await entities.project("lines", Logs, Log, (events) => {
      for (const { event } of events) told.push(event.type === "written" ? event.line : event.type);
    }).caughtUp();
    assertEquals(told, ["closed", "~deleted", "opened", "closed", "~deleted"]);
    await clock.advance(5_000);
    assertEquals(await log.send({ type: "read" }), []);
  }));

test("a timer set in the turn that deletes its actor does not recreate the actor", () =>
  live(new AuditedStore(), async (entities, clock) => {
    await hostLog(entities, {
      a: (ctx) => {
        ctx.runLater(10, { type: "b" });
        ctx.delete();
      },
      b: (_, write) => write("back"),
    }).send({ type: "a" });
    await clock.advance(100);
    assertEquals(await Array.fromAsync(entities.keys(Logs)), []);
  }));
