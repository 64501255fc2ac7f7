// Loads `async_context.ts` while Deno's private API is hidden, and checks that it has selected `node:async_hooks`.

import { assertInstanceOf } from "@std/assert";
import { AsyncResource } from "node:async_hooks";

const internal = Object.getOwnPropertyDescriptor(Deno, "internal")!;
Reflect.deleteProperty(Deno, "internal");
const { runAs } = await import("../../../../src/base/platform/async_context.ts");
const { SideWork } = await import("../../../../src/actor/runtime/running/context_owner.ts");
Object.defineProperty(Deno, "internal", internal);

const owner = new SideWork(undefined as never);
runAs(owner, () => {}, undefined);
assertInstanceOf(owner.asyncContext, AsyncResource);
console.log("The fallback is selected");
