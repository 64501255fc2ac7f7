/**
 * Everything that pages can reach. The page imports only its type.
 *
 * @module
 */

import type { Entities } from "@cinema/cinema/durable";
import { gateway } from "@cinema/cinema/web";
import { z } from "zod";
import { Answers } from "./answers.ts";
import { ROOM_NAMES, TEXT_LENGTH_MAX } from "./page/limits.ts";
import { nameFrom } from "./page/names.ts";
import { Log, Rooms } from "./rooms.ts";

export type Api = ReturnType<typeof openApi>;

// deno-lint-ignore explicit-module-boundary-types -- the inferred type is what types the page
export function openApi(entities: Entities, origins: readonly string[]) {
  const text = z.string().trim().min(1).max(TEXT_LENGTH_MAX);
  return gateway(entities, {
    origins,
    // This demo trusts any name. A real program looks the token up, or checks its signature.
    authenticate: (token) => token && token === nameFrom(token) ? { id: token } : undefined,
    kinds: ({ expose, accept }) => ({
      room: expose(Rooms, {
        allow: (_, key) => ROOM_NAMES.includes(key),
        send: { say: accept(z.object({ id: z.uuid(), text }), ({ id, text }, user) => ({ id, text, user: user.id })) },
        live: { count: accept(), moderator: accept() },
        follow: { state: Log, events: ["said"] },
        presence: (user) => ({ name: user.id, isTyping: false }),
        setPresence: accept(z.boolean(), (isTyping, user) => ({ name: user.id, isTyping })),
        onPresence: "present",
      }),
      answer: expose(Answers, {
        allow: (user, key) => key.startsWith(`${user.id}/`),
        start: accept(text),
        output: true,
      }),
    }),
  });
}
