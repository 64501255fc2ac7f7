/**
 * Tells whether a piece of synchronous code has sent a message, through any kind of address.
 * @module
 */

/** Every send writes this, and V8 reaches the fields of a constant faster than the variables of a module. */
const flag = { isSet: false };

/** Called by an address for each message that it is given. */
export function noteSend(): void {
  flag.isSet = true;
}

/** Whether a message was sent since the last call. */
export function takeSendFlag(): boolean {
  const { isSet } = flag;
  flag.isSet = false;
  return isSet;
}
