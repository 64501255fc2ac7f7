import { assertEquals, assertRejects } from "@std/assert";
import {
  Actor,
  ActorFailedError,
  type ActorRef,
  ActorSystem,
  type AnyMessage,
  type Message,
} from "../../../../../mod.ts";
import { type AnyActor, handlerOf } from "../../../../../src/actor/runtime/running/dispatch.ts";

const untyped = (actor: unknown): AnyActor => actor as AnyActor;

/** Those of the types that an actor handles. */
function handled(actor: unknown, types: string[]): string[] {
  return types.filter((type) => handlerOf(untyped(actor), type) !== undefined);
}

/** What the handler of `type` returns. */
function call(actor: unknown, type: string): unknown {
  return handlerOf(untyped(actor), type)?.call(untyped(actor), { type } as AnyMessage, undefined as never);
}

class Base extends Actor {
  greet(): string {
    return "base";
  }
  inherited(): string {
    return this.greet();
  }
}

class Derived extends Base {
  override greet(): string {
    return `derived over ${super.greet()}`;
  }
  added(): string {
    return "added";
  }
}

Deno.test({
  name: "handlerOf() finds the methods of a class, those of its base classes too, and the overriding one wins",
  permissions: "none",
  fn() {
    assertEquals(handled(new Base(), ["greet", "inherited", "added"]), ["greet", "inherited"]);
    assertEquals(handled(new Derived(), ["greet", "inherited", "added"]), ["greet", "inherited", "added"]);
    assertEquals(call(new Base(), "greet"), "base");
    assertEquals(call(new Derived(), "inherited"), "derived over base");
  },
});

Deno.test({
  name: "handlerOf() counts own function fields of an instance, for that instance only",
  permissions: "none",
  fn() {
    class Fields extends Base {
      readonly answer: () => number;
      override greet = (): string => "field";
      readonly count = 5;
      constructor(n: number) {
        super();
        this.answer = () => n;
      }
    }
    assertEquals(handled(new Fields(1), ["answer", "greet", "inherited", "count"]), ["answer", "greet", "inherited"]);
    assertEquals([call(new Fields(1), "answer"), call(new Fields(2), "answer")], [1, 2]);
    assertEquals(call(new Fields(1), "inherited"), "field");
    assertEquals(handled(new Base(), ["answer"]), []);
  },
});

Deno.test({
  name: "handlerOf() never returns hooks or Object.prototype members, even if overridden",
  permissions: "none",
  fn() {
    class Hooked extends Actor {
      override started(): void {}
      override stopped(): void {}
      override terminated(): void {}
      override toString(): string {
        return "hooked";
      }
      override valueOf = (): object => ({});
      override hasOwnProperty = (): boolean => true;
      override isPrototypeOf(): boolean {
        return false;
      }
      work(): void {}
    }
    const own = Object.assign(new Hooked(), { started: () => {}, constructor: () => {} });
    Object.defineProperty(own, "__proto__", { value: () => {}, enumerable: true });
    const reserved = [...Object.getOwnPropertyNames(Object.prototype), "started", "stopped", "terminated"];
    for (const actor of [new Hooked(), own]) assertEquals(handled(actor, ["work", ...reserved]), ["work"]);
    // A message that was changed after it was sent.
    assertEquals(handlerOf(untyped(own), ["started"] as unknown as string), undefined);
  },
});

Deno.test({
  name: "handlerOf() treats `then`, `name`, `length` and the empty string like any other message type",
  permissions: "none",
  fn() {
    class Plain extends Actor {
      then(): string {
        return "then";
      }
      name(): string {
        return "name";
      }
      length(): string {
        return "length";
      }
      ""(): string {
        return "empty";
      }
    }
    assertEquals([call(new Plain(), "then"), call(new Plain(), "length")], ["then", "length"]);
    assertEquals(call(new Plain(), ""), "empty");
  },
});

Deno.test({
  name: "handlerOf() ignores symbols, statics, private methods and non-function values",
  permissions: "none",
  fn() {
    class Odd extends Actor {
      static fixed(): void {}
      get count(): number {
        return 1;
      }
      [Symbol.iterator](): void {}
      #hidden(): void {}
      peek(): unknown {
        return this.#hidden;
      }
      readonly data = { nested: () => {} };
    }
    const types = [
      "fixed",
      "count",
      "Symbol.iterator",
      "Symbol(Symbol.iterator)",
      "#hidden",
      "hidden",
      "data",
      "nested",
    ];
    assertEquals(handled(new Odd(), [...types, "peek"]), ["peek"]);
  },
});

interface Push extends Message<string> {
  type: "push";
}

Deno.test("an actor's handler may be a field that is assigned anew, one that `started` sets, or a getter", async () => {
  class Door extends Actor<Push> {
    push: () => string = () => {
      this.push = () => "open";
      return "closed";
    };
  }
  class Late extends Actor<Push> {
    push!: () => string;
    override started = (): void => void (this.push = () => "set in started");
  }
  class Getter extends Actor<Push> {
    #asked = 0;
    get push(): () => string {
      if (this.#asked++ > 1) throw new Error("worn out");
      return () => "of a getter";
    }
  }
  class Method extends Actor<Push> {
    push(): string {
      this.push = () => "of the instance";
      return "of the class";
    }
  }
  await using system = new ActorSystem();
  const twice = async (addr: ActorRef<Push>) => [await addr.send({ type: "push" }), await addr.send({ type: "push" })];
  assertEquals(await twice(system.spawn(() => new Door())), ["closed", "open"]);
  assertEquals(await twice(system.spawn(() => new Late())), ["set in started", "set in started"]);
  assertEquals(await twice(system.spawn(() => new Method())), ["of the class", "of the instance"]);
  const getter = system.spawn(() => new Getter());
  assertEquals(await twice(getter), ["of a getter", "of a getter"]);
  // What it throws is a failure of the actor.
  await assertRejects(() => getter.send({ type: "push" }), ActorFailedError);
  assertEquals((await getter.closed).reason, "failed");
});
