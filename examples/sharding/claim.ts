/**
 * Claims a name in a cluster: of several actors that claim one name, one is registered, and the others learn that they
 * have lost.
 *
 * A claimant marks the name as wanted, and asks a clerk on every other member about it. If all say that it is free, the
 * claimant registers it. If a rival wants it too, both retry after a random wait.
 *
 * This is no lock, because a node that has been declared down is not asked. So each side of a partition can have a
 * winner: handle the event `name-lost`, or also use `quorum.ts`.
 *
 * @module
 */

import { type ActorSystem, type Addr, type AnyMessage, ask, type Clock, MethodActor } from "@cinema/cinema";
import { ClusterClient, type ClusterNode } from "@cinema/cinema/cluster";
import { type Protocol, protocol } from "@cinema/cinema/remote";

/** Longer than the default failure detection takes to declare a silent member down. */
const CLAIM_TIMEOUT_MS = 30_000;
const CHECK_TIMEOUT_MS = 2_000;
const BACKOFF_MIN_MS = 10;
const BACKOFF_MAX_MS = 2_000;

type NameStatus = "free" | "wanted" | "taken";

/** Tells other nodes whether its own node has or wants a name. */
class Clerk extends MethodActor {
  readonly #statusOf: (name: string) => NameStatus;
  constructor(statusOf: (name: string) => NameStatus) {
    super();
    this.#statusOf = statusOf;
  }
  check({ name }: { name: string }): NameStatus {
    return this.#statusOf(name);
  }
}
const ClerkProtocol = protocol(Clerk, ["check"]);

/** One node's part in the claims of a cluster. Every member needs exactly one, even if it claims nothing. */
export class NameClaims {
  readonly #node: ClusterNode;
  readonly #client: ClusterClient;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #wanted: Set<string> = new Set();

  /** Starts this node's clerk. A simulation passes its own `random`. */
  constructor(system: ActorSystem, node: ClusterNode, random: () => number = Math.random) {
    this.#node = node;
    this.#client = new ClusterClient(node);
    this.#clock = system.clock;
    this.#random = random;
    node.register(`clerk/${node.id}`, system.spawn(() => new Clerk((name) => this.#statusOf(name))), ClerkProtocol);
  }

  /**
   * Registers an actor as `node.register` does, unless another actor has the name. Call this only after the node has
   * joined, because it knows no rivals before that.
   *
   * @returns Whether this actor has the name.
   * @throws {Error} If the node has left, or the claim is still undecided after 30 s. Nothing is registered then.
   */
  async claim<M extends AnyMessage>(name: string, addr: Addr<NoInfer<M>>, protocol: Protocol<M>): Promise<boolean> {
    const deadline = this.#clock.now() + CLAIM_TIMEOUT_MS;
    let obstacles = [this.#node.id];
    for (let waitMs = BACKOFF_MIN_MS; this.#clock.now() < deadline; waitMs = Math.min(4 * waitMs, BACKOFF_MAX_MS)) {
      if (!this.#liveMembers().includes(this.#node.id)) throw new Error(`Cannot claim "${name}": this node has left`);
      const status = this.#statusOf(name);
      if (status === "taken") return this.#register(name, addr, protocol);
      if (status === "free") {
        // The mark precedes the questions, so that of two rivals at least one sees the other.
        this.#wanted.add(name);
        const answers = await this.#askOthers(name);
        // Nothing may be awaited between here and the registration, or a rival would find the name free.
        this.#wanted.delete(name);
        if ([...answers.values()].includes("taken")) return false;
        // The members are read again, because one that has joined meanwhile may be a rival.
        obstacles = this.#otherMembers().filter((id) => answers.get(id) !== "free");
        if (obstacles.length === 0) return this.#register(name, addr, protocol);
      }
      await new Promise<void>((resolve) => this.#clock.schedule(this.#random() * waitMs, resolve));
    }
    throw new Error(
      `Cannot claim "${name}": these nodes do not answer, have no NameClaims, or still want it: ${
        obstacles.join(", ")
      }`,
    );
  }

  /** On the owner's node, `register` decides: it accepts the owner again, and throws for another actor. */
  #register<M extends AnyMessage>(name: string, addr: Addr<NoInfer<M>>, protocol: Protocol<M>): boolean {
    try {
      this.#node.register(name, addr, protocol);
      // An actor that has ended during its claim loses the name immediately.
      return addr.isAlive;
    } catch (error) {
      if (error instanceof TypeError && this.#statusOf(name) === "taken") return false;
      throw error;
    }
  }

  async #askOthers(name: string): Promise<Map<string, NameStatus | "silent">> {
    const answers = new Map<string, NameStatus | "silent">();
    await Promise.all(
      this.#otherMembers().map(async (id) => {
        const clerk = ask(this.#client.remoteAddr(`clerk/${id}`, ClerkProtocol));
        answers.set(id, await clerk.check({ name }, { timeout: CHECK_TIMEOUT_MS }).catch(() => "silent" as const));
      }),
    );
    return answers;
  }

  #statusOf(name: string): NameStatus {
    // `lookupActor` would not do: just after a claim, it can still return the name's previous owner.
    if (this.#client.remoteAddrs(name, ClerkProtocol).some(({ node }) => node === this.#node.id)) return "taken";
    return this.#wanted.has(name) ? "wanted" : "free";
  }

  #liveMembers(): string[] {
    return this.#node.members.filter(({ status }) => status === "up" || status === "suspect").map(({ id }) => id);
  }

  #otherMembers(): string[] {
    return this.#liveMembers().filter((id) => id !== this.#node.id);
  }
}
