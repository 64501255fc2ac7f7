import { assertEquals, assertRejects } from "@std/assert";
import { ActorSystem, Rejection } from "@cinema/cinema";
import { Entities, MemoryStore } from "@cinema/cinema/durable";
import { ManualClock } from "@cinema/cinema/testing";
import { signUpWorkflow } from "../../examples/signup/sign_up.ts";
import { needs } from "../support/permissions.ts";
import { Program } from "../support/program.ts";
import { isWindows } from "../support/posix.ts";

needs("read", "write");

const DAY = 86_400_000;

/** One life of the server, in which some days pass. */
async function live(store: MemoryStore, clock: ManualClock, mails: string[], days: number): Promise<void> {
  await using system = new ActorSystem({ clock });
  await using entities = await Entities.open(system, { store });
  const SignUps = signUpWorkflow((address, text) => {
    mails.push(`day ${Math.floor(clock.now() / DAY)}: ${text} to ${address}`);
    return Promise.resolve();
  });
  entities.host(SignUps);
  const signUp = entities.at(SignUps, "secret");
  if (await signUp.start("ada@example.com")) await clock.advance(1_000);
  if (days === 0) await signUp.send({ type: "click" });
  await clock.advance(days * DAY);
  if (days < 3) return;
  await assertRejects(() => signUp.result(), Rejection, "Nobody has confirmed ada@example.com");
}

Deno.test("signup/: three confirmation emails are sent a day apart, even across a restart", async () => {
  const mails: string[] = [];
  await live(new MemoryStore(), new ManualClock(), mails, 4);
  const expected = [
    "day 0: Please confirm your address: /confirm/secret to ada@example.com",
    "day 1: Your address is not confirmed yet: /confirm/secret to ada@example.com",
    "day 2: This is the last reminder: /confirm/secret to ada@example.com",
  ];
  assertEquals(mails.splice(0), expected);
  const [store, clock] = [new MemoryStore(), new ManualClock()];
  await live(store, clock, mails, 1);
  await clock.advance(12 * 3_600_000);
  await live(store, clock, mails, 3);
  assertEquals(mails, expected);
});

Deno.test("signup/: confirming on the second day stops the reminders", async () => {
  const [store, clock, mails] = [new MemoryStore(), new ManualClock(), [] as string[]];
  await live(store, clock, mails, 1);
  await live(store, clock, mails, 0);
  await clock.advance(10 * DAY);
  await live(store, clock, mails, 1);
  assertEquals(mails.length, 2);
});

Deno.test("signup/main.ts: whoever opens the link is confirmed, and nobody else", async () => {
  const folder = await Deno.realPath(await Deno.makeTempDir({ prefix: "cinema-" }));
  try {
    const rights = ["--allow-net", `--allow-read=${folder}`, `--allow-write=${folder}`];
    await using server = new Program(...rights, "examples/signup/main.ts", "0", `${folder}/sign_ups.db`);
    const port = /\d+/.exec(await server.until("Sign up on port"))![0];
    const ask = async (path: string, body?: string): Promise<[number, string]> => {
      const init = body === undefined ? {} : { method: "POST", body };
      const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
      return [response.status, await response.text()];
    };
    assertEquals(await ask("/sign-ups", "ada"), [400, "No address\n"]);
    assertEquals(await ask("/sign-ups", "ada@example.com"), [202, "Please look into your mails\n"]);
    const link = /\/confirm\/\S+/.exec(await server.until("A mail to ada@example.com"))![0];
    assertEquals(await ask(`/confirm/${crypto.randomUUID()}`), [410, "This link is not valid any more\n"]);
    assertEquals(await ask("/confirm/ada"), [404, "Not found\n"]);
    assertEquals(await ask(link), [200, "ada@example.com is confirmed\n"]);
    assertEquals(await ask(link), [200, "ada@example.com is confirmed\n"]);
    await ask("/sign-ups", "bob@example.com");
    const unopened = (await server.until("A mail to bob@example.com")).split("/").at(-1)!;
    const probe = (secret: string) => fetch(`http://127.0.0.1:${port}/confirm/${secret}`, { method: "HEAD" });
    assertEquals((await probe(unopened)).status, 200);
    assertEquals((await probe(crypto.randomUUID())).status, 410);
    if (isWindows) return; // It has no signal that lets a process end in order.
    server.signal("SIGINT");
    assertEquals((await server.ended()).code, 0);
    await using entities = await Entities.open(`${folder}/sign_ups.db`);
    const SignUps = signUpWorkflow(() => Promise.resolve());
    entities.host(SignUps);
    assertEquals((await entities.at(SignUps, unopened).status()).kind, "running", "HEAD has confirmed the address");
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
