import { Actor } from "@cinema/cinema";
import { threadModule } from "@cinema/cinema/threads";
import { Echo, EchoProtocol } from "./program.js";

/** Prints as many lines as its thread's `data` says, while the thread shuts down. */
class Reporter extends Actor {
  #lines;
  constructor(lines = 0) {
    super();
    this.#lines = lines;
  }
  stopped() {
    for (let n = 0; n < this.#lines; n++) console.log(`line ${n}`);
  }
}

export const Echoes = threadModule(import.meta.url, ({ system, node, data }) => {
  node.register("echo", system.spawn(() => new Echo()), EchoProtocol, { group: true });
  system.spawn(() => new Reporter(data));
});
