// Asks within asks: an account that is asked to pay asks the other one to take the money.

import { Actor, type ActorRef, ActorSystem, type Message } from "../../../mod.ts";
import { PseudoRandom, sum } from "../kernels.ts";
import { type Sizes, transaction } from "../suite.ts";

interface Pay extends Message {
  type: "pay";
  amount: number;
  to: ActorRef<Credit>;
}
interface Credit extends Message {
  type: "credit";
  amount: number;
}
interface Read extends Message<number> {
  type: "read";
}

class Account extends Actor<Pay | Credit | Read> {
  #balance = 0;
  async pay({ amount, to }: Pay): Promise<void> {
    this.#balance -= amount;
    await to.send({ type: "credit", amount });
  }
  credit({ amount }: Credit): void {
    this.#balance += amount;
  }
  read(): number {
    return this.#balance;
  }
}

export async function run({ accounts, transactions }: Sizes<"banking">): Promise<number> {
  await using system = new ActorSystem({ askTimeout: 60_000 });
  const all = Array.from({ length: accounts }, () => system.spawn(() => new Account()));
  const random = new PseudoRandom(123_456);
  const transfer = () => {
    const { from, to, amount } = transaction(random, accounts);
    return all[from]!.send({ type: "pay", amount, to: all[to]! });
  };
  await Promise.all(Array.from({ length: transactions }, transfer));
  return sum(await Promise.all(all.map(async (account, n) => n * await account.send({ type: "read" }))));
}
