/**
 * Lets Node.js run the library's source, by the import map that `IMPORT_MAP` names. The packages of npm are installed
 * beside that map.
 * @module
 */

import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import process from "node:process";
import { pathToFileURL } from "node:url";

const mapUrl = pathToFileURL(process.env["IMPORT_MAP"]!);
const { imports }: { imports: Record<string, string> } = JSON.parse(readFileSync(mapUrl, "utf8"));

registerHooks({
  resolve(specifier, context, next) {
    if (imports[specifier]?.startsWith("file:")) return next(imports[specifier], context);
    const isPackage = Object.keys(imports).some((name) => `${specifier}/`.startsWith(`${name}/`));
    return next(specifier, isPackage ? { ...context, parentURL: mapUrl.href } : context);
  },
});
