// Reads and rewrites the Secrets' rows in the store. Going around the API keeps admission webhooks and quotas from
// blocking a rotation, and shows which key each row really has.
import { utf8, utf8Text } from "@triarch/base";
import { encryptionOf, parseEncryptionConfiguration, transformerFor } from "@triarch/encryption";
import type { EtcdClient } from "@triarch/etcd-grpc";
import { CompareResult, CompareTarget } from "@triarch/etcd-proto";
import { secretsKeysText } from "@triarch/host-files";
import type { SecretsKeys } from "@triarch/plans";

const prefix = "/registry/secrets/";
const rangeEnd = utf8("/registry/secrets0");
/** A Secret may have 1 MiB. */
const rowsPerPage = 32;

export interface RewriteState {
  /** The first key that has not been visited; undefined at the end. */
  readonly next: string | undefined;
  readonly rewritten: number;
  readonly unreadable: number;
}

export const rewriteStart: RewriteState = { next: prefix, rewritten: 0, unreadable: 0 };

/** Encrypts one page with the current key. A row that changes meanwhile has been written with that key anyway. */
export async function rewritePage(
  client: Pick<EtcdClient, "range" | "txn">,
  keys: SecretsKeys,
  state: RewriteState,
): Promise<RewriteState> {
  const transformer = transformerFor(parseEncryptionConfiguration(secretsKeysText(keys), "the keyring"), {
    group: "",
    resource: "secrets",
  });
  const decrypt = (storeKey: string, value: Uint8Array) => {
    try {
      return transformer.fromStorage(storeKey, value);
    } catch {
      return undefined;
    }
  };
  const { rows, next } = await readPage(client, state.next ?? prefix);
  const outcomes = await Promise.all(
    rows.map(async ({ key, value, modRevision, lease }) => {
      const plain = decrypt(utf8Text(key), value);
      if (plain?.stale !== true) return plain === undefined ? "unreadable" : "current";
      const requestPut = { key, lease, value: transformer.toStorage(utf8Text(key), plain.value) };
      const { succeeded } = await client.txn({
        compare: [{ key, target: CompareTarget.mod, result: CompareResult.equal, modRevision }],
        success: [{ requestPut }],
      });
      return succeeded ? "rewritten" : "current";
    }),
  );
  const count = (outcome: string): number => outcomes.filter((candidate) => candidate === outcome).length;
  return { next, rewritten: state.rewritten + count("rewritten"), unreadable: state.unreadable + count("unreadable") };
}

/** The number of Secrets by the name of their key. Plaintext counts under the empty name. */
export async function countSecretsByKey(client: Pick<EtcdClient, "range">): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  for (let from: string | undefined = prefix; from !== undefined;) {
    const { rows, next } = await readPage(client, from);
    for (const { value } of rows) {
      const { keyName = "", kmsKeyId } = encryptionOf(value) ?? {};
      const name = kmsKeyId === undefined ? keyName : `${keyName}:${kmsKeyId}`;
      counts.set(name, (counts.get(name) ?? 0) + 1);
    }
    from = next;
  }
  return counts;
}

async function readPage(client: Pick<EtcdClient, "range">, from: string) {
  const { kvs: rows, more } = await client.range({ key: utf8(from), rangeEnd, limit: rowsPerPage });
  const last = rows.at(-1);
  return { rows, next: more && last !== undefined ? `${utf8Text(last.key)}\0` : undefined };
}
