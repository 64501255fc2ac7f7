/**
 * What the compiler refuses of `onPresence`. The code is never run: see `support.ts`.
 *
 * @module
 */

import { DurableMethodActor, entity } from "@cinema/cinema/durable";
import type { GatewayTools, GatewayUser, PresenceNotice } from "@cinema/cinema/web";
import { types } from "./support.ts";

export class Room extends DurableMethodActor<object> {
  names(_: PresenceNotice<string>): void {}
  seats(_: { values: readonly { seat: number }[] }): void {}
  say(_: { text: string }): void {}
}
const Rooms = entity<Room>("room");
const allow = () => true;

types("onPresence's handler must accept what presence() returns", ({ expose }: GatewayTools<GatewayUser>) => {
  expose(Rooms, { allow, presence: ({ id }) => id || undefined, onPresence: "names" });
  expose(Rooms, { allow, onPresence: "seats", presence: ({ id }) => ({ id, seat: 1 }) });
  expose(Rooms, { allow, presence: ({ id }) => Promise.resolve(id), onPresence: "names" });
  // @ts-expect-error It takes other values.
  expose(Rooms, { allow, presence: ({ id }) => id, onPresence: "seats" });
  // @ts-expect-error It needs another field.
  expose(Rooms, { allow, presence: ({ id }) => id, onPresence: "say" });
  // @ts-expect-error There is no such handler.
  expose(Rooms, { allow, presence: ({ id }) => id, onPresence: "nmaes" });
});
