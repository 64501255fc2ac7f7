// A service for the command line to talk to. It prints the URL of its observer.

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import process from "node:process";
import { registerClass } from "@cinema/cinema";
import { Entities, workflow } from "@cinema/cinema/durable";
import { observer } from "@cinema/cinema/observer";

class Money {
  cents = 250n;
}
registerClass("Money", Money, { encode: ({ cents }) => cents, decode: () => new Money() });

const entities = await Entities.open(process.argv[2]!);
entities.host(workflow<string, unknown, { type: "paid" }>("order"), async (text, { receive }) => {
  await receive("paid");
  return { text, total: new Money(), at: new Date(0) };
});
const page = observer(entities.system, { token: "a-token-for-the-tests", admin: true });

const server = createServer(async (request, response) => {
  const { method = "GET", url } = request;
  const body = method === "POST" ? await new Blob(await Array.fromAsync(request)).text() : null;
  const headers = request.headers as Record<string, string>;
  const answer = await page(new Request(`http://localhost${url}`, { method, headers, body }));
  response.writeHead(answer.status, Object.fromEntries(answer.headers)).end(await answer.bytes());
});
server.listen(0, "127.0.0.1", () => console.log(`http://127.0.0.1:${(server.address() as AddressInfo).port}`));
