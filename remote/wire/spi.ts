/**
 * The I/O-free decoding utilities that `cluster/wire/` may use. The package does not export this module.
 * @module
 */
export { DELIMITED, FIXED32, malformed, Reader, VARINT } from "./reader.ts";
export { StringCache } from "./string_cache.ts";
