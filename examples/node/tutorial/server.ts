import { Entities } from "@cinema/cinema/durable";
import { gateway, nodeHandlers } from "@cinema/cinema/web";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { WebSocketServer } from "ws";
import { z } from "zod";
import { hostShop, Orders } from "./orders.ts";

const { DATABASE_URL = "data/shop.db", PORT = "8000" } = process.env;
const entities = await Entities.open(DATABASE_URL);
hostShop(entities);

export const api = gateway(entities, {
  origins: [`http://localhost:${PORT}`],
  authenticate: () => ({ id: "guest" }), // a real shop checks a token here
  kinds: ({ expose, accept }) => ({
    order: expose(Orders, {
      allow: () => true, // and here, whether the order is this user's
      start: accept(z.number().int().positive()),
      live: { status: accept() },
    }),
  }),
});

const html = `<button>Order tea</button> <output></output> <script type="module" src="/page.js"></script>`;
const script = readFileSync("page.js");
const handlers = nodeHandlers(api, new WebSocketServer({ noServer: true }));
const server = createServer((request, response) => {
  if (request.url!.startsWith("/api")) return handlers.request(request, response);
  const [body, type] = request.url === "/page.js" ? [script, "javascript"] : [html, "html"];
  response.writeHead(200, { "content-type": `text/${type}` }).end(body);
});
server.on("upgrade", handlers.upgrade); // the page connects with a WebSocket
server.listen(Number(PORT), "127.0.0.1", () => console.log(`Open http://localhost:${PORT}`));
