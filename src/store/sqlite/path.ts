/**
 * Validates the path or URL that a user gives for a database file.
 * @module
 */

const MEMORY_STORE_ADVICE = "use MemoryStore for a store in memory";

/** Common path mistakes, such as unexpanded shell syntax. Taken literally, they would silently open an empty store. */
const PATH_MISTAKES: readonly (readonly [pattern: RegExp, why: string])[] = [
  [/^$/, "it is empty"],
  [/^:memory:$/, MEMORY_STORE_ADVICE],
  [/\0/, "it contains \\0"],
  [/^\s|\s$/, "it begins or ends with white space; trim it"],
  [/^(["'`“‘]).*["'`”’]$|^"|"$/s, "it is in quotes; remove them"],
  [
    /^~[\w.-]*([/\\]|$)/,
    'only a shell expands "~"; write out the home folder, or begin with "./" for a folder of that name',
  ],
  [/^(\$\w+[/\\]|\$\{\w+\}|%\w+%)/, 'only a shell expands variables; write out the value, or begin with "./"'],
  [/(^|[/\\])\.{0,2}$/, "it names a folder; add the name of a file"],
];

/**
 * The path that a path or a `file:` URL stands for.
 *
 * @throws {TypeError} If it is neither, or probably does not mean what it says.
 */
export function pathOf(given: string | URL): string {
  const text = given instanceof URL ? given.href : given;
  if (typeof text !== "string") throw new TypeError(`Cannot use ${String(text)} as a file: pass a path or a file: URL`);
  // Only the scheme is shown, because the rest may have a password.
  const scheme = /^[\s"']*((?!file:)[a-z][a-z\d+.-]+:(?=\/\/)|sqlite3?:|jdbc:)/i.exec(text)?.[1];
  if (scheme !== undefined || (given instanceof URL && given.protocol !== "file:")) {
    const remedy = /^postgres/i.test(scheme ?? "") ? "use PostgresStore" : "pass a path or a file: URL";
    throw new TypeError(`Cannot use a ${scheme ?? (given as URL).protocol} URL as a file: ${remedy}`);
  }
  const path = /^file:/i.test(text) ? pathOfUrl(text) : text;
  const mistake = PATH_MISTAKES.find(([pattern]) => pattern.test(path));
  if (mistake !== undefined) throw invalidPathError(text, mistake[1]);
  return path;
}

function pathOfUrl(url: string): string {
  if (url.slice("file:".length).startsWith(":memory:")) throw invalidPathError(url, MEMORY_STORE_ADVICE);
  if (!/^file:([/\\]|[a-z]:)/i.test(url)) {
    throw invalidPathError(url, 'a file: URL is absolute; remove "file:" for a relative path');
  }
  const parsed = URL.parse(url);
  if (parsed?.host !== "") {
    throw invalidPathError(url, 'after "file://" comes a host; write "file:///" or pass a plain path');
  }
  if (/[?#]/.test(url)) throw invalidPathError(url, "it has a query or a fragment; remove that, or pass a plain path");
  try {
    return decodeURIComponent(parsed.pathname).replace(/^\/(?=[a-z]:)/i, "");
  } catch {
    throw invalidPathError(url, 'it has a "%" that is not part of an escape; write "%25", or pass a plain path');
  }
}

function invalidPathError(given: string, why: string): TypeError {
  return new TypeError(`Cannot use ${JSON.stringify(given)} as a file: ${why}`);
}
