import text from "./cinema_rs_frames.tsv" with { type: "text" };

/** The rows of `cinema_rs_frames.tsv`: frames that were captured from a running Cinema-rs 0.1. */
export const capture: readonly string[][] = text.split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"))
  .map((line) => line.split("\t"));
