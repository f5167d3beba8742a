// Reads PEM blocks from base64 byte fields, and checks the outermost structure of the DER inside them.
import { base64Bytes, decodePem, type PemBlock } from "@triarch/apimachinery";
import { type DerElement, elementAt, elementsOf } from "./der.ts";

const sequenceTag = 0x30;
const bitStringTag = 0x03;
const integerTag = 0x02;
const versionTag = 0xa0;
const requestLabel = "CERTIFICATE REQUEST";
/** The object identifier 2.5.4.10 (organizationName). */
const organizationName = "55040a";

/**
 * Returns the PEM blocks of a byte field.
 *
 * @param field base64, as in the JSON field
 */
export function pemBlocks(field: string): readonly PemBlock[] {
  return decodePem(new TextDecoder("latin1").decode(base64Bytes(field)));
}

/** Returns an error message unless the field holds a certificate request. */
export function requestProblem(field: string): string | undefined {
  const first = pemBlocks(field)[0];
  if (first?.label !== requestLabel) return `PEM block type must be ${requestLabel}`;
  return isSigned(first.bytes) ? undefined : "asn1: structure error: not a signed structure";
}

/** Returns an error message unless the field holds one or more certificates and no other PEM block. */
export function certificatesProblem(field: string): string | undefined {
  const blocks = pemBlocks(field);
  for (const { label, hasHeaders, bytes } of blocks) {
    if (label !== "CERTIFICATE") return `only CERTIFICATE PEM blocks are allowed, found ${JSON.stringify(label)}`;
    if (hasHeaders) return "no PEM block headers are permitted";
    if (bytes.length === 0) return "found CERTIFICATE PEM block containing 0 certificates";
    const problem = certificateProblem(bytes);
    if (problem !== undefined) return problem;
  }
  return blocks.length === 0 ? "must contain at least one CERTIFICATE PEM block" : undefined;
}

/** The elements that a certificate's signed content starts with, after an optional version. */
const certificateParts = [
  [integerTag, "serial number"],
  [sequenceTag, "signature algorithm identifier"],
  [sequenceTag, "issuer"],
  [sequenceTag, "validity"],
  // Go's message for the subject names the issuer.
  [sequenceTag, "issuer"],
  [sequenceTag, "spki"],
] as const;

/** Checks the outline of a certificate, and not the content of its names, times or key. */
export function certificateProblem(bytes: Uint8Array): string | undefined {
  const [content] = isSigned(bytes) ? elementsOf(bytes, elementAt(bytes, 0)?.start ?? 0, bytes.length) : [];
  if (content === undefined) return "x509: malformed certificate";
  const elements = elementsOf(bytes, content.start, content.end);
  const start = elements[0]?.tag === versionTag ? 1 : 0;
  const missing = certificateParts.find(([tag], i) => elements[start + i]?.tag !== tag);
  return missing === undefined ? undefined : `x509: malformed ${missing[1]}`;
}

/** Returns an error message unless the field holds at least one certificate for a CA bundle. */
export function authorityProblem(field: string): string | undefined {
  const blocks = pemBlocks(field);
  const certificates = blocks.filter(({ label, hasHeaders }) => label === "CERTIFICATE" && !hasHeaders);
  if (certificates.some(({ bytes }) => isSigned(bytes))) return undefined;
  const why =
    blocks.length === 0
      ? "unable to parse bytes as PEM block"
      : certificates.length === 0
        ? "no valid certificate authority data seen"
        : "failed to parse certificate: x509: malformed certificate";
  return `unable to load root certificates: ${why}`;
}

/** Returns the organizations in the subject of a PKCS #10 request, or nothing if the field is not a request. */
export function requestedOrganizations(field: string): readonly string[] {
  const first = pemBlocks(field)[0];
  if (first?.label !== requestLabel || !isSigned(first.bytes)) return [];
  const { bytes } = first;
  const inside = ({ start, end }: DerElement): readonly DerElement[] => elementsOf(bytes, start, end);
  // The signed content holds a version and then the subject, which is a sequence of sets of (type, value) pairs.
  const [request] = elementsOf(bytes, 0, bytes.length).flatMap(inside);
  const subject = request === undefined ? undefined : inside(request)[1];
  const pairs = subject === undefined ? [] : inside(subject).flatMap(inside).map(inside);
  return pairs.flatMap(([type, value]) => {
    if (type === undefined || value === undefined) return [];
    const isOrganization = bytes.subarray(type.start, type.end).toHex() === organizationName;
    return isOrganization ? [new TextDecoder().decode(bytes.subarray(value.start, value.end))] : [];
  });
}

/**
 * Checks X.509's outer structure: a sequence of the signed content, the algorithm and the signature, with nothing
 * after.
 */
function isSigned(bytes: Uint8Array): boolean {
  const outer = elementAt(bytes, 0);
  if (outer?.tag !== sequenceTag || outer.end !== bytes.length) return false;
  const [content, algorithm, signature] = elementsOf(bytes, outer.start, outer.end);
  const inOrder = content?.tag === sequenceTag && algorithm?.tag === sequenceTag && signature?.tag === bitStringTag;
  return inOrder && signature.end === outer.end;
}
