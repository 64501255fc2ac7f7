/**
 * Finds the certificate authority that the environment names for PostgreSQL.
 * @module
 */

import { readFileSync } from "node:fs";
import process from "node:process";

const VARIABLE = "PGSSLROOTCERT";

/**
 * The value for `sslrootcert`, if the variable can be read without a prompt. No default file is read.
 *
 * @throws {TypeError} If the file cannot be read without a prompt. The server would otherwise go unchecked.
 */
export function rootCertificate(): string | undefined {
  const path = isGranted({ name: "env", variable: VARIABLE }) ? process.env[VARIABLE] : undefined;
  if (!path) return undefined;
  if (path === "system" || isReadable(path)) return path;
  throw new TypeError(
    `Cannot read ${path}, which ${VARIABLE} names: check that the file exists, and on Deno allow it with --allow-read`,
  );
}

function isReadable(path: string): boolean {
  if (!isGranted({ name: "read", path })) return false;
  try {
    readFileSync(path);
    return true;
  } catch {
    return false;
  }
}

function isGranted(permission: Deno.PermissionDescriptor): boolean {
  return typeof Deno === "undefined" || Deno.permissions.querySync(permission).state === "granted";
}
