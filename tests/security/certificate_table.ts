// Right and wrong certificates, which ordinary openssl commands make at run time.

import { missingFlags } from "../support/permissions.ts";

/** What a peer shows, and the authorities that the other side trusts. */
export interface CertificateRow {
  readonly name: string;
  readonly cert: string;
  readonly key: string;
  readonly ca: string;
  readonly version: 1 | 3;
  /** Why the peer must be refused. The host matters only where a name is checked. */
  readonly fault: "chain" | "host" | undefined;
}

interface IssueOptions {
  readonly name?: string;
  readonly key?: string;
  readonly flags?: string;
}

export const HOST = "subjectAltName=DNS:localhost,IP:127.0.0.1";
export const AUTHORITY = "basicConstraints=critical,CA:TRUE";
export const CURVE = "ec -pkeyopt ec_paramgen_curve:";
const PAST = "-startdate 20200101000000Z -enddate 20210101000000Z";
const FUTURE = "-startdate 20900101000000Z -enddate 20910101000000Z";
const CONFIG = "[ca]\ndefault_ca=it\n[it]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nunique_subject=no\n" +
  "default_md=default\ndefault_days=30\npolicy=any\n[any]\ncommonName=supplied\n";

/** Registers a test that needs OpenSSL. Without it, or for the given reason, it is skipped, and its name says why. */
export function opensslTest(name: string, fn: (openssl: OpenSsl) => void | Promise<void>, whySkipped?: string): void {
  const why = missingFlags(["run"]) === "" && !hasOpenSsl() ? "needs OpenSSL" : whySkipped;
  Deno.test(why === undefined ? name : `${name} (skipped: ${why})`, { ignore: why !== undefined }, async () => {
    using openssl = new OpenSsl();
    await fn(openssl);
  });
}

function hasOpenSsl(): boolean {
  try {
    const { stdout } = new Deno.Command("openssl", { args: ["version"] }).outputSync();
    return new TextDecoder().decode(stdout).startsWith("OpenSSL");
  } catch {
    return false;
  }
}

/** Issues certificates in a temporary folder. */
export class OpenSsl implements Disposable {
  readonly folder: string = Deno.makeTempDirSync();
  #count = 0;

  constructor() {
    Deno.writeTextFileSync(`${this.folder}/index`, "");
    Deno.writeTextFileSync(`${this.folder}/config`, CONFIG);
  }

  /** Returns the id of a new certificate. Without extensions, OpenSSL before 3.2 makes version 1. */
  issue(issuer: string, extensions: string, options: IssueOptions = {}): string {
    const { name = "localhost", key = `${CURVE}P-256`, flags = "" } = options;
    const id = `c${this.#count++}`;
    const signer = issuer === "self" ? `-selfsign -keyfile ${id}.key` : `-cert ${issuer}.pem -keyfile ${issuer}.key`;
    Deno.writeTextFileSync(`${this.folder}/ext`, extensions);
    this.#run(`req -newkey ${key} -nodes -subj /CN=${name} -keyout ${id}.key -out csr`);
    const extfile = extensions && "-extfile ext";
    this.#run(`ca -batch -notext -config config -in csr ${signer} -out ${id}.pem ${extfile} ${flags}`);
    return id;
  }

  /** The texts of a chain, and of its first certificate's key. */
  read(...ids: string[]): { cert: string; key: string } {
    const text = (file: string): string => Deno.readTextFileSync(`${this.folder}/${file}`);
    return { cert: ids.map((id) => text(`${id}.pem`)).join(""), key: text(`${ids[0]}.key`) };
  }

  versionOf(id: string): 1 | 3 {
    return this.#run(`x509 -text -in ${id}.pem`).includes("Version: 1") ? 1 : 3;
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.folder, { recursive: true });
  }

  #run(line: string): string {
    const done = new Deno.Command("openssl", { args: line.trim().split(/ +/), cwd: this.folder }).outputSync();
    if (!done.success) throw new Error(`openssl ${line}: ${new TextDecoder().decode(done.stderr)}`);
    return new TextDecoder().decode(done.stdout);
  }
}

/** All roots have one name, as when the same commands are run for staging and for production. */
export function certificateTable(openssl: OpenSsl): CertificateRow[] {
  const root = openssl.issue("self", AUTHORITY, { name: "root" });
  const other = openssl.issue("self", AUTHORITY, { name: "root" });
  const p521 = openssl.issue("self", AUTHORITY, { name: "root", key: `${CURVE}P-521` });
  const otherP521 = openssl.issue("self", AUTHORITY, { name: "root", key: `${CURVE}P-521` });
  const middle = openssl.issue(root, AUTHORITY, { name: "middle" });
  const wrongMiddles = {
    "of another authority": openssl.issue(other, AUTHORITY, { name: "middle" }),
    "of another authority, which Deno cannot parse": openssl.issue(other, `${AUTHORITY},pathlen:999`, { name: "m" }),
    "that has expired": openssl.issue(root, AUTHORITY, { name: "middle", flags: PAST }),
    "that is no authority": openssl.issue(root, "basicConstraints=CA:FALSE", { name: "middle" }),
  };
  const rows: CertificateRow[] = [];
  for (const extensions of [HOST, ""]) {
    const issue = (issuer: string, flags = ""): string => openssl.issue(issuer, extensions, { flags });
    const right = issue(root);
    const version = openssl.versionOf(right);
    const add = (name: string, fault: CertificateRow["fault"], chain: string[], trusted = root): void => {
      const ca = openssl.read(trusted).cert;
      rows.push({ name: `version ${version}, ${name}`, ...openssl.read(...chain), ca, version, fault });
    };
    add("the right authority", undefined, [right]);
    add("another authority", "chain", [right], other);
    add("another authority that is sent along", "chain", [issue(other), other]);
    add("P-521 with SHA-256", undefined, [issue(p521, "-md sha256")], p521);
    add("another authority with P-521", "chain", [issue(otherP521, "-md sha256")], p521);
    add("expired", "chain", [issue(root, PAST)]);
    add("not yet valid", "chain", [issue(root, FUTURE)]);
    add("another host", "host", [openssl.issue(root, extensions && "subjectAltName=DNS:other", { name: "other" })]);
    add("the right intermediate", undefined, [issue(middle), middle]);
    for (const [name, id] of Object.entries(wrongMiddles)) add(`an intermediate ${name}`, "chain", [issue(id), id]);
  }
  return rows;
}
