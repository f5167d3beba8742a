// The files that the supervisor keeps beside the store: the keys, the ledger of certificates and the settings.
import { dirname } from "node:path";
import { utf8 } from "@triarch/base";
import { encodeLedger, ledgerPaths, readLedger, readPolledFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import { readBundle, type BundleDescription } from "../io/bundle-files.ts";
import { decodeRecord, type RecoveryKeyState } from "../policy/records.ts";
import type { Installation } from "./backup-store.ts";

export interface KeyFiles {
  readonly files: ReadonlyMap<string, Uint8Array>;
  readonly recoveryKey: RecoveryKeyState | undefined;
}

/** The part of the supervisor's keyring that the backups read. */
interface StoredKeyring {
  readonly secrets?: { readonly current?: string };
  readonly recovery?: Pick<RecoveryKeyState, "recipient" | "isExported" | "retired"> & {
    readonly identity?: string;
    readonly exposedSecretsKeys?: readonly string[];
  };
}

const keyringName = "pki/keyring.json";
const ledgerName = "pki/ledger.json";
/** Every other file changes rarely, and usually together with one of those that are polled. */
const rereadMs = 60_000;

export async function readDescription(platform: Platform, { bundleFile }: Installation): Promise<BundleDescription> {
  return JSON.parse(await readPolledFile(platform, bundleFile)) as BundleDescription;
}

export class ClusterKeys {
  readonly #platform: Platform;
  readonly #installation: Installation;
  #polled: readonly string[] = [];
  #cached: { readonly version: string; readonly keys: KeyFiles } | undefined;

  constructor(platform: Platform, installation: Installation) {
    this.#platform = platform;
    this.#installation = installation;
  }

  /** Cost: four `stat` calls while nothing changes, and then the result is the same object. */
  async read(nowMs: number): Promise<KeyFiles> {
    const versions = this.#polled.map((path) => versionOf(this.#platform, path));
    const version = [Math.floor(nowMs / rereadMs), ...versions].join();
    if (this.#cached?.version !== version) this.#cached = { version, keys: await this.#load(nowMs) };
    return this.#cached.keys;
  }

  async #load(nowMs: number): Promise<KeyFiles> {
    const description = await readDescription(this.#platform, this.#installation);
    const files = new Map(await readBundle(description, { platform: this.#platform }));
    const keyringFile = description.files[keyringName];
    if (keyringFile === undefined) return { files, recoveryKey: undefined };
    const pki = dirname(keyringFile);
    // With the revocations that the supervisor has not folded in yet.
    files.set(ledgerName, utf8(encodeLedger(await readLedger(pki, nowMs, { platform: this.#platform }))));
    this.#polled = [this.#installation.bundleFile, keyringFile, ...Object.values(ledgerPaths(pki))];
    return { files, recoveryKey: recoveryKeyIn(files) };
  }
}

export function recoveryKeyIn(files: KeyFiles["files"]): RecoveryKeyState | undefined {
  const { recovery, secrets } = decodeRecord<StoredKeyring>(files.get(keyringName)) ?? {};
  if (recovery === undefined) return undefined;
  const { recipient, identity, isExported, retired, exposedSecretsKeys = [] } = recovery;
  const isExposed = exposedSecretsKeys.some((name) => name === secrets?.current);
  return {
    recipient,
    isExported,
    isOnServers: identity !== undefined,
    ...(retired && { retired }),
    ...(isExposed && { isSecretsKeyExposed: true }),
  };
}

/** These files are beside the certificates, which this thread polls in the same way. The thread pool would cost far more. */
function versionOf(platform: Platform, path: string): string {
  try {
    const found = platform.files.statSync(path, { throwIfNoEntry: false });
    return `${found?.ino}:${found?.mtimeMs}:${found?.size}`;
  } catch {
    return "unreadable";
  }
}
