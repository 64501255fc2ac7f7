/**
 * The oldest runtimes that Cinema supports, and the errors that older ones get.
 * @module
 */

/** The oldest versions that are tested. */
export const RUNTIMES = "Deno 2.9.10, Node.js 26 or Bun 1.5";

/** The user agents of runtimes that cannot run Cinema. Deno 2.9.0 to 2.9.9 can, unless they check a certificate. */
const TOO_OLD = /^(Deno\/(1|2\.[0-8])|Bun\/1\.[0-4])\.|^Node\.js\/2[1-5]$/;

/** Throws if the runtime is too old. The check for a feature finds old browsers, and Node.js without a user agent. */
export function checkRuntime(): void {
  if (typeof Promise.withResolvers === "function" && !TOO_OLD.test(`${globalThis.navigator?.userAgent}`)) return;
  throw new Error(`Cannot load Cinema: this runtime is too old; it needs ${RUNTIMES}, or later`);
}

/**
 * Throws on Deno before 2.9.10, which accepts some certificates that a private authority has never signed. Call it
 * also if the options name no authority, because `tls.setDefaultCACertificates` may have installed one.
 *
 * @param isNeeded Whether a certificate will be verified. It is called only on such a Deno.
 */
export function checkCertificateSupport(isNeeded: () => boolean = () => true): void {
  // The user agent would not do here, because shims of the DOM replace `navigator`.
  const version = (globalThis as { Deno?: { version?: { deno: string } } }).Deno?.version?.deno;
  if (!/^(1\.|2\.[0-8]\.|2\.9\.\d\b)/.test(`${version}`) || !isNeeded()) return;
  throw new Error(
    `Cannot verify certificates on Deno ${version}, which may accept one that your authority has never signed. ` +
      "Upgrade to Deno 2.9.10 or later",
  );
}
