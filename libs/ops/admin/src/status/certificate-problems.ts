// The certificates of Ingresses that have expired or are about to.
import { BoundedMap } from "@triarch/base";
import type { Ingress, Secret } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { ifExists } from "@triarch/cluster-api";
import { certificateInfo, dayMs } from "@triarch/pki";
import { perPlatform, type Platform } from "@triarch/platform";
import type { StatusProblem } from "../cluster/problem.ts";
import { readEach } from "./partial-reads.ts";
import { namesText } from "./volume-coverage.ts";

export const certificateLimits = { ingressesMax: 1_000, secretsMax: 200 };
const noticeMsMax = 14 * dayMs;
/** Issuers renew when a third of the lifetime is left, so they have then failed for half of their time. */
const noticeShare = 1 / 6;
/** A process that reads the status regularly reads a Secret without a problem only this often. */
const recheckMs = 300_000;

/** By the Ingress's uid and the Secret: when it was last found without a problem. */
const checkedAtMsOf = perPlatform(() => new BoundedMap<string, number>(2 * certificateLimits.secretsMax));

interface Use {
  readonly namespace: string;
  readonly name: string;
  readonly ingresses: readonly Ingress[];
}

/** It gets only the Secrets that Ingresses name. One that is absent or holds no certificate has no date to check. */
export async function readCertificateProblems(
  platform: Platform,
  client: Pick<KubeClient, "list" | "get">,
): Promise<{ readonly problems: readonly StatusProblem[]; readonly isComplete: boolean }> {
  const listed = await client.list<Ingress>(resourceRefs.ingresses, { limit: certificateLimits.ingressesMax });
  const uses = usesOf(listed.items);
  const checkedAtMs = checkedAtMsOf(platform);
  const problems = await readEach(uses.slice(0, certificateLimits.secretsMax), async (use) => {
    const { namespace, name, ingresses } = use;
    const [key, atMs] = [`${ingresses[0]?.metadata?.uid}/${name}`, platform.clock.monotonicMs()];
    if (atMs - (checkedAtMs.get(key) ?? -Infinity) < recheckMs) return [];
    const validity = validityOf(await ifExists(client.get<Secret>(resourceRefs.secrets, { namespace, name })));
    if (validity === undefined) return [];
    const nowMs = platform.clock.nowMs();
    const noticeMs = Math.min(noticeMsMax, (validity.notAfterMs - validity.notBeforeMs) * noticeShare);
    const marginMs = validity.notAfterMs - noticeMs - nowMs;
    if (marginMs > recheckMs) checkedAtMs.set(key, atMs);
    return marginMs > 0 ? [] : [expiryProblem(use, validity.notAfterMs, nowMs)];
  });
  return {
    problems: problems.flat(),
    isComplete: !listed.metadata.continue && uses.length <= certificateLimits.secretsMax,
  };
}

function usesOf(ingresses: readonly Ingress[]): readonly Use[] {
  const named = ingresses.flatMap((ingress) =>
    [...new Set((ingress.spec?.tls ?? []).map(({ secretName = "" }) => secretName))]
      // Objects that an earlier Kubernetes has stored may name anything.
      .filter((name) => /^[a-z0-9][a-z0-9.-]{0,252}$/.test(name))
      .map((name) => ({ namespace: ingress.metadata?.namespace ?? "", name, ingress })),
  );
  return [...Map.groupBy(named, ({ namespace, name }) => `${namespace}/${name}`).values()].flatMap((group) =>
    group
      .slice(0, 1)
      .map(({ namespace, name }) => ({ namespace, name, ingresses: group.map(({ ingress }) => ingress) })),
  );
}

function validityOf(secret: Secret | undefined): { notBeforeMs: number; notAfterMs: number } | undefined {
  try {
    return certificateInfo(Buffer.from(secret?.data?.["tls.crt"] ?? "", "base64").toString());
  } catch {
    return undefined;
  }
}

function expiryProblem({ namespace, name, ingresses }: Use, notAfterMs: number, nowMs: number): StatusProblem {
  const users = namesText(ingresses.map(({ metadata }) => metadata?.name ?? ""));
  const expiry = `${notAfterMs < nowMs ? "expired" : "expires"} at ${new Date(notAfterMs).toISOString()}`;
  return {
    code: "ingressCertificateExpiring",
    subject: `secret/${namespace}/${name}`,
    message: `the certificate of Ingress ${users} in Secret ${namespace}/${name} ${expiry}`,
    remedy: `put a new one into that Secret; if cert-manager issues it, \`kubectl -n ${namespace} describe certificates\` has the cause`,
  };
}
