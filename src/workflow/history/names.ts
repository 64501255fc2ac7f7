/**
 * The names of commands, which are stored. A name is the label that the code gives, such as `pay`. If the code repeats
 * a label, the later names have a number, as in `pay#2`. The label of a `sleep` or a `receive` begins with `~`.
 * @module
 */

const WAIT_SIGN = "~";
const NUMBER_SIGN = "#";

/** Adds the prefix that marks the stored label of a `sleep` or `receive`. */
export function waitLabel(text: string): string {
  return WAIT_SIGN + text;
}

/** A name or a label as users see it. */
export function shownName(name: string): string {
  return name.startsWith(WAIT_SIGN) ? name.slice(WAIT_SIGN.length) : name;
}

/** The label of a command within a branch of `race` or `map`, as in `map.3/mail` and `~map.3/sleep`. */
export function labelInBranch(prefix: string, label: string, isWait: boolean): string {
  return isWait ? waitLabel(prefix + shownName(label)) : prefix + label;
}

/** A name without its branches and its number, so that `map.3/mail#2` is `mail` in every workflow and branch. */
export function plainNameOf(name: string): string {
  return labelOf(name).replace(/(?<=^|^undo )(?:(?:map|race)(?:#\d+)?\.\d+\/)+/, "");
}

/** Returns the name for a repeated label, such as `pay#2`. */
export function numberedName(label: string, number: number): string {
  return `${label}${NUMBER_SIGN}${number}`;
}

/** Strips the number from a name such as `pay#2`. */
export function labelOf(name: string): string {
  // Most names have no number, and V8 finds that out much faster with `includes` than with `lastIndexOf`.
  if (!name.includes(NUMBER_SIGN)) return name;
  const at = name.lastIndexOf(NUMBER_SIGN);
  const digits = [...name.slice(at + 1)];
  const hasNumber = digits.length > 0 && digits.every((digit) => digit >= "0" && digit <= "9");
  return hasNumber ? name.slice(0, at) : name;
}

/** Extracts the number from a name such as `pay#2`. */
export function numberOf(name: string): number {
  return Number(name.slice(name.lastIndexOf(NUMBER_SIGN) + NUMBER_SIGN.length));
}

/** The stored name for one that a user has given. The first use of a label has no number, but users may say `pay#1`. */
export function storedName(given: string): string {
  const label = labelOf(given);
  return given === numberedName(label, 1) ? label : given;
}
