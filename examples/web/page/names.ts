/**
 * The names of users. The page and the server share this rule, so the page never signs in with a name that is refused.
 *
 * @module
 */

const LENGTH_MAX = 30;

/** Shortens `text` to a name, which may be empty. A name has no slash, because a slash ends it in an answer's key. */
export function nameFrom(text: string): string {
  const characters = [...text.replace(/[\p{Cc}/]/gu, " ").trim()];
  return characters.slice(0, LENGTH_MAX).join("").trim();
}
