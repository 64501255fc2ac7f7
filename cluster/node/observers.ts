/**
 * The service through which an observer fetches data from the observer of another node.
 * @module
 */

import type { Message } from "../../mod.ts";
import { json, NoRouteError, type Protocol, protocol } from "../../remote/mod.ts";
import type { NodeService, Services } from "./services.ts";

/** Asks for one route of an observer. The reply is its JSON, or `null` where the node does not show it. */
interface Look extends Message<string | null> {
  readonly type: "look";
  readonly route: string;
}

/** Gives the JSON of a route, or `null` where there is no such route. */
type Show = (route: string) => string | null;

const LookProtocol: Protocol<Look> = protocol<Look>({
  look: { name: "cinema.observer.Look", request: json(), reply: json() },
});

/** The observers of one node. Where it has several, the oldest one answers. */
export class Observers {
  readonly #service: NodeService<Look>;
  readonly #shown: Set<Show> = new Set();

  constructor(services: Services) {
    this.#service = services.open<Look>({
      name: "observer",
      protocol: LookProtocol,
      receive: ({ route }) => this.#shown.values().next().value?.(route) ?? null,
    });
  }

  /** Answers other nodes with `show`, until the result is disposed of. */
  share(show: Show): Disposable {
    this.#shown.add(show);
    return { [Symbol.dispose]: () => void this.#shown.delete(show) };
  }

  /** Fetches the JSON of a route from another node, or `null` if that node shares no observer. Rejects like an ask. */
  async look(node: string, route: string, timeout: number): Promise<string | null> {
    try {
      return await this.#service.ask(node, { type: "look", route }, { key: route, timeout }) as string | null;
    } catch (error) {
      if (error instanceof NoRouteError) return null;
      throw error;
    }
  }
}
