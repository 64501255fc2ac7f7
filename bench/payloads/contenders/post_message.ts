// A web worker that posts each message back. Nothing is transferred, because Cinema's caller keeps its value too.

import type { Call } from "../contender.ts";

export function connect(): Call {
  const worker = new Worker("data:text/javascript,onmessage=({data})=>postMessage(data)", { type: "module" });
  let answer: (value: unknown) => void;
  worker.onmessage = ({ data }) => answer(data.value);
  return (_, value) =>
    new Promise((resolve) => {
      answer = resolve;
      worker.postMessage({ value });
    });
}
