import { delay } from "./delay.ts";

/** Options of {@linkcode retry}. */
export interface RetryOptions {
  /** How often the function is called at most. The default is 5. */
  maxAttempts?: number;
  /** The first delay in milliseconds. The default is 1,000. */
  minTimeout?: number;
  /** The longest delay in milliseconds. The default is 60,000. */
  maxTimeout?: number;
  /** The factor from one delay to the next. The default is 2. */
  multiplier?: number;
  /** The largest fraction by which a delay is randomly shortened. The default is 1. */
  jitter?: number;
  /** Whether an error allows another attempt. By default, every error does. */
  isRetriable?: (err: unknown) => boolean;
}

/** All attempts have failed. The `cause` is the error of the last one. */
export class RetryError extends Error {
  override name = "RetryError";

  constructor(cause: unknown, attempts: number) {
    super(`All ${attempts} attempts have failed`, { cause });
  }
}

/** Calls `fn` until it succeeds, with exponential backoff. An error that is not retriable is thrown unchanged. */
export async function retry<T>(fn: (() => Promise<T>) | (() => T), options: RetryOptions = {}): Promise<T> {
  const { maxAttempts = 5, minTimeout = 1_000, maxTimeout = 60_000, multiplier = 2, jitter = 1, isRetriable } = options;
  if (!Number.isInteger(maxAttempts) || maxAttempts < 1) throw new RangeError("maxAttempts must be a positive integer");
  for (let attempt = 1;; attempt++) {
    try {
      return await fn();
    } catch (error) {
      if (isRetriable !== undefined && !isRetriable(error)) throw error;
      if (attempt >= maxAttempts) throw new RetryError(error, maxAttempts);
    }
    const longestMs = Math.min(minTimeout * multiplier ** (attempt - 1), maxTimeout);
    await delay(longestMs - longestMs * jitter * Math.random());
  }
}
