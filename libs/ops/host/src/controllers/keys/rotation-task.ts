// The leading server's part in a rotation: it observes the hosts, and writes the next keyring when `planRotation` says so.
// The phase is in the keyring itself, so any server that has the newest one can continue.
import { keyringDigest } from "@triarch/host-files";
import {
  awaitsAgents,
  hostsAwaited,
  issuing,
  parseRotationRequest,
  planRotation,
  retiring,
  rotationOperation,
  typedSettings,
  withoutExpiredKeys,
  type Keyring,
  type RotationProgress,
  type RotationRequest,
} from "@triarch/plans";
import { publicKeyPin, usableKubeconfigs } from "@triarch/pki";
import type { LeaderPass, LeaderTask } from "../leader-task.ts";
import { deleteExposedTokens, recipientsOf, replacesCas } from "./exclusion.ts";
import { withNewKeys } from "./new-keys.ts";
import { rewritePage, rewriteStart, type RewriteState } from "./stored-secrets.ts";
import { reissueTokens } from "./token-secrets.ts";

const rewriteMsPerPass = 1_000;
/** The kubelet replaces every projected token within a day. */
const defaultGraceSeconds = 86_400;
const obstaclesListedMax = 50;

/** What this leader knows of one keyring. Another leader starts over, which repeats only waiting and reading. */
interface PhaseState {
  readonly digest: string;
  readonly sinceMs: number;
  /** The members that have reported it. They never go back, so one slow response does not restart the wait. */
  readonly confirmed: Set<string | undefined>;
  settledSinceMs?: number | undefined;
  rewrite: RewriteState;
}

export class RotationTask implements LeaderTask {
  readonly name = rotationOperation;
  #state: PhaseState | undefined;

  async sync(pass: LeaderPass): Promise<boolean> {
    const keyring = await pass.keys.readKeyring();
    const given = pass.cluster.spec?.operations?.[this.name];
    const stored = pass.cluster.status?.operations?.progress[this.name] as RotationProgress | undefined;
    const request = given === undefined ? undefined : parseRotationRequest(given);
    const problem = typeof request === "object" ? problemOf(request, keyring, pass) : request;
    if (problem !== undefined) {
      const rejected: RotationProgress = {
        id: typeof request === "object" ? request.id : "",
        keys: [],
        phase: "rejected",
        message: problem,
      };
      await pass.writeProgress(rejected);
      return this.#dropExpiredKeys(pass, keyring);
    }
    const valid = typeof request === "object" ? request : undefined;
    const isOver =
      valid === undefined
        ? (keyring.rotation?.phase ?? "retire") === "retire"
        : stored?.id === valid.id && stored.phase === "complete";
    if (!isOver) return this.#advance(pass, keyring, { request: valid, stored });
    if (valid === undefined && stored !== undefined) await pass.writeProgress(undefined);
    return this.#dropExpiredKeys(pass, keyring);
  }

