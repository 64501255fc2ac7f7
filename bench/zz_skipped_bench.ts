// Its name makes this file the last one of `deno bench`, so that it can say how many files were skipped.

import { reportSkipped } from "./permissions.ts";

reportSkipped("files of benchmarks", "bench");
