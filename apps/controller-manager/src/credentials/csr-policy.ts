// What Kubernetes' built-in signers accept, and how long a CertificateSigningRequest is kept.
import type { CertificateSigningRequest as Csr } from "@triarch/apimachinery";
import { certificateExpiryMs, type CsrInfo } from "@triarch/pki";

const clientSigner = "kubernetes.io/kube-apiserver-client";
/** The signer of kubelet client certificates, the only ones that are approved automatically. */
export const nodeClientSigner = "kubernetes.io/kube-apiserver-client-kubelet";
/** The purpose of the certificates of each signer. */
export const signerPurposes = new Map<string, "client" | "server">([
  [clientSigner, "client"],
  [nodeClientSigner, "client"],
  ["kubernetes.io/kubelet-serving", "server"],
]);

const hourMs = 3_600_000;

/** Why a built-in signer rejects the request; undefined if it accepts it. */
export function signerViolation({ signerName, usages = [] }: Csr["spec"], request: CsrInfo): string | undefined {
  const required = `${signerPurposes.get(signerName)} auth`;
  if (!usages.includes(required)) return `missing required usage: ${required}`;
  const extra = usages.find((usage) => ![required, "digital signature", "key encipherment"].includes(usage));
  if (extra !== undefined) return `invalid usage for ${signerName}: ${extra}`;
  if (signerName === clientSigner)
    return request.organizations.includes("system:masters") ? "the group system:masters is not allowed" : undefined;
  if (!usages.includes("digital signature")) return "missing required usage: digital signature";
  if (request.organizations.join() !== "system:nodes") return "subject organization is not system:nodes";
  if (!request.commonName.startsWith("system:node:")) return "subject common name does not begin with system:node:";
  if (request.otherNames.length > 0) return "email and URI subjectAltNames are not allowed";
  const hasAddresses = request.dnsNames.length + request.ipAddresses.length > 0;
  if (signerName === nodeClientSigner) return hasAddresses ? "DNS and IP subjectAltNames are not allowed" : undefined;
  return hasAddresses ? undefined : "DNS or IP subjectAltName is required";
}

/** The state of a request. "rejected" is denied or failed. */
export function csrPhase({ status }: Csr): "pending" | "approved" | "issued" | "rejected" {
  const types = (status?.conditions ?? []).map(({ type }) => type);
  if (types.includes("Denied") || types.includes("Failed")) return "rejected";
  if ((status?.certificate ?? "") !== "") return "issued";
  return types.includes("Approved") ? "approved" : "pending";
}

/** A finished request is deleted after an hour or when its certificate expires; an unfinished one after a day. */
export function csrDeleteAtMs(csr: Csr): number {
  const times = [
    csr.metadata?.creationTimestamp,
    ...(csr.status?.conditions ?? []).map((condition) => condition.lastUpdateTime),
  ];
  const changedMs = Math.max(...times.map((time) => Date.parse(time ?? "") || 0));
  const phase = csrPhase(csr);
  if (phase === "pending" || phase === "approved") return changedMs + 24 * hourMs;
  return Math.min(changedMs + hourMs, issuedExpiryMs(csr));
}

function issuedExpiryMs({ status }: Csr): number {
  try {
    return certificateExpiryMs(Buffer.from(status?.certificate ?? "", "base64").toString());
  } catch {
    return Infinity; // There is no certificate, or another signer wrote one that cannot be parsed.
  }
}
