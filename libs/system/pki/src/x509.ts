// The only module that imports the X.509 library. `certificates.ts` loads it on demand and documents its operations.
import "reflect-metadata";
import * as x509 from "@peculiar/x509";
import { createPrivateKey, createPublicKey, randomBytes, webcrypto } from "node:crypto";
import { backdateMs } from "./certificate-info.ts";
import {
  type CaRequest,
  type CertificateNames,
  type CertificateRequest,
  type CsrInfo,
  dayMs,
  type KeyPair,
  type Validity,
} from "./certificates.ts";

x509.cryptoProvider.set(webcrypto);

type Purpose = Omit<CertificateRequest, keyof CertificateNames>;

interface Holder {
  readonly subject: x509.Name;
  readonly alternativeNames: readonly x509.Extension[];
}

/** Creates the certificate of a new CA. */
export async function selfSign(keyPem: string, request: CaRequest): Promise<string> {
  const { keys, signingAlgorithm } = await importKeys(keyPem);
  const { keyCertSign, cRLSign, digitalSignature } = x509.KeyUsageFlags;
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...serialAndDates(request),
    name: holderOf(request).subject,
    signingAlgorithm,
    keys,
    extensions: [
      // No path length limit, so that it can certify its successor.
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(keyCertSign | cRLSign | digitalSignature, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return certificate.toString("pem");
}

/** Signs a CA's certificate again with new dates. */
export async function extendCa(ca: KeyPair, validity: Validity): Promise<string> {
  const { subjectName, extensions } = new x509.X509Certificate(ca.certificatePem);
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...serialAndDates(validity),
    ...(await importKeys(ca.keyPem)),
    name: subjectName,
    // With the id of another issuer's key, OpenSSL would not take it for self-signed.
    extensions: extensions.filter((extension) => !(extension instanceof x509.AuthorityKeyIdentifierExtension)),
  });
  return certificate.toString("pem");
}

/** Certifies another CA's name and key. */
export async function signCa(ca: KeyPair, successorPem: string, nowMs: number): Promise<string> {
  const [issuer, successor] = [new x509.X509Certificate(ca.certificatePem), new x509.X509Certificate(successorPem)];
  const { keys, signingAlgorithm } = await importKeys(ca.keyPem);
  const keyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const certificate = await x509.X509CertificateGenerator.create({
    ...serialAndDates({ nowMs, validityDays: (successor.notAfter.getTime() - nowMs) / dayMs }),
    subject: successor.subjectName,
    issuer: issuer.subjectName,
    publicKey: successor.publicKey,
    signingKey: keys.privateKey,
    signingAlgorithm,
    extensions: [
      ...successor.extensions,
      ...(keyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(keyId)]),
    ],
  });
  return certificate.toString("pem");
}

/** The number of CAs that may follow this one in a chain; undefined if there is no limit. */
export function pathLengthOf(caPem: string): number | undefined {
  return new x509.X509Certificate(caPem).getExtension(x509.BasicConstraintsExtension)?.pathLength;
}

/** Certifies the public half of a private key. */
export async function signKey(ca: KeyPair, keyPem: string, request: CertificateRequest): Promise<string> {
  const publicKey = new x509.PublicKey(createPublicKey(keyPem).export({ type: "spki", format: "der" }));
  return signLeaf(ca, publicKey, holderOf(request), request);
}

/** Certifies a CSR's key under the given names. */
export async function signCsrKey(ca: KeyPair, csrPem: string, request: CertificateRequest): Promise<string> {
  return signLeaf(ca, (await verifiedCsr(csrPem)).publicKey, holderOf(request), request);
}

/** Certifies a CSR's key under its own names. Other requested extensions, such as the CA flag, are dropped. */
export async function signCsrNames(ca: KeyPair, csrPem: string, purpose: Purpose): Promise<string> {
  const csr = await verifiedCsr(csrPem);
  return signLeaf(ca, csr.publicKey, { subject: csr.subjectName, alternativeNames: alternativeNamesOf(csr) }, purpose);
}

/** Creates a CSR. */
export async function buildCsr(keyPem: string, names: CertificateNames): Promise<string> {
  const { subject, alternativeNames } = holderOf(names);
  const csr = await x509.Pkcs10CertificateRequestGenerator.create({
    ...(await importKeys(keyPem)),
    name: subject,
    extensions: [...alternativeNames],
  });
  return csr.toString("pem");
}

/** Verifies a CSR and lists its names. */
export async function describeCsr(csrPem: string): Promise<CsrInfo> {
  const csr = await verifiedCsr(csrPem);
  const names = alternativeNamesOf(csr).flatMap((extension) => extension.names.items);
  return {
    commonName: csr.subjectName.getField("CN")[0] ?? "",
    organizations: csr.subjectName.getField("O"),
    dnsNames: names.filter(({ type }) => type === "dns").map(({ value }) => value),
    ipAddresses: names.filter(({ type }) => type === "ip").map(({ value }) => value),
    otherNames: names.filter(({ type }) => type !== "dns" && type !== "ip").map(({ value }) => value),
  };
}

