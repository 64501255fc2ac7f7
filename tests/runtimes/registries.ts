// Stand-ins for JSR and npm on the loopback, which serve the package as it would be published.

import { createHash } from "node:crypto";
import { pack } from "../support/pack.ts";

/** Installers may pass over a version that is only minutes old. */
const PUBLISHED_AT = "2026-01-01T00:00:00.000Z";

/** The fields of a `deno.json` that JSR reads. */
interface PackageConfig {
  readonly name: string;
  readonly version: string;
  readonly exports: Readonly<Record<string, string>>;
}

/** A server for files by their paths. */
export class Registry implements AsyncDisposable {
  readonly #files = new Map<string, BlobPart>();
  readonly #server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen: () => {} }, (request) => {
    const body = this.#files.get(decodeURIComponent(new URL(request.url).pathname.slice(1)));
    return body === undefined ? new Response("{}", { status: 404 }) : new Response(new Blob([body]));
  });
  readonly url: string = `http://127.0.0.1:${this.#server.addr.port}/`;
  /** Sends npm and Bun here for this package, and for no other. */
  readonly npmrc: string = `@cinema:registry=${this.url}\n`;

  /** Offers the sources as JSR does. */
  async offerSources(): Promise<void> {
    const files = await pack();
    this.#offerPackage(JSON.parse(files["deno.json"]!), files);
  }

  /** Offers the stand-ins for `@std` as JSR offers the real packages. */
  async offerStd(): Promise<void> {
    for (const name of ["assert", "async", "streams"]) {
      const folder = new URL(`../../.ci/std/${name}/`, import.meta.url);
      const files: Record<string, string> = {};
      for await (const file of Deno.readDir(folder)) {
        files[file.name] = await Deno.readTextFile(new URL(file.name, folder));
      }
      this.#offerPackage({ name: `@std/${name}`, version: "1.0.0", exports: { ".": "./mod.ts" } }, files);
    }
  }

  #offerPackage({ name, version, exports }: PackageConfig, files: Readonly<Record<string, string>>): void {
    const manifest: Record<string, unknown> = {};
    for (const [path, text] of Object.entries(files)) {
      const bytes = new TextEncoder().encode(text);
      this.#files.set(`${name}/${version}/${path}`, bytes);
      manifest[`/${path}`] = {
        size: bytes.length,
        checksum: `sha256-${createHash("sha256").update(bytes).digest("hex")}`,
      };
    }
    const versions = { [version]: { createdAt: PUBLISHED_AT } };
    this.#files.set(`${name}/meta.json`, JSON.stringify({ latest: version, versions }));
    this.#files.set(`${name}/${version}_meta.json`, JSON.stringify({ manifest, exports }));
  }

  /** Offers an archive as npm does; `packageJson` is the text of the one in it. */
  offerArchive(packageJson: string, archive: Uint8Array<ArrayBuffer>): void {
    const manifest = JSON.parse(packageJson);
    const { name, version } = manifest;
    const integrity = `sha512-${createHash("sha512").update(archive).digest("base64")}`;
    const versions = { [version]: { ...manifest, dist: { tarball: `${this.url}package.tgz`, integrity } } };
    const time = { [version]: PUBLISHED_AT };
    this.#files.set(name, JSON.stringify({ name, "dist-tags": { latest: version }, versions, time }));
    this.#files.set("package.tgz", archive);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#server.shutdown();
  }
}
