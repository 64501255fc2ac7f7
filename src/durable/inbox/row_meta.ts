/**
 * The meta of an inbox row. The table has no column for it, and the input of a start may be any value, so it has no
 * place for a further field either. The meta therefore follows the value as white space, a space or a tab for each bit
 * of its JSON. The SQL functions, and nodes of a release without meta, read the value as if it were not there.
 * @module
 */

import { type CarriedMeta, metaOfText, withoutRequestId } from "../../actor/meta.ts";
import type { InboxRequest } from "../../store/inbox.ts";
import { metaHash } from "../actor/messages/turn_result.ts";

/** Stands for the input `undefined`, which has no text. See `values/older_form.ts`. */
const NO_INPUT = '~[null,[[[],"undefined"]]]';

/** The values that `cinema.post` compares by their text, and so with their white space. */
const COMPARED_AS_TEXT = /^[$~]|\\u/;

/** Adds meta to a request. */
export function withRowMeta(request: InboxRequest, meta: CarriedMeta | undefined): InboxRequest {
  if (meta === undefined) return request;
  const { text = NO_INPUT, idempotencyKey } = request;
  if (idempotencyKey === undefined) return { ...request, text: text + blanksOf(meta.text) };
  // A retry may have another `requestId`, which the database must not take for other content.
  const sent = COMPARED_AS_TEXT.test(text) ? withoutRequestId(meta) : meta;
  if (sent === undefined) return request;
  return { ...request, text: text + blanksOf(sent.text), idempotencyKey: idempotencyKey + keySuffixOf(sent) };
}

/**
 * The inverse of {@linkcode withRowMeta}.
 *
 * @throws If the meta is invalid.
 */
export function splitRowMeta<R extends InboxRequest>(row: R): { readonly request: R; readonly meta?: CarriedMeta } {
  const text = row.text?.trimEnd();
  const blanks = row.text?.slice(text!.length);
  if (!blanks?.startsWith(blanksOf("{"))) return { request: row };
  const meta = metaOfText(textOf(blanks))!;
  const idempotencyKey = row.idempotencyKey?.slice(0, row.idempotencyKey.length - keySuffixOf(meta).length);
  return { request: { ...row, text: text === NO_INPUT ? undefined : text, idempotencyKey }, meta };
}

/**
 * The database silently drops a row whose key it knows. With this suffix it passes a row with other meta on, and the
 * receiver reports the conflict.
 */
function keySuffixOf(meta: CarriedMeta): string {
  return ` ${metaHash(meta)}`;
}

function blanksOf(text: string): string {
  const bits = Array.from(new TextEncoder().encode(text), (byte) => byte.toString(2).padStart(8, "0"));
  return bits.join("").replaceAll("0", " ").replaceAll("1", "\t");
}

function textOf(blanks: string): string {
  const bits = blanks.replaceAll(" ", "0").replaceAll("\t", "1").match(/.{8}/g)!;
  return new TextDecoder().decode(Uint8Array.from(bits, (byte) => parseInt(byte, 2)));
}
