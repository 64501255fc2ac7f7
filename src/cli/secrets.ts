/**
 * Keeps tokens and passwords out of errors, whichever library has created them.
 * @module
 */

/** The variables that hold a secret, and those that hold a URL with one. */
const SECRET_VARIABLES = ["CINEMA_TOKEN", "PGPASSWORD"];
const URL_VARIABLES = ["CINEMA_DB", "CINEMA_SERVICE"];

/** Where a secret stands in a URL. The password ends at the last "@", because it or the user may contain one. */
const IN_URL = [/:\/\/[^:/]*:(.+)@/gs, /(?:^|[?&;\s-])\w*(?:token|password)=([^&;#\s]+)/gi];

/**
 * Returns a function that replaces the secrets by `***`. They are looked for in all arguments, because a URL in the
 * wrong place is quoted in the error about it.
 */
export function censorOf(
  args: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): (text: string) => string {
  const inUrls = [...args, ...URL_VARIABLES.map((name) => env[name] ?? "")].flatMap((text) => {
    return IN_URL.flatMap((pattern) => [...text.matchAll(pattern)].map((match) => match[1]!));
  });
  const secrets = [...inUrls, ...SECRET_VARIABLES.map((name) => env[name]?.trim() ?? "")].flatMap(spellingsOf);
  const patterns = secrets.filter((secret) => secret !== "").sort((a, b) => b.length - a.length).map(patternOf);
  if (patterns.length === 0) return (text) => text;
  const any = new RegExp(patterns.join("|"), "g");
  return (text) => text.replace(any, "***");
}

function spellingsOf(secret: string): string[] {
  const decoded = new URLSearchParams(`_=${secret.replace(/[+&]/g, encodeURIComponent)}`).get("_")!;
  return [secret, decoded].flatMap((text) => {
    return [text, JSON.stringify(text).slice(1, -1), encodeURIComponent(text.toWellFormed())];
  });
}

/** A password such as "a" counts only as a word of its own, or it would be guessed from the gaps in other words. */
function patternOf(secret: string): string {
  const literal = secret.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
  return secret.length < 8 ? `(?<![A-Za-z\\d])${literal}(?![A-Za-z\\d])` : literal;
}
