/**
 * Compiles the package into `dist/`, where the repository's `package.json` expects it: `deno task dist`.
 *
 * @module
 */

import { rm } from "node:fs/promises";
import { compile } from "./compile.ts";

await rm("dist", { recursive: true, force: true });
await compile("dist");
await rm("dist/package.json");
