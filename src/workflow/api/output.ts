/**
 * The public types of a workflow's output stream.
 * @module
 */

/** Options for {@linkcode WorkflowRef.output}. */
export interface OutputOptions {
  /**
   * The `cursor` of the item to resume after.
   *
   * @default {from the beginning}
   */
  readonly after?: string | undefined;
  /** A signal that fails the stream with its abort reason. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * An item of {@linkcode WorkflowRef.output}, by `type`. Its `cursor` resumes after it, on any node.
 *
 * - `"begun"`: an attempt of `step` has started writing. Discard what this step has written before;
 * - `"wrote"`: the next `chunks` of that attempt;
 * - `"reset"`: the output has expired or was erased, or the store was restored. Discard all of it, and the cursor;
 * - `"ended"`: the workflow is over, with a `result` or a `rejection`. The stream then closes.
 *
 * @typeParam R The result.
 */
export type OutputItem<R> =
  | { readonly type: "begun"; readonly step: string; readonly cursor: string }
  | { readonly type: "wrote"; readonly step: string; readonly chunks: readonly unknown[]; readonly cursor: string }
  | { readonly type: "reset"; readonly cursor?: undefined }
  | { readonly type: "ended"; readonly result: R; readonly rejection?: undefined; readonly cursor: string }
  | {
    readonly type: "ended";
    readonly result?: undefined;
    readonly rejection: { readonly message: string; readonly detail: unknown };
    readonly cursor: string;
  };
