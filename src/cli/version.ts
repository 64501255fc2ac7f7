/** The version of the package. A test keeps it equal to that in `deno.json`, which an installed package lacks. */
export const VERSION = "0.1.0";
