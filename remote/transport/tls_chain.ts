/**
 * Checks a server's certificates a second time, on Deno. If its TLS cannot parse one, it only compares the names
 * of the issuers with those in `ca`. If that is the server's own certificate, the server need not even have its key:
 * https://github.com/denoland/deno/pull/36248. Version 1 of X.509 is the usual cause, but not the only one, so every
 * chain is checked. Without `ca`, Deno has no names to compare, and refuses.
 * @module
 */

import { constants, type KeyObject, verify, X509Certificate } from "node:crypto";
import { checkServerIdentity, type ConnectionOptions, type DetailedPeerCertificate } from "node:tls";
import { textOf, unixMs, warnOnce } from "../../src/spi.ts";

/** Later certificates of a server are ignored, which bounds the work. */
const CHAIN_MAX = 16;

/** Returns the options of a client, with the check if the runtime needs it. The check can only refuse. */
export function withChainCheck(options: ConnectionOptions): ConnectionOptions {
  if (typeof Deno === "undefined" || options.ca === undefined) return options;
  const { ca, checkServerIdentity: checkName = checkServerIdentity } = options;
  const texts = [ca].flat().join("\n").split(/(?=-----BEGIN )/);
  const authorities = texts.flatMap((pem) => attempt(() => new X509Certificate(pem)) ?? []);
  authorities.forEach(warnOfVersion1);
  return {
    ...options,
    checkServerIdentity(host, peer) {
      try {
        checkChain(peer as DetailedPeerCertificate, authorities);
      } catch (cause) {
        const error = new Error(`the server's certificate cannot be verified: ${textOf(cause)}`);
        return Object.assign(error, { code: "CERT_SIGNATURE_FAILURE" });
      }
      return checkName(host, peer);
    },
  };
}

/** Throws unless the peer's certificate is one of the authorities, or correct signatures lead to it from one. */
function checkChain(peer: DetailedPeerCertificate, authorities: readonly X509Certificate[]): void {
  const sent = new Set([peer]);
  for (const { issuerCertificate: next } of sent) if (next && sent.size < CHAIN_MAX) sent.add(next);
  const own = parseStrictly(peer.raw);
  const others = [...sent].slice(1).flatMap(({ raw }) => attempt(() => parseStrictly(raw)) ?? []);
  // For version 3, Deno has checked the dates, by a clock that no test fakes.
  const isCurrent = ({ validFrom, validTo }: X509Certificate): boolean =>
    !isVersion1(own) || Date.parse(validFrom) <= unixMs() && unixMs() <= Date.parse(validTo);
  if (!isCurrent(own)) throw new Error(`it is valid only from ${own.validFrom} to ${own.validTo}, so renew it`);
  const trusted = new Set(authorities);
  for (const issuer of trusted) {
    if (issuer.raw.equals(own.raw) || hasSigned(issuer, own)) return warnOfVersion1(own);
    for (const other of others) if (other.ca && isCurrent(other) && hasSigned(issuer, other)) trusted.add(other);
  }
  throw new Error(
    "no trusted authority has signed it, or an intermediate certificate has expired or lacks CA:TRUE. " +
      "If an authority has a P-521 key, Deno needs its signatures made with openssl x509 -req -sha512",
  );
}

/** `X509Certificate` alone also accepts encodings for which Deno's TLS skips the proof of the key. */
function parseStrictly(raw: Uint8Array): X509Certificate {
  const certificate = new X509Certificate(raw);
  if (!certificate.raw.equals(raw)) throw new Error("it is malformed");
  // This connects to nothing. It runs the parser of Deno's TLS, in the mode that allows version 1.
  Deno.createHttpClient({ caCerts: [certificate.toString()] }).close();
  return certificate;
}

function hasSigned(issuer: X509Certificate, certificate: X509Certificate): boolean {
  // Each of the two misses some issuers that Deno's TLS accepts. They only select; the signature decides.
  if (!attempt(() => certificate.checkIssued(issuer) || certificate.issuer === issuer.subject)) return false;
  return attempt(() => certificate.verify(issuer.publicKey)) === true ||
    attempt(() => verifyParts(certificate, issuer.publicKey)) === true;
}

/** For what Deno's `X509Certificate.verify` lacks: RSA-PSS, P-521, and in early 2.9 a second hash for a curve. */
function verifyParts({ raw }: X509Certificate, key: KeyObject): boolean {
  // `parseStrictly` has ensured a DER sequence of the signed part, an algorithm and the signature.
  const inside = (at: number): number => at + 2 + Math.max(0, raw[at + 1]! - 0x80);
  const after = (at: number): number =>
    inside(at) + (raw[at + 1]! < 0x80 ? raw[at + 1]! : raw.readUIntBE(at + 2, raw[at + 1]! - 0x80));
  const signed = raw.subarray(inside(0), after(inside(0)));
  const signature = raw.subarray(inside(after(after(inside(0)))) + 1);
  return [256, 384, 512].some((bits) => {
    const pss = { key, padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: bits / 8 };
    return verify(`sha${bits}`, signed, key.asymmetricKeyType === "ec" ? key : pss, signature);
  });
}

/** `X509Certificate` does not tell the version. Version 3 has this field after two headers of at most 4 bytes. */
function isVersion1({ raw }: X509Certificate): boolean {
  return !raw.subarray(0, 13).includes("a003020102", 0, "hex");
}

function warnOfVersion1(certificate: X509Certificate): void {
  if (!isVersion1(certificate)) return;
  const name = attempt(() => certificate.subject.replaceAll("\n", ", ")) ?? certificate.serialNumber;
  const text = `The certificate "${name}" has X.509 version 1, so Deno accepts it from anybody who has a copy, even ` +
    "without its key. Issue it again with openssl x509 -req -extfile FILE, where FILE has subjectAltName=DNS:HOST, " +
    "or for an authority basicConstraints=critical,CA:TRUE";
  warnOnce("certificate-version", name, text);
}

function attempt<T>(act: () => T): T | undefined {
  try {
    return act();
  } catch {
    return undefined; // What cannot be read or verified earns no trust.
  }
}
