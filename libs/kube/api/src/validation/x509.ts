// Reads the parts of X.509 certificates (RFC 5280) and PKCS #10 requests (RFC 2986) that validation needs. It verifies
// no signature, and of the extensions it reads only the basic constraints and the alternative names.
import { parseTime } from "@triarch/apimachinery";
import { elementAt } from "./der.ts";

export type PublicKey = { readonly info: Uint8Array } & (
  | { readonly kind: "rsa"; readonly modulusBits: number }
  | { readonly kind: "ecdsa"; readonly curve: string }
  | { readonly kind: "ed25519" | "unknown" }
);

export interface Certificate {
  readonly publicKey: PublicKey;
  readonly notBeforeMs: number;
  readonly notAfterMs: number;
  readonly isCa: boolean;
  readonly dnsNames: readonly string[];
  readonly emailAddresses: readonly string[];
}

export interface SigningRequest {
  readonly publicKey: PublicKey;
  readonly signedBytes: Uint8Array;
  readonly signature: Uint8Array;
  /** Undefined if Go does not know the algorithm. */
  readonly scheme: SignatureScheme | undefined;
}

export interface SignatureScheme {
  readonly keyKind: PublicKey["kind"];
  /** Absent for Ed25519. */
  readonly hash?: string;
  readonly isPss?: true;
}

interface Element {
  readonly tag: number;
  readonly content: Uint8Array;
  /** With the tag and the length. */
  readonly encoded: Uint8Array;
}

const tags = {
  boolean: 1,
  integer: 2,
  bits: 3,
  octets: 4,
  oid: 6,
  utcTime: 0x17,
  time: 0x18,
  sequence: 0x30,
  set: 0x31,
};
const [firstExplicitTag, extensionsTag, emailTag, dnsTag] = [0xa0, 0xa3, 0x81, 0x82];

// Object identifiers, as the hexadecimal form of their content.
const [rsaKey, rsaPss, ecKey, ed25519] = ["2a864886f70d010101", "2a864886f70d01010a", "2a8648ce3d0201", "2b6570"];
const [basicConstraints, alternativeNames] = ["551d13", "551d11"];
const curves = new Map([
  ["2b81040021", "P-224"],
  ["2a8648ce3d030107", "P-256"],
  ["2b81040022", "P-384"],
  ["2b81040023", "P-521"],
]);
const pssHashes = new Map([
  ["608648016503040201", "sha256"],
  ["608648016503040202", "sha384"],
  ["608648016503040203", "sha512"],
]);
const schemes = new Map<string, SignatureScheme>([
  ["2a864886f70d010105", { keyKind: "rsa", hash: "sha1" }],
  ["2a864886f70d01010b", { keyKind: "rsa", hash: "sha256" }],
  ["2a864886f70d01010c", { keyKind: "rsa", hash: "sha384" }],
  ["2a864886f70d01010d", { keyKind: "rsa", hash: "sha512" }],
  ["2a8648ce3d0401", { keyKind: "ecdsa", hash: "sha1" }],
  ["2a8648ce3d040302", { keyKind: "ecdsa", hash: "sha256" }],
  ["2a8648ce3d040303", { keyKind: "ecdsa", hash: "sha384" }],
  ["2a8648ce3d040304", { keyKind: "ecdsa", hash: "sha512" }],
  [ed25519, { keyKind: "ed25519" }],
]);

class MalformedError extends Error {
  override readonly name = "MalformedError";
}

/** @returns undefined if the bytes are not a certificate */
export function readCertificate(der: Uint8Array): Certificate | undefined {
  return unlessMalformed(() => {
    const { content, algorithm } = signedParts(der);
    const fields = childrenOf(content);
    const [serial, innerAlgorithm, issuer, validity, subject, key, ...rest] =
      fields[0]?.tag === firstExplicitTag ? fields.slice(1) : fields;
    const isNegative = (contentOf(serial, tags.integer)[0] ?? 0x80) >= 0x80;
    check(!isNegative && contentOf(innerAlgorithm, tags.sequence).toHex() === algorithm.content.toHex());
    checkName(issuer);
    checkName(subject);
    const [notBefore, notAfter] = childrenOf(validity);
    const extensions = extensionsOf(rest.find(({ tag }) => tag === extensionsTag));
    const [caFlag] = extensions.has(basicConstraints) ? childrenOf(only(extensions.get(basicConstraints))) : [];
    const names = extensions.has(alternativeNames) ? childrenOf(only(extensions.get(alternativeNames))) : [];
    const namesOf = (wanted: number): string[] => names.filter(({ tag }) => tag === wanted).map(asciiOf);
    return {
      publicKey: publicKeyOf(key),
      notBeforeMs: timeOf(notBefore),
      notAfterMs: timeOf(notAfter),
      isCa: caFlag?.tag === tags.boolean && caFlag.content[0] === 0xff,
      dnsNames: namesOf(dnsTag),
      emailAddresses: namesOf(emailTag),
    };
  });
}

