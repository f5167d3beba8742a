// `triarch volume accept-empty`: requests an empty directory for a claim whose data is missing, and waits for it.
import { hasStatus, type ClusterConnection } from "@triarch/cluster-api";
import { directoryStateOf, missingPartOf, timeText, type Node } from "@triarch/apimachinery";
import { resourceRefs, type KubeClient } from "@triarch/client";
import { ignoreNotFound } from "@triarch/recovery";
import { durationText, OperationError } from "@triarch/reporting";
import { planAcceptance, type AcceptancePlan } from "./acceptance-plan.ts";
import { findClaim, parseClaimName, requireLocalVolume } from "./claim-lookup.ts";

export interface AcceptEmptyOptions {
  /** Default: the volume's own. */
  readonly node?: string | undefined;
  /** How long to wait for the directory. The request stays afterwards. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

export interface AcceptEmptyOutcome {
  readonly node: string;
  /** Set if an earlier call did the work, and nothing has been missing since. */
  readonly earlierAt?: string;
}

const requestTimeoutMs = 10_000;
const pollMs = 250;
/** The provisioner may write to the volume at the same time. */
const attemptsMax = 5;

/**
 * It deletes no data: a directory that exists is used as it is, and one on a former node stays there.
 * @param claim `NAMESPACE/NAME`
 * @throws OperationError "rejected", with nothing changed, unless the claim's directory or node is known to be missing
 */
export async function acceptEmptyVolume(
  cluster: ClusterConnection,
  claim: string,
  { node: wanted, timeoutMs, signal }: AcceptEmptyOptions,
): Promise<AcceptEmptyOutcome> {
  const { clock, timers } = cluster.platform;
  const client = await cluster.connect("triarch-volume", requestTimeoutMs);
  try {
    const { plan, targetName } = await request(client, claim, { wanted, now: timeText(clock.nowMs()) });
    if (plan.kind === "done") return { node: targetName, earlierAt: plan.acceptedAt };
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (!(await hasDirectory(client, claim))) {
      if (clock.monotonicMs() > deadlineMs) {
        const message = `${targetName} has not created the directory after ${durationText(timeoutMs)}`;
        throw new OperationError("timeout", message, {
          remedy: "see `triarch status`, and repeat the command to wait",
        });
      }
      await timers.sleep(pollMs, { signal });
    }
    return { node: targetName };
  } finally {
    await client.close();
  }
}

async function request(
  client: KubeClient,
  claim: string,
  { wanted, now }: { readonly wanted: string | undefined; readonly now: string },
): Promise<{ readonly plan: AcceptancePlan; readonly targetName: string }> {
  for (let attempt = 1; ; attempt++) {
    const { volume, nodeName, node } = await readVolume(client, claim);
    const targetName = wanted ?? nodeName;
    const plan = planAcceptance({ volume, node, target: await findNode(client, targetName), targetName, now });
    try {
      if (plan.kind === "request") await client.update(resourceRefs.persistentVolumes, plan.volume);
      return { plan, targetName };
    } catch (cause) {
      if (!hasStatus(cause, 409) || attempt === attemptsMax) throw cause;
    }
  }
}

async function hasDirectory(client: KubeClient, claim: string): Promise<boolean> {
  const { volume, node } = await readVolume(client, claim);
  return directoryStateOf(volume) === "expected" && missingPartOf(volume, node) === undefined;
}

async function readVolume(client: KubeClient, claim: string) {
  return requireLocalVolume(await findClaim(client, parseClaimName(claim)));
}

async function findNode(client: KubeClient, name: string): Promise<Node | undefined> {
  return name === "" ? undefined : client.get<Node>(resourceRefs.nodes, { name }).catch(ignoreNotFound);
}
