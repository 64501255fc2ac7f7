import { systemClock } from "@cinema/cinema";

/** Calls `act` until it works, or fails after some tries. */
export async function retried<T>(act: () => T, triesMax = 100): Promise<Awaited<T>> {
  for (let tries = 1;; tries++) {
    try {
      return await act();
    } catch (error) {
      if (tries === triesMax) throw error;
      await new Promise<void>((resolve) => void systemClock.schedule(100, resolve));
    }
  }
}