  async #advance(
    pass: LeaderPass,
    keyring: Keyring,
    { request, stored }: { request: RotationRequest | undefined; stored: RotationProgress | undefined },
  ): Promise<boolean> {
    const { clock } = pass;
    const digest = keyringDigest(keyring);
    if (this.#state?.digest !== digest)
      this.#state = { digest, sinceMs: clock.monotonicMs(), confirmed: new Set(), rewrite: rewriteStart };
    const state = this.#state;
    const { rotation } = keyring;
    const isCaChanging = rotation?.id === request?.id && rotation?.keys.includes("ca") === true;
    const phase = { request, phaseAgeMs: clock.monotonicMs() - state.sinceMs };
    const closesJoins = request !== undefined && request.id !== rotation?.id && replacesCas(request);
    const behind = {
      ...phase,
      serversBehind: [
        ...new Set([...serversBehind(pass, state), ...(closesJoins ? await pass.deployment.joiningServers(pass) : [])]),
      ],
      agentsBehind: isCaChanging && awaitsAgents(phase) ? await pass.deployment.agentsBehind(pass) : [],
    };
    state.settledSinceMs = hostsAwaited(behind).length > 0 ? undefined : (state.settledSinceMs ?? clock.monotonicMs());
    const hasSecrets = rotation?.keys.includes("secrets") === true;
    const plan = planRotation({
      ...behind,
      rotation,
      kubeconfigs: isCaChanging ? await oldKubeconfigs(pass, keyring) : [],
      settledMs: clock.monotonicMs() - (state.settledSinceMs ?? clock.monotonicMs()),
      isRewritten: !hasSecrets || state.rewrite.next === undefined,
    });
    if (plan.action === "rewrite") state.rewrite = await rewrite(pass, keyring, state.rewrite);
    const { rewritten, unreadable } = state.rewrite;
    const counted = stored?.id === plan.progress?.id ? stored?.secrets : undefined;
    const progress = plan.progress && {
      ...plan.progress,
      waitingFor: plan.progress.waitingFor?.slice(0, obstaclesListedMax),
      secrets: plan.action === "rewrite" ? { rewritten, unreadable } : counted,
    };
    await pass.writeProgress(progress);

    const untilMs = clock.nowMs() + (request?.graceSeconds ?? defaultGraceSeconds) * 1_000;
    if (plan.action === "retire" && isCaChanging) await deleteExposedTokens(pass, keyring);
    let next: Keyring | undefined;
    if (plan.action === "begin" && request !== undefined) {
      const recipients = closesJoins ? await recipientsOf(pass) : undefined;
      next = { ...(await withNewKeys(pass, keyring, request)), recipients };
    } else if (plan.action === "issue") next = issuing(keyring);
    else if (plan.action === "retire") next = retiring(keyring, untilMs);
    if (next?.rotation === undefined) return progress?.isPaused !== true;
    await pass.keys.writeKeyring(next);
    pass.logger.info(
      { keys: next.rotation.keys, phase: next.rotation.phase },
      `rotating ${next.rotation.keys.join(", ")}: phase ${next.rotation.phase}`,
    );
    return true;
  }

  async #dropExpiredKeys(pass: LeaderPass, keyring: Keyring): Promise<boolean> {
    const next = withoutExpiredKeys(keyring, pass.clock.nowMs());
    if (next?.serviceAccount === undefined || keyring.rotation?.phase !== "retire") return false;
    const { keyPem, former } = next.serviceAccount;
    const expired = (keyring.serviceAccount?.former ?? [])
      .filter((key) => !former.includes(key))
      .map(({ publicKeyPem }) => publicKeyPem);
    if (!(await reissueTokens(pass.kube, keyPem, expired))) return true;
    await pass.keys.writeKeyring(next);
    pass.logger.info({}, "the previous service account key is no longer accepted");
    return true;
  }
}

function problemOf({ id, keys }: RotationRequest, { rotation }: Keyring, { topology }: LeaderPass): string | undefined {
  if (rotation?.id === id) return undefined;
  if (rotation !== undefined && rotation.phase !== "retire")
    return `the rotation ${rotation.id} of ${rotation.keys.join(", ")} has not finished`;
  const hasOwnKeys =
    keys.includes("secrets") && typedSettings(topology.settings).encryptionProviderConfig !== undefined;
  return hasOwnKeys ? "the keys of Secrets come from encryption-provider-config" : undefined;
}

/** Learners count: a server that joins, or stands by, must have the keys too. */
function serversBehind({ quorum, reports }: LeaderPass, { digest, confirmed }: PhaseState): readonly string[] {
  for (const { endpoint, installed } of reports) if (installed?.keyring === digest) confirmed.add(endpoint.id);
  return quorum.members.filter(({ id }) => !confirmed.has(id)).map(({ name, peerUrl }) => name || peerUrl);
}

async function oldKubeconfigs({ keys, clock }: LeaderPass, { authorities }: Keyring): Promise<readonly string[]> {
  const usable = usableKubeconfigs(await keys.readLedger(), clock.nowMs());
  const trusted = (authorities.ca?.alsoTrusted ?? []).map(publicKeyPin);
  return usable.filter(({ issuerPin }) => trusted.includes(issuerPin)).map(({ user, id }) => `${user} (${id})`);
}

function rewrite(
  { store, clock, leader }: LeaderPass,
  { secrets }: Keyring,
  from: RewriteState,
): Promise<RewriteState> {
  return store.call({ url: leader.endpoint.etcdUrl, timeoutMs: 5_000 }, async (client) => {
    const endMs = clock.monotonicMs() + rewriteMsPerPass;
    let state = from;
    while (state.next !== undefined && clock.monotonicMs() < endMs) state = await rewritePage(client, secrets, state);
    return state;
  });
}
