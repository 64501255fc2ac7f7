// Durable Objects on SQLite, called by RPC from a Worker. The output gate holds each answer until its write is stored.

import { DurableObject } from "cloudflare:workers";

export class Counter extends DurableObject {
  add(n) {
    const total = (this.ctx.storage.kv.get("total") ?? 0) + n;
    this.ctx.storage.kv.put("total", total);
    return total;
  }
}

export class Room extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env);
    this.sql = ctx.storage.sql;
    this.sql.exec("create table if not exists room(n integer primary key, body text not null)");
  }
  append(lines) {
    const insert = (line) => this.sql.exec("insert into room(body) values (?) returning n", JSON.stringify(line));
    return lines.map((line) => insert(line).one().n).at(-1);
  }
  last(count) {
    const rows = this.sql.exec("select body from room order by n desc limit ?", count).toArray();
    return rows.map(({ body }) => JSON.parse(body)).reverse();
  }
}

export default {
  async fetch(request, env) {
    const [kind, key, method] = request.url.split("/").slice(-3);
    return Response.json(await env[kind].getByName(key)[method](await request.json()));
  },
};
