import type { LogRecord } from "@cinema/cinema";

/** One case in which a law does not hold. */
export interface Violation {
  readonly law: string;
  readonly text: string;
  /** The subjects whose lines explain the violation. */
  readonly about: readonly string[];
  /** How many lines the history had when the violation was found. */
  readonly lineCount: number;
}

interface Line {
  readonly at: number;
  readonly subject: string;
  readonly text: string;
}

const LINE_CHARS_MAX = 280;

/** The record of one run: what has happened, and which laws that breaks. */
export class History<Law extends string = string, Excuse extends string = string> {
  /** The virtual time. Whatever owns the run's clock sets this function. */
  now: () => number = () => 0;
  readonly violations: Violation[] = [];
  /** How often each case came up, so that a law which has judged nothing stands out. */
  readonly counts: Map<string, number> = new Map();
  /** The excuses that the run has needed. */
  readonly excuses: Set<string> = new Set();
  /** What the library has logged. */
  readonly logged: LogRecord[] = [];
  readonly #lines: Line[] = [];

  /** Adds a line. One whose subject is empty, such as a fault, is shown with every violation. */
  note(subject: string, text: string): void {
    this.#lines.push({ at: this.now(), subject, text });
  }

  count(name: string): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
  }

  /** Records a case that could break these laws, and that no excuse would let pass. */
  cover(...laws: Law[]): void {
    for (const law of laws) this.count(`covered: ${law}`);
  }

  /** Records that a public method has been called and has succeeded, as in `"Schedule.pause"`. */
  called(method: string): void {
    this.count(`called: ${method}`);
  }

  /** Records that a law is broken. The report shows the lines of the subjects in `about`. */
  violate(law: Law, text: string, ...about: string[]): void {
    this.violations.push({ law, text, about, lineCount: this.#lines.length });
  }

  /** Records that a law would be broken, were it not for an exception that the manual names. */
  excuse(excuse: Excuse): void {
    this.excuses.add(excuse);
    this.count(`excused: ${excuse}`);
  }

  /** The lines that lead up to a violation, or all lines. */
  lines(violation?: Violation): string[] {
    return this.#lines.slice(0, violation?.lineCount)
      .filter(({ subject }) => violation === undefined || subject === "" || violation.about.includes(subject))
      .map(({ at, subject, text }) => `${at.toFixed(1).padStart(10)} ${subject} ${text}`.slice(0, LINE_CHARS_MAX));
  }
}
