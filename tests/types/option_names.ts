// A list of options has exactly the names of its type.

import { optionNames } from "../../src/actor/spi.ts";

const list = optionNames<{ a?: number; b: string }>();
list("a", "b");
// @ts-expect-error: "a" is missing.
list("b");
// @ts-expect-error: "c" is no option.
list("a", "b", "c");