async function verifiedCsr(csrPem: string): Promise<x509.Pkcs10CertificateRequest> {
  let csr: x509.Pkcs10CertificateRequest;
  try {
    csr = new x509.Pkcs10CertificateRequest(csrPem);
  } catch (error) {
    throw new Error("the certificate signing request is not a PEM-encoded PKCS#10 request", { cause: error });
  }
  if (!(await csr.verify())) throw new Error("the certificate signing request has an invalid signature");
  // The approver and the authenticator could otherwise each pick a different one.
  if (csr.subjectName.getField("CN").length > 1)
    throw new Error("the certificate signing request has more than one common name");
  return csr;
}

function alternativeNamesOf(csr: x509.Pkcs10CertificateRequest): x509.SubjectAlternativeNameExtension[] {
  return csr.extensions.filter((extension) => extension instanceof x509.SubjectAlternativeNameExtension);
}

async function signLeaf(ca: KeyPair, publicKey: x509.PublicKey, holder: Holder, purpose: Purpose): Promise<string> {
  const issuer = parsedIssuer(ca.certificatePem);
  if (issuer.notAfter.getTime() <= purpose.nowMs) {
    throw new Error(
      `the CA "${issuer.subject}" expired at ${issuer.notAfter.toISOString()}; check the clock or renew the CA`,
    );
  }
  const { keys, signingAlgorithm } = await importKeys(ca.keyPem);
  const keyId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const certificate = await x509.X509CertificateGenerator.create({
    ...serialAndDates(purpose, issuer.notAfter.getTime()),
    subject: holder.subject,
    issuer: issuer.subjectName,
    publicKey,
    signingKey: keys.privateKey,
    signingAlgorithm,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature | x509.KeyUsageFlags.keyEncipherment, true),
      new x509.ExtendedKeyUsageExtension(purpose.usages.map((usage) => (usage === "client" ? clientAuth : serverAuth))),
      ...(keyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(keyId)]),
      ...holder.alternativeNames,
    ],
  });
  return certificate.toString("pem");
}

/** A server has three CAs. Past this, the cache is emptied. */
const issuersMax = 8;
const issuers = new Map<string, x509.X509Certificate>();

/** Parsing the CA's certificate costs far more than a signature, and a host gets a dozen certificates at once. */
function parsedIssuer(certificatePem: string): x509.X509Certificate {
  const issuer = issuers.get(certificatePem) ?? new x509.X509Certificate(certificatePem);
  if (issuers.size >= issuersMax) issuers.clear();
  issuers.set(certificatePem, issuer);
  return issuer;
}

function holderOf(request: CertificateNames & Pick<CertificateRequest, "organizationalUnits">): Holder {
  const { commonName, organizations = [], organizationalUnits = [], dnsNames = [], ipAddresses = [] } = request;
  const names: x509.JsonGeneralNames = [
    ...dnsNames.map((value) => ({ type: "dns" as const, value })),
    ...ipAddresses.map((value) => ({ type: "ip" as const, value })),
  ];
  // Typed values, because the library interprets quotes, backslashes and a leading # in plain strings.
  const subject = new x509.Name([
    ...organizations.map((utf8String) => ({ O: [{ utf8String }] })),
    ...organizationalUnits.map((utf8String) => ({ OU: [{ utf8String }] })),
    { CN: [{ utf8String: commonName }] },
  ]);
  return { subject, alternativeNames: names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : [] };
}

function serialAndDates({ nowMs, validityDays }: Validity, latestMs = Infinity) {
  const serial = randomBytes(16);
  serial[0] = (serial.readUInt8(0) & 0x7f) | 0x40; // X.509 requires a positive number.
  return {
    serialNumber: serial.toString("hex"),
    notBefore: new Date(nowMs - backdateMs),
    notAfter: new Date(Math.min(nowMs + Math.round(validityDays * dayMs), latestMs)),
  };
}

/** Accepts RSA and ECDSA keys in PKCS#1, SEC 1 or PKCS#8 form, so that kubeadm's CAs can sign. */
async function importKeys(keyPem: string) {
  const key = createPrivateKey(keyPem);
  const type = key.asymmetricKeyType;
  if (type !== "rsa" && type !== "ec") throw new Error(`${type} keys are not supported; use an RSA or ECDSA key`);
  const signingAlgorithm = { name: type === "rsa" ? "RSASSA-PKCS1-v1_5" : "ECDSA", hash: "SHA-256" };
  const algorithm = { ...signingAlgorithm, namedCurve: key.export({ format: "jwk" }).crv ?? "" };
  const keys = {
    privateKey: key.toCryptoKey(algorithm, false, ["sign"]),
    publicKey: createPublicKey(key).toCryptoKey(algorithm, true, ["verify"]),
  };
  return { keys, signingAlgorithm };
}
