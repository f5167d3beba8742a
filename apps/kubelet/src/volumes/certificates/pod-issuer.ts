// Obtains and renews the certificates of one pod's `podCertificate` sources. Each round reads the responses to the pod's
// pending requests and sends those that are due. The pod's requests are watched only while one is pending.
import type { Node, Pod, PodCertificateProjection, PodCertificateRequest, ServiceAccount } from "@triarch/apimachinery";
import { type Clock, messageOf, type Rng, type Timer, type Timers } from "@triarch/base";
import { type EventRecorder, type KubeClient, resourceRefs } from "@triarch/client";
import type { StubRequest } from "@triarch/pki";
import { ConfigError, orUndefined } from "../../containers/config-source.ts";
import { podReference } from "../../model/pod-containers.ts";
import { SerialTask } from "../../model/serial-task.ts";
import type { ObjectWatches } from "../object-watches.ts";
import type { CredentialFile } from "./credential-file.ts";
import {
  type Credential,
  type Issuance,
  type IssuanceState,
  issuanceState,
  requestDueAtMs,
  withFailure,
  withResponse,
} from "./issuance.ts";

/** Further sources of the pod wait until a signer has responded. */
const pendingMax = 16;
/** A round runs at least this often, in case the clock was set or a watch is missing. */
const roundMs = 30_000;
const refreshJitterMaxMs = 60_000;
/** A volume's first set-up waits this long for the signer, so that a prompt one causes no FailedMount event. */
const patienceMs = 5_000;
const unserved = "the API does not serve PodCertificateRequests, which need Kubernetes 1.37";

/** What the issuers of a node share. */
export interface IssuerContext {
  readonly client: Pick<KubeClient, "get" | "list" | "create">;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly rng: Rng;
  readonly recorder: Pick<EventRecorder, "event">;
  readonly watches: Pick<ObjectWatches, "watchSelection">;
  readonly nodeObject: () => Node;
  readonly createStub: (keyType: string, signal: AbortSignal) => Promise<StubRequest>;
}

interface Source {
  readonly projection: PodCertificateProjection;
  issuance: Issuance;
  /** A key that no request has carried yet. It is kept for the retry, because an RSA key is expensive. */
  unsent?: StubRequest | undefined;
  reportedState?: IssuanceState;
}

export class PodIssuer {
  readonly #context: IssuerContext;
  readonly #pod: Pod;
  readonly #file: CredentialFile;
  readonly #changed: () => void;
  readonly #signal: AbortSignal;
  /** By `VOLUME/SOURCE_INDEX`. */
  readonly #sources = new Map<string, Source>();
  readonly #rounds: SerialTask;
  readonly #loaded: Promise<void>;
  readonly #firstResponses = Promise.withResolvers<void>();
  readonly #patience: Timer;
  #watch: AbortController | undefined;

