// The Kubernetes objects of a snapshot, or of the running cluster.
import { join } from "node:path";
import { openAdminAccess, openCluster } from "@triarch/cluster-api";
import { customResources, resources, type ResourceInfo } from "@triarch/api";
import type { JsonObject } from "@triarch/apimachinery";
import { largeTemporaryDirectory } from "@triarch/backups";
import { assertDefined } from "@triarch/base";
import { parseEncryptionConfiguration } from "@triarch/encryption";
import { liveRows, type LiveRow } from "@triarch/etcd-server";
import { inspectDataDirectory, readKeyring } from "@triarch/host-files";
import { withSecretsKeys } from "@triarch/plans";
import { OperationError } from "@triarch/reporting";
import type { Abortable, WithPlatform } from "@triarch/platform";
import { bundledKeyring, encryptionConfiguration, withKeyring } from "../source/bundle.ts";
import { downloadSnapshot, newestMember } from "../stores/live-members.ts";
import { openSnapshot, type SourceOptions } from "../source/source.ts";
import { namespaceOfKey, qualifiedName, resourceOfKey, RowDecoder, type KeyResource } from "../rows/stored-objects.ts";

export interface ObjectSourceOptions extends SourceOptions {
  readonly dataDir?: string;
  /** Reaches the running cluster from another machine, in place of `dataDir`. */
  readonly kubeconfig?: string | undefined;
  readonly encryptionProviderConfig?: string;
}

export interface ObjectRow extends LiveRow {
  readonly resource: KeyResource;
  /** It is encrypted at rest, and no keys were given. */
  readonly lacksKeys: boolean;
  /** The object, or the reason why it cannot be served. */
  readonly decode: () => JsonObject | string;
}

export interface SnapshotObjects extends AsyncDisposable {
  /** Why the newest recovery file beside it cannot be read. */
  readonly recoveryProblem?: string | undefined;
  /** The time of the point in an archive. Absent for a snapshot file. */
  readonly atMs?: number | undefined;
  rows(select?: (key: string, resource: KeyResource) => boolean): AsyncIterable<ObjectRow>;
  /** Decodes another value of a key that the API serves, with this snapshot's keys. */
  decode(key: string, value: Uint8Array): JsonObject | string;
}

/** @param location undefined takes a snapshot of the running cluster */
export async function openObjects(
  location: string | undefined,
  options: ObjectSourceOptions,
  { platform, signal }: WithPlatform & Abortable,
): Promise<SnapshotObjects> {
  await using cleanup = new AsyncDisposableStack();
  const { dataDir = ".", kubeconfig } = options;
  const remote = kubeconfig === undefined ? undefined : await openCluster({ dataDir, kubeconfig }, { platform });
  let file = location;
  if (file === undefined) {
    const access = remote ?? (await openAdminAccess(dataDir, { platform }));
    file = join(
      cleanup.use(
        await platform.files.mkdtempDisposable(
          join(access.directory?.paths.root ?? largeTemporaryDirectory({ platform }), ".triarch-save-"),
        ),
      ).path,
      "live.db",
    );
    await downloadSnapshot(access, await newestMember(access), file, { signal });
  }
  const { reader, attachments, recovery, point } = cleanup.use(
    await openSnapshot(file, location === undefined ? {} : options, { signal, platform }),
  );
  const directory =
    options.dataDir === undefined || remote !== undefined
      ? undefined
      : await inspectDataDirectory(options.dataDir, { platform });
  const settings = directory !== undefined && "spec" in directory ? directory.spec.settings : undefined;
  const configured = await encryptionConfiguration(platform, options.encryptionProviderConfig, attachments, settings);
  const fetched = configured === undefined ? await remote?.readEncryptionFile() : undefined;
  const known =
    remote === undefined
      ? directory && (await readKeyring(directory.paths.pki, { platform })).secrets
      : await remote.readSecretsKeys();
  const own =
    fetched === undefined
      ? configured
      : parseEncryptionConfiguration(fetched, "the cluster's encryption-provider-config");
  const decoder = new RowDecoder(withKeyring(own, withSecretsKeys(bundledKeyring(attachments), known?.keys ?? [])));
  const held = cleanup.move();
  return {
    recoveryProblem: recovery?.problem,
    atMs: point?.atMs,
    async *rows(select = () => true) {
      for await (const row of liveRows(reader, (key) => key.startsWith("/registry/"))) {
        signal?.throwIfAborted();
        const resource = resourceOfKey(row.key);
        if (resource !== undefined && select(row.key, resource))
          yield {
            ...row,
            resource,
            lacksKeys: decoder.lacksKeys(row.value),
            decode: () => decoder.tryDecode(resource, row.key, row.value),
          };
      }
    },
    decode: (key, value) => decoder.tryDecode(assertDefined(resourceOfKey(key), "the API serves the key"), key, value),
    [Symbol.asyncDispose]: () => held.disposeAsync(),
  };
}

/** Whether the key is that of the Namespace or of an object in it. */
export function belongsTo(namespace: string, key: string, resource: KeyResource): boolean {
  return key === `/registry/namespaces/${namespace}` || namespaceOfKey(key, resource) === namespace;
}

/** Resolves a plural, singular, short or qualified name as kubectl does, including the snapshot's custom resources. */
export async function resolveResource(snapshot: SnapshotObjects, given: string): Promise<ResourceInfo> {
  const wanted = given.toLowerCase();
  const matches = ({ group, resource, kind, singular, shortNames }: ResourceInfo): boolean =>
    [resource, singular, kind.toLowerCase(), ...shortNames].some(
      (name) => wanted === name || wanted === qualifiedName({ group, resource: name }),
    );
  const builtIn = resources.find(matches);
  if (builtIn !== undefined) return builtIn;
  for await (const row of snapshot.rows((_, { kind }) => kind === "CustomResourceDefinition")) {
    const definition = row.decode();
    const custom = typeof definition === "string" ? undefined : customResources(definition).find(matches);
    if (custom !== undefined) return custom;
  }
  throw new OperationError("notFound", `the snapshot has no resource type "${given}"`);
}
