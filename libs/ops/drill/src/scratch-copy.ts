// A disposable cluster on loopback that a recovery drill restores into.
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { AdminAccess, ClusterConnection } from "@triarch/cluster-api";
import { largeTemporaryDirectory } from "@triarch/backups";
import { settingList } from "@triarch/plans";
import type { Progress } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import {
  freeBasePort,
  isLeftOutOfCopy,
  openObjects,
  resourceOfKey,
  restoreCluster,
  startServers,
  type ClusterRestoreOptions,
} from "@triarch/recovery";

export interface RunOptions {
  readonly signal: AbortSignal;
  readonly progress: Progress;
}

/** These expire, or are rewritten by servers that start. */
const transientKinds = ["Event", "Lease", "Endpoints", "EndpointSlice"];

export class ScratchCopy implements AsyncDisposable {
  readonly folder: string;
  readonly dataDir: string;
  readonly quotaBackendBytes: string | undefined;
  readonly #access: ClusterConnection;
  readonly #options: RunOptions;
  readonly #cleanup: AsyncDisposableStack;

  private constructor(folder: string, access: ClusterConnection, options: RunOptions, cleanup: AsyncDisposableStack) {
    this.folder = folder;
    this.dataDir = join(folder, "data");
    [this.quotaBackendBytes] = settingList(access.settings, "quota-backend-bytes");
    this.#access = access;
    this.#options = options;
    this.#cleanup = cleanup;
  }

  static async create(access: ClusterConnection, options: RunOptions): Promise<ScratchCopy> {
    const cleanup = new AsyncDisposableStack();
    const { path } = cleanup.use(
      await mkdtempDisposable(join(largeTemporaryDirectory({ platform: systemPlatform }), "triarch-drill-")),
    );
    return new ScratchCopy(path, access, options, cleanup);
  }

  /** The keys of the running cluster, for the rehearsal of a loss that leaves one server's keys intact. */
  async survivingKeys(): Promise<Pick<ClusterRestoreOptions, "secretsKeys" | "encryptionProviderConfig">> {
    const secretsKeys = await this.#access.readSecretsKeys();
    const encryptionFile = await this.#access.readEncryptionFile();
    if (encryptionFile === undefined) return { secretsKeys };
    const encryptionProviderConfig = join(this.folder, "encryption.yaml");
    await writeFile(encryptionProviderConfig, encryptionFile, { mode: 0o600 });
    return { secretsKeys, encryptionProviderConfig };
  }

  /** Uses no key but those in `source`. */
  async restore(
    location: string,
    source: Omit<ClusterRestoreOptions, "dataDir"> & { readonly masters: number },
  ): Promise<void> {
    const { dataDir, quotaBackendBytes } = this;
    const shape = {
      workers: 0,
      runtime: "hollow",
      basePort: await freeBasePort(source.masters, { platform: systemPlatform }),
    } as const;
    const options = { ...source, ...shape, dataDir, copy: true, quotaBackendBytes };
    await restoreCluster(location, options, this.#options.progress, {
      signal: this.#options.signal,
      platform: systemPlatform,
    });
  }

  start(): Promise<AdminAccess> {
    const { progress, signal } = this.#options;
    return progress.step("Starting the scratch cluster", () =>
      startServers(this.dataDir, this.#cleanup, signal, { platform: systemPlatform }),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }
}

/** The keys of the objects that a restored cluster must have. */
export function objectKeys(keys: Iterable<string>): readonly string[] {
  return [...keys].filter((key) => {
    const resource = resourceOfKey(key);
    return resource !== undefined && !transientKinds.includes(resource.kind ?? "") && !isLeftOutOfCopy(key);
  });
}

/** @param file undefined reads the running copy */
export async function keysIn(file: string | undefined, { dataDir }: ScratchCopy): Promise<ReadonlySet<string>> {
  await using snapshot = await openObjects(file, { dataDir }, { platform: systemPlatform });
  const keys = new Set<string>();
  for await (const { key } of snapshot.rows()) keys.add(key);
  return keys;
}

export async function lostObjectsOf(expected: readonly string[], copy: ScratchCopy): Promise<number> {
  const present = await keysIn(undefined, copy);
  return expected.filter((key) => !present.has(key)).length;
}