  /** It runs until the signal aborts. @param changed a certificate was issued */
  constructor(
    context: IssuerContext,
    pod: Pod,
    { file, changed, signal }: { file: CredentialFile; changed: () => void; signal: AbortSignal },
  ) {
    this.#context = context;
    this.#pod = pod;
    this.#file = file;
    this.#changed = changed;
    this.#signal = signal;
    for (const [key, projection] of certificateSourcesOf(pod)) this.#sources.set(key, { projection, issuance: {} });
    this.#loaded = file.read().then((stored) => {
      for (const [key, source] of this.#sources) source.issuance = { credential: stored.get(key) };
    });
    this.#patience = context.timers.after(patienceMs, this.#firstResponses.resolve);
    this.#rounds = new SerialTask(context.timers, () => this.#round());
    this.#rounds.request();
    signal.addEventListener("abort", () => {
      void this.#rounds.close();
      this.#watch?.abort();
      this.#endPatience();
    });
  }

  /** @throws ConfigError saying why the source has none */
  async credential(volumeName: string, sourceIndex: number): Promise<Credential> {
    await this.#loaded;
    const source = this.#sources.get(`${volumeName}/${sourceIndex}`);
    if (source?.issuance.credential === undefined) await this.#firstResponses.promise;
    const { credential, failure } = source?.issuance ?? {};
    if (credential !== undefined) return credential;
    const waiting = `waiting for the signer ${source?.projection.signerName} to respond to a PodCertificateRequest`;
    throw new ConfigError(`credential bundle is not issued yet: ${failure?.message ?? waiting}`);
  }

  /** Must run in the queue of the pod's file writes, so that it cannot follow the removal of the volumes. */
  async save(): Promise<void> {
    await this.#loaded;
    const credentials = new Map<string, Credential>();
    for (const [key, { issuance }] of this.#sources) if (issuance.credential) credentials.set(key, issuance.credential);
    await this.#file.write(credentials);
  }

  states(): readonly { readonly signerName: string; readonly state: IssuanceState }[] {
    const nowMs = this.#context.clock.nowMs();
    return [...this.#sources.values()].map(({ projection, issuance }) => ({
      signerName: projection.signerName,
      state: issuanceState(issuance, nowMs),
    }));
  }

  async #round(): Promise<number | undefined> {
    const { clock } = this.#context;
    await this.#loaded;
    const sources = [...this.#sources.values()];
    const pending = (): Source[] => sources.filter(({ issuance }) => issuance.pending !== undefined);
    if (pending().length > 0) await this.#readResponses(pending());
    let free = pendingMax - pending().length;
    for (const source of sources) {
      if (free === 0 || requestDueAtMs(source.issuance) > clock.nowMs()) continue;
      free--;
      await this.#request(source).catch((error: unknown) => {
        const message = `failed to request a certificate from ${source.projection.signerName}: ${messageOf(error)}`;
        this.#update(source, withFailure(source.issuance, "FailedCertificateRequest", message, clock.nowMs()));
      });
    }
    if (this.#signal.aborted) return undefined;
    for (const source of sources) this.#reportAge(source);
    if (sources.every(({ issuance }) => (issuance.credential ?? issuance.failure) !== undefined)) this.#endPatience();
    this.#setWatching(pending().length > 0);
    if (pending().length === pendingMax) return roundMs;
    const dueAtMs = sources.reduce((first, { issuance }) => Math.min(first, requestDueAtMs(issuance)), Infinity);
    return Math.min(roundMs, Math.max(0, dueAtMs - clock.nowMs()));
  }

  async #readResponses(pending: readonly Source[]): Promise<void> {
    const { client, clock, rng } = this.#context;
    const selection = this.#selection();
    // While the API is down or does not serve them, the requests stay pending until a later round.
    const list = await client
      .list<PodCertificateRequest>(resourceRefs.podCertificateRequests, selection)
      .catch(() => undefined);
    if (list === undefined) return;
    for (const source of pending) {
      const request = list.items.find(({ metadata }) => metadata?.name === source.issuance.pending?.name);
      const context = { namespace: selection.namespace, nowMs: clock.nowMs(), jitterMs: rng.int(refreshJitterMaxMs) };
      this.#update(source, withResponse(source.issuance, request, context));
    }
  }

  async #request(source: Source): Promise<void> {
    const { client, nodeObject, createStub } = this.#context;
    const { namespace = "", name = "", uid = "" } = this.#pod.metadata ?? {};
    const { serviceAccountName = "default", nodeName = "" } = this.#pod.spec ?? {};
    const { signerName, keyType, maxExpirationSeconds, userAnnotations } = source.projection;
    const { keyPem, requestDer } = (source.unsent ??= await createStub(keyType, this.#signal));
    this.#signal.throwIfAborted();
    const account = await client.get<ServiceAccount>(resourceRefs.serviceAccounts, {
      namespace,
      name: serviceAccountName,
    });
    const request: PodCertificateRequest = {
      metadata: { namespace, generateName: "req-", ownerReferences: [{ apiVersion: "v1", kind: "Pod", name, uid }] },
      spec: {
        signerName,
        podName: name,
        podUID: uid,
        serviceAccountName,
        serviceAccountUID: account.metadata?.uid ?? "",
        nodeName,
        nodeUID: nodeObject().metadata?.uid ?? "",
        stubPKCS10Request: requestDer.toBase64(),
        ...(maxExpirationSeconds !== undefined && { maxExpirationSeconds }),
        ...(userAnnotations !== undefined && { unverifiedUserAnnotations: userAnnotations }),
      },
    };
    const created = await orUndefined(client.create(resourceRefs.podCertificateRequests, request));
    if (created === undefined) throw new ConfigError(unserved);
    source.unsent = undefined;
    source.issuance = { ...source.issuance, pending: { name: created.metadata?.name ?? "", keyPem } };
  }

  #update(source: Source, next: Issuance): void {
    const previous = source.issuance;
    source.issuance = next;
    if (this.#signal.aborted) return;
    if (next.credential !== previous.credential) this.#changed();
    if (next.failure !== undefined && next.failure !== previous.failure) {
      this.#warn(next.failure.reason, next.failure.message);
    }
  }

  #reportAge(source: Source): void {
    const state = issuanceState(source.issuance, this.#context.clock.nowMs());
    if (state === source.reportedState) return;
    source.reportedState = state;
    const signer = `(signer ${source.projection.signerName})`;
    if (state === "expired") this.#warn("CertificateExpired", `PodCertificate expired ${signer}`);
    if (state === "overdue_for_refresh")
      this.#warn("CertificateOverdueForRefresh", `PodCertificate refresh overdue ${signer}`);
  }

  #warn(reason: string, message: string): void {
    this.#context.recorder.event(podReference(this.#pod), "Warning", reason, message);
  }

  #setWatching(isNeeded: boolean): void {
    if (!isNeeded) {
      this.#watch?.abort();
      this.#watch = undefined;
    } else if (this.#watch === undefined) {
      this.#watch = new AbortController();
      const selection = { resource: "podCertificateRequests", ...this.#selection() } as const;
      this.#context.watches.watchSelection(selection, () => this.#rounds.request(), this.#watch.signal);
    }
  }

  /** A node may list requests only by its own name. */
  #selection(): { readonly namespace: string; readonly fieldSelector: string } {
    const { namespace = "", name = "" } = this.#pod.metadata ?? {};
    return { namespace, fieldSelector: `spec.nodeName=${this.#pod.spec?.nodeName},spec.podName=${name}` };
  }

  #endPatience(): void {
    this.#patience.cancel();
    this.#firstResponses.resolve();
  }
}

/** By `VOLUME/SOURCE_INDEX`. */
export function certificateSourcesOf({ spec }: Pod): readonly (readonly [string, PodCertificateProjection])[] {
  return (spec?.volumes ?? []).flatMap(({ name, projected }) =>
    (projected?.sources ?? []).flatMap(({ podCertificate }, index) =>
      podCertificate === undefined ? [] : [[`${name}/${index}`, podCertificate] as const],
    ),
  );
}
