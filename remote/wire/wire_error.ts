/**
 * The error for invalid data from a peer.
 * @module
 */

import { brand, CinemaError } from "../../src/actor/spi.ts";
import { withoutTokens } from "./tokens.ts";

/** Why a frame was rejected: it exceeds the size limit, or its content is invalid. */
export type WireErrorCode = "frame-too-large" | "malformed";

/**
 * The error with which a connection is closed when the peer sends an invalid frame. No part of that frame was
 * delivered; earlier frames were handled.
 *
 * @example
 * ```ts
 * import { WireError } from "@cinema/cinema/remote";
 * import { assertEquals } from "@std/assert";
 *
 * const describe = (error: unknown): string => error instanceof WireError ? `closed: ${error.code}` : "something else";
 * assertEquals(describe(new WireError("malformed", "Cannot read an envelope: it is cut off")), "closed: malformed");
 * ```
 */
export class WireError extends CinemaError {
  static {
    brand(this, "WireError");
  }

  /** The name of the class. */
  override name = "WireError";
  /** The reason why the frame was rejected. */
  readonly code: WireErrorCode;

  /** Creates the error from a code and a human-readable message. */
  constructor(code: WireErrorCode, message: string, options?: ErrorOptions) {
    super(withoutTokens(message), options);
    this.code = code;
  }
}
