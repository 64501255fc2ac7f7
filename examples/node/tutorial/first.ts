import { ActorSystem, ask, MethodActor, Rejection } from "@cinema/cinema";

class Stock extends MethodActor {
  #left = 3;
  async take({ count }: { count: number }): Promise<number> {
    if (count > this.#left) throw new Rejection(`Only ${this.#left} left`);
    await new Promise((resolve) => setTimeout(resolve, 100)); // slow work, such as a query
    return this.#left -= count;
  }
}

await using system = new ActorSystem();
const tea = ask(system.spawn(() => new Stock()));

await Promise.all(["Ada", "Bob"].map((name) =>
  tea.take({ count: 2 }).then(
    () => console.log(`${name} gets the tea`),
    (error) => console.log(`${name} is told: ${error.message}`),
  )
));