/** @returns undefined if the bytes are not a PKCS #10 request */
export function readSigningRequest(der: Uint8Array): SigningRequest | undefined {
  return unlessMalformed(() => {
    const { content, algorithm, signature } = signedParts(der);
    const [version, subject, key, attributes] = childrenOf(content);
    check(version?.tag === tags.integer && attributes?.tag === firstExplicitTag);
    checkName(subject);
    return { publicKey: publicKeyOf(key), signedBytes: content.encoded, signature, scheme: schemeOf(algorithm) };
  });
}

function signedParts(der: Uint8Array): { content: Element; algorithm: Element; signature: Uint8Array } {
  const [content, algorithm, signature] = childrenOf(only(der));
  check(content !== undefined && algorithm?.tag === tags.sequence);
  return { content, algorithm, signature: contentOf(signature, tags.bits).subarray(1) };
}

function schemeOf(algorithm: Element): SignatureScheme | undefined {
  const [oid, parameters] = childrenOf(algorithm);
  if (oidOf(oid) !== rsaPss) return schemes.get(oidOf(oid));
  const hashField = childrenOf(parameters).find(({ tag }) => tag === firstExplicitTag);
  const hash = hashField && pssHashes.get(oidOf(childrenOf(only(hashField.content))[0]));
  return hash === undefined ? undefined : { keyKind: "rsa", hash, isPss: true };
}

function publicKeyOf(keyInfo: Element | undefined): PublicKey {
  check(keyInfo !== undefined);
  const [algorithm, bits] = childrenOf(keyInfo);
  const [oid, parameters] = childrenOf(algorithm);
  const [info, key] = [keyInfo.encoded, contentOf(bits, tags.bits).subarray(1)];
  switch (oidOf(oid)) {
    case rsaKey: {
      const modulus = contentOf(childrenOf(only(key))[0], tags.integer);
      return { info, kind: "rsa", modulusBits: 8 * (modulus.length - (modulus[0] === 0 ? 1 : 0)) };
    }
    case ecKey: {
      const curve = curves.get(oidOf(parameters));
      // Go accepts only uncompressed points.
      check(curve !== undefined && key[0] === 4);
      return { info, kind: "ecdsa", curve };
    }
    case ed25519:
      check(parameters === undefined && key.length === 32);
      return { info, kind: "ed25519" };
    default:
      return { info, kind: "unknown" };
  }
}

/** The values by object identifier. None may appear twice. */
function extensionsOf(field: Element | undefined): ReadonlyMap<string, Uint8Array> {
  const all = field === undefined ? [] : childrenOf(only(field.content)).map((extension) => childrenOf(extension));
  const values = new Map(all.map((parts) => [oidOf(parts[0]), contentOf(parts.at(-1), tags.octets)]));
  check(values.size === all.length);
  return values;
}

/** A name is a sequence of sets of (type, value) pairs. */
function checkName(name: Element | undefined): void {
  for (const pair of childrenOf(name).flatMap((set) => childrenOf(set, tags.set))) {
    const [type, value] = childrenOf(pair);
    check(type?.tag === tags.oid && value !== undefined);
  }
}

function timeOf(time: Element | undefined): number {
  check(time?.tag === tags.utcTime || time?.tag === tags.time);
  const digits = asciiOf(time);
  const century = time.tag === tags.time ? "" : digits < "50" ? "20" : "19";
  const text = (century + digits).replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)Z$/, "$1-$2-$3T$4:$5:$6Z");
  const ms = parseTime(text);
  check(ms !== undefined);
  return ms;
}

function childrenOf(parent: Element | undefined, tag = tags.sequence): readonly Element[] {
  return elementsIn(contentOf(parent, tag));
}

function only(bytes: Uint8Array | undefined): Element {
  const [element, ...more] = bytes === undefined ? [] : elementsIn(bytes);
  check(element !== undefined && more.length === 0);
  return element;
}

function elementsIn(bytes: Uint8Array): readonly Element[] {
  const elements: Element[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const found = elementAt(bytes, offset);
    check(found !== undefined);
    const { tag, start, end } = found;
    elements.push({ tag, content: bytes.subarray(start, end), encoded: bytes.subarray(offset, end) });
    offset = end;
  }
  return elements;
}

function contentOf(element: Element | undefined, tag: number): Uint8Array {
  check(element?.tag === tag);
  return element.content;
}

function oidOf(element: Element | undefined): string {
  return contentOf(element, tags.oid).toHex();
}

function asciiOf({ content }: Element): string {
  check(content.every((byte) => byte < 0x80));
  return new TextDecoder().decode(content);
}

function check(condition: boolean): asserts condition {
  if (!condition) throw new MalformedError();
}

function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}
