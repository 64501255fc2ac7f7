/**
 * A chat server on TCP: one actor per connection, one for the room, and any number of people with `nc`.
 *
 * Run it:
 *
 *     deno run --allow-net examples/chat/main.ts
 *
 * Then join from other terminals with `nc localhost 8080`. The server prints its address and any crashes, until you
 * press Ctrl-C. See `README.md` for more, or run `demo.ts`, which needs no second terminal.
 *
 * @module
 */

import { setLogger, type SystemEvent } from "@cinema/cinema";
import { oneLine } from "../support/one_line.ts";
import { listenForStop } from "../support/stopping.ts";
import { type Command, readCommandLine, USAGE } from "./command_line.ts";
import { Chat } from "./server.ts";

const command = readCommandLine(Deno.args);
if (command.kind === "help") console.log(USAGE);
else if (command.kind === "wrong") giveUp(`${command.problem}\n\n${USAGE}`, 2);
else await serve(command);

async function serve(where: Command & { kind: "listen" }): Promise<void> {
  const stopSignal = listenForStop();
  const chat = listen(where);
  if (chat === undefined) return;
  stopSignal.then(() => {
    console.log("Closing");
    return chat.close();
  }).catch(reportError);
  const { hostname, port } = chat.address;
  console.log(`Listening on ${hostname}:${port}. Join with: nc ${hostname} ${port}`);
  setLogger(({ message }) => console.error(oneLine(message)));
  await logRestarts(chat.events);
  const { error } = await chat.closed;
  if (error !== undefined) giveUp(`The chat has failed: ${error}`, 1);
}

function listen({ hostname, port }: Command & { kind: "listen" }): Chat | undefined {
  try {
    return new Chat({ hostname, port });
  } catch (error) {
    const reason = error instanceof Deno.errors.AddrInUse
      ? "the port is in use. Choose another one with --port"
      : (error as Error).message;
    giveUp(`Cannot listen on ${hostname}:${port}: ${reason}`, 1);
    return undefined;
  }
}

/** Reads the events until the chat has ended. */
async function logRestarts(events: ReadableStream<SystemEvent>): Promise<void> {
  for await (const event of events) {
    if (event.kind === "restarted") console.error(`${event.addr.id} was restarted`);
  }
}

function giveUp(message: string, exitCode: number): void {
  console.error(message);
  Deno.exitCode = exitCode;
}
