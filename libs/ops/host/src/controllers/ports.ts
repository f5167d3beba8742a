// Everything that the controllers do outside their own memory. `system/` implements it on a platform.
import type { EnrolledKeys, ServerClientOptions } from "@triarch/cluster-api";
import type { Clock } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import type { EtcdClient } from "@triarch/etcd-grpc";
import type { AuthorityName, Keyring } from "@triarch/plans";
import type { LedgerEntry } from "@triarch/pki";
import type { Random } from "@triarch/platform";
import type { ExecProviderOptions, AgentProvider } from "./pools/agent-provider.ts";

export interface ControllerPorts {
  readonly clock: Clock;
  readonly random: Random;
  /** Calls back once, unless the result is disposed first. */
  readonly after: (delayMs: number, callback: () => void) => Disposable;
  readonly api: (options: ServerClientOptions) => KubeClient;
  readonly store: StorePort;
  readonly keys: KeyFiles;
  readonly programs: Programs;
}

/** The etcd ports. A connection lasts as long as its `call`. */
export interface StorePort {
  call<T>(
    target: { readonly url: string; readonly timeoutMs: number },
    call: (client: EtcdClient) => Promise<T>,
  ): Promise<T>;
  /** A change of the members or of the leader, which is sent only if the member at `url` responds as a voter. */
  change<T>(url: string, call: (client: EtcdClient) => Promise<T>): Promise<T>;
}

/** This server's key files. Writes are durable and atomic. */
export interface KeyFiles {
  readKeyring(): Promise<Keyring>;
  writeKeyring(keyring: Keyring): Promise<void>;
  readLedger(): Promise<readonly LedgerEntry[]>;
  addToLedger(entries: readonly LedgerEntry[]): Promise<void>;
  /** `certificatePem` is the issuer's certificate, followed by the others that are trusted. */
  readAuthority(name: AuthorityName): Promise<{ readonly certificatePem: string; readonly keyPem: string }>;
  readServiceAccountKey(): Promise<string>;
  /** @returns undefined in a local cluster, whose servers share their files */
  readEnrolledKeys(): Promise<EnrolledKeys | undefined>;
  /** @returns undefined if this server has none */
  readSupervisorLog?(): Promise<string | undefined>;
}

export interface Programs {
  /** The drill records its result itself. An abort interrupts it. @returns the end of its output */
  runDrill(name: string, window: string, signal: AbortSignal): Promise<string>;
  /** @throws OperationError if this server has no such provider */
  provider(options: ExecProviderOptions): AgentProvider;
}

export const restoreDrill = "point-in-time-restore";

/** Longer than the drill's own deadline. `runDrill` interrupts it after this time. */
export function scheduledDrillMsMax(name: string): number {
  return (name === restoreDrill ? 60 : 30) * 60_000;
}
