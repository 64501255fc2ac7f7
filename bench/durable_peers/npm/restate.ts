/**
 * The service behind Restate's server. The load goes to the server, which calls this over HTTP/2.
 *
 * @module
 */

import { createServer } from "node:http2";
import {
  createEndpointHandler,
  object,
  type ObjectContext,
  workflow,
  type WorkflowContext,
} from "@restatedev/restate-sdk";
import type { Line } from "../workloads.ts";

const counter = object({
  name: "counter",
  handlers: {
    async add(ctx: ObjectContext, n: number) {
      const total = (await ctx.get<number>("total") ?? 0) + n;
      ctx.set("total", total);
      return total;
    },
  },
});

// Each line has a key of its own. Without lazy state, each call would be sent all of them.
const room = object({
  name: "room",
  options: { enableLazyState: true },
  handlers: {
    async append(ctx: ObjectContext, lines: Line[]) {
      let count = await ctx.get<number>("count") ?? 0;
      for (const line of lines) ctx.set(`line ${count++}`, line);
      ctx.set("count", count);
      return count;
    },
    async last(ctx: ObjectContext, wanted: number) {
      const count = await ctx.get<number>("count") ?? 0;
      const lines = [];
      for (let n = count - wanted; n < count; n++) lines.push(await ctx.get<Line>(`line ${n}`));
      return lines;
    },
  },
});

const three = workflow({
  name: "three",
  handlers: {
    async run(ctx: WorkflowContext, n: number) {
      const a = await ctx.run("a", () => n + 1);
      const b = await ctx.run("b", () => a * 2);
      return await ctx.run("c", () => b + 3);
    },
  },
});

createServer(createEndpointHandler({ services: [counter, room, three] })).listen(25_003, "127.0.0.1");
