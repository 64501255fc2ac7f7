// A replica with durable actors, actors by key that save when they stop, jobs and a mailbox of its own.

import { createServer } from "node:http";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { ask, LateReply, MethodActor, tell } from "@cinema/cinema";
import { DurableMethodActor, Entities, entity, workflow } from "@cinema/cinema/durable";

const Counters = entity("counter");
const Sessions = entity("session");
const count = (name, n = 1) => ask(entities.at(Counters, name)).add({ n });

class Counter extends DurableMethodActor {
  add({ n }) {
    this.state.n += n;
    return this.state.n;
  }
}

class Session extends MethodActor {
  #visits = 0;
  visit() {
    const reply = new LateReply();
    delay(300).then(() => reply.resolve(++this.#visits));
    return reply;
  }
  async stopped() {
    await count("visit", this.#visits);
  }
}

class Mailer extends MethodActor {
  async mail() {
    await delay(10);
    await count("mail");
  }
}

const Jobs = workflow("job", (_, { step }) => {
  return step("work", ({ at }) => delay(400).then(() => ask(at(Counters, "job")).add({ n: 1 })));
});

const stopSignal = new Promise((resolve) => process.on("SIGTERM", resolve));
const entities = await Entities.open(process.argv[2], { listen: "127.0.0.1:0" });
entities.host(Counters, () => new Counter({ n: 0 }));
entities.hostInMemory(Sessions, () => new Session());
entities.host(Jobs);
const mailer = entities.system.spawn(() => new Mailer());

const routes = {
  add: () => count("add"),
  visit: (n) => ask(entities.at(Sessions, `${n % 20}`)).visit({}, { timeout: 30_000 }),
  job: (n) => entities.at(Jobs, n).start(),
  mail: () => tell(mailer).mail(),
  count: (name) => count(name, 0),
};
const server = createServer((request, response) => {
  const [, route, argument] = request.url.split("/");
  routes[route](argument).then(
    (result) => response.end(`${result}`),
    (error) => response.writeHead(500).end(`${error}`),
  );
});
server.listen(0, "127.0.0.1", () => console.log(server.address().port));

await stopSignal;
await Promise.race([new Promise((resolve) => server.close(resolve)), delay(2_000)]);
await entities.close({ timeout: 2_000 });
process.exit();
