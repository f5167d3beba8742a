// Approves, signs and deletes CertificateSigningRequests.
import type { CertificateSigningRequest as Csr, SubjectAccessReview } from "@triarch/apimachinery";
import type { KubeClient, ResourceRef } from "@triarch/client";
import { dayMs, parseCsr, signApprovedCsr } from "@triarch/pki";
import { type Controller, type ControllerContext, queueController } from "../controller.ts";
import { csrDeleteAtMs, csrPhase, nodeClientSigner, signerPurposes, signerViolation } from "./csr-policy.ts";
import { readSigningCa } from "./options.ts";

/** The CertificateSigningRequest resource. */
export const csrRef: ResourceRef = {
  group: "certificates.k8s.io",
  version: "v1",
  resource: "certificatesigningrequests",
  kind: "CertificateSigningRequest",
  namespaced: false,
};
const reviewRef: ResourceRef = {
  group: "authorization.k8s.io",
  version: "v1",
  resource: "subjectaccessreviews",
  kind: "SubjectAccessReview",
  namespaced: false,
};

/** The requester may be granted the permission later. */
const approvalRetryMs = 30_000;

/** Approves kubelet client certificates for requesters with the `nodeclient` or `selfnodeclient` permission. */
export function csrApprovingController(context: ControllerContext): Controller {
  const { client } = context;
  return csrController(context, "certificatesigningrequest-approving", async (csr) => {
    if (csrPhase(csr) !== "pending" || csr.spec.signerName !== nodeClientSigner) return undefined;
    const request = await parseCsr(requestPem(csr)).catch(() => undefined);
    if (request === undefined || signerViolation(csr.spec, request) !== undefined) return undefined;
    const isRenewal = request.commonName === csr.spec.username && (await requesterMay(client, csr, "selfnodeclient"));
    if (!isRenewal && !(await requesterMay(client, csr, "nodeclient"))) return approvalRetryMs;
    const message = `Auto approving ${isRenewal ? "self " : ""}kubelet client certificate after SubjectAccessReview.`;
    await client.update(csrRef, withCondition(csr, { type: "Approved", reason: "AutoApproved", message }), {
      subresource: "approval",
    });
    return undefined;
  });
}

/** Issues the certificates of approved requests, or marks them Failed if they break their signer's rules. */
export function csrSigningController(context: ControllerContext): Controller {
  const { client, clock } = context;
  const flags = context.options.credentials ?? {};
  return csrController(context, "certificatesigningrequest-signing", async (csr) => {
    const purpose = signerPurposes.get(csr.spec.signerName);
    if (csrPhase(csr) !== "approved" || purpose === undefined) return;
    const ca = await readSigningCa(context.platform, flags);
    if (ca === undefined) return;
    const message = await parseCsr(requestPem(csr)).then(
      (request) => signerViolation(csr.spec, request),
      (error: Error) => error.message,
    );
    if (message !== undefined) {
      await client.update(csrRef, withCondition(csr, { type: "Failed", reason: "SignerValidationFailure", message }), {
        subresource: "status",
      });
      return;
    }
    const lifetimeMs = Math.min(
      flags.clusterSigningDuration ?? 365 * dayMs,
      (csr.spec.expirationSeconds ?? Infinity) * 1000,
    );
    const pem = await signApprovedCsr(ca, requestPem(csr), {
      usages: [purpose],
      nowMs: clock.nowMs(),
      validityDays: lifetimeMs / dayMs,
    });
    const status = { ...csr.status, certificate: Buffer.from(`${pem}\n`).toString("base64") };
    await client.update(csrRef, { ...csr, status }, { subresource: "status" });
  });
}

/** Deletes old requests. */
export function csrCleanerController(context: ControllerContext): Controller {
  return csrController(context, "certificatesigningrequest-cleaner", async (csr) => {
    const remainingMs = csrDeleteAtMs(csr) - context.clock.nowMs();
    if (remainingMs > 0) return Math.min(remainingMs, dayMs);
    const { name = "", resourceVersion = "" } = csr.metadata ?? {};
    return context.client.delete(csrRef, { name }, { preconditions: { resourceVersion } });
  });
}

function csrController(
  context: ControllerContext,
  name: string,
  reconcile: (csr: Csr) => Promise<number | void>,
): Controller {
  const requests = context.informers.get<Csr>(csrRef);
  const controller = queueController(context, name, {
    concurrency: 2,
    reconcile: async (key) => {
      const csr = requests.lister.get(key);
      return csr === undefined ? undefined : reconcile(csr);
    },
  });
  requests.onChange(({ object }) => controller.queue.add(object.metadata?.name ?? ""));
  return controller;
}

async function requesterMay(client: KubeClient, { spec }: Csr, subresource: string): Promise<boolean> {
  const { username: user = "", uid = "", groups = [], extra = {} } = spec;
  const resourceAttributes = { verb: "create", group: csrRef.group, resource: csrRef.resource, subresource };
  const review = await client.create<SubjectAccessReview>(reviewRef, {
    spec: { user, uid, groups, extra, resourceAttributes },
  });
  return review.status?.allowed === true;
}

function withCondition(
  csr: Csr,
  condition: { readonly type: string; readonly reason: string; readonly message: string },
): Csr {
  return {
    ...csr,
    status: { ...csr.status, conditions: [...(csr.status?.conditions ?? []), { ...condition, status: "True" }] },
  };
}

function requestPem(csr: Csr): string {
  return Buffer.from(csr.spec.request, "base64").toString();
}
