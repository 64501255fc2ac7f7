/**
 * Converts the replies of in-memory entities for gateway clients that read only JSON.
 * @module
 */

import { textOfValue } from "../../values/encode.ts";
import { asReportedJson } from "../../values/fallbacks.ts";
import { findTag, hasJsonForm } from "../../values/find_tag.ts";
import { jsonWithoutRequests } from "../../values/requests.ts";
import type { PeerResponse } from "../protocol/peer_response.ts";

/**
 * An internal option of `send`, which marks a call from a gateway's client. Its value is the `GatewayReplyFormat` that
 * the client can read.
 */
export const GATEWAY_REPLY_FORMAT: unique symbol = Symbol("for a page");

/** The reply format that a gateway client can read. Neither format includes addresses or streams. */
export type GatewayReplyFormat = "ask for JSON" | "ask for values";

/**
 * Converts a response as `JSON.stringify` would, so a `Date` becomes a string. A reply that would lose its contents,
 * such as a `Map`, is left unchanged. A JSON-only caller cannot decode that, so its ask fails visibly.
 */
export function asJsonResponse(response: PeerResponse): PeerResponse {
  try {
    // Only the detail of a rejection may lose a class. The fallback of a reply replaces nothing, and lets `NaN` pass.
    const text = textOfValue(response, { fallback: response.kind === "reply" ? (part) => part : asReportedJson });
    const wouldLoseContents = response.kind === "reply" && findTag(text, hasJsonForm) !== undefined;
    if (wouldLoseContents) return response;
    // Drop `whole`, the rejection as an instance of its class, because JSON would turn it into a plain object.
    const of = response.kind === "rejection" && response.of ? { of: { ...response.of, whole: undefined } } : {};
    return JSON.parse(jsonWithoutRequests({ ...response, ...of })!);
  } catch {
    // The value cannot be encoded. The codec between nodes refuses it, or trims the errors in it.
    return response;
  }
}
