/**
 * Tracks the user on whose behalf a client makes its calls and subscriptions.
 * @module
 */

/** What the page's token function returns. */
export type Token = string | null | undefined | Promise<string | null | undefined>;

/** The placeholder user for a token that was rejected before any was accepted. It matches no real user. */
export const NOBODY = "";

/** A period in which the page has one user. Calls and subscriptions that begin in it continue only for that user. */
export interface Login {
  /** The token that started this login. */
  readonly token: Token;
  /** Whether `token` has been tried, successfully or not. */
  isChecked?: boolean;
  /** Whether a socket is still waiting for the token function to resolve. */
  isPending?: boolean;
  /** The gateway's hash of the user. Until the token is accepted, it is the user of the previous login, if any. */
  user?: string | undefined;
}

/** Notices when the token changes. Only the gateway can tell whether the user has changed with it. */
export interface Logins {
  /** The login of a call or subscription that begins now. */
  now(): Login;
  /** Records the user for whom the gateway accepted a login's token. Returns whether the login was the current one. */
  accepted(login: Login, user: string): boolean;
  /** Forgets the current login once no call or subscription is open, so that any user may come next. */
  close(): void;
}

export function loginsOf(tokenOf: () => Token): Logins {
  let current: Login | undefined;
  /** Whether the token function is synchronous and stable. Others may create tokens, so they do not run per call. */
  let isLookup: boolean | undefined;
  return {
    now() {
      if (current && isLookup === false) return current;
      let token: Token;
      try {
        token = tokenOf();
        const isPromise = Object(token) === token;
        isLookup = !isPromise && (isLookup ?? token === tokenOf());
      } catch (error) {
        // The error is handled later, when the token is about to be sent.
        token = Promise.reject(error);
      }
      // This keeps a rejection from counting as unhandled until the token is awaited.
      Promise.allSettled([token]);
      return current && token === current.token ? current : current = { token, user: current?.user };
    },
    accepted(login, user) {
      const isCurrent = login === current;
      if (!login.isChecked || (login.user ?? user) === user) {
        login.isChecked = true;
        login.user = user;
      } else if (isCurrent) current = { ...login, user };
      return isCurrent;
    },
    close() {
      current = undefined;
    },
  };
}
