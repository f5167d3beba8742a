// Whether a server that is rebuilt from a backup runs pods. The settings in a backup are those of the server that wrote
// it, which need not be the one that is rebuilt.
import type { BboltReader } from "@triarch/bbolt";
import { liveRows } from "@triarch/etcd-server";
import type { Settings } from "@triarch/plans";

const nodePrefix = "/registry/minions/";
const hostPrefix = "/registry/triarch.dev/hosts/";

/** A host that ran pods has a Node of its name. A name that the snapshot does not know keeps the backup's setting. */
export async function withWorkerOf(name: string, settings: Settings, reader: BboltReader): Promise<Settings> {
  const [nodeKey, hostKey] = [nodePrefix + name, hostPrefix + name];
  const found = new Set<string>();
  for await (const { key } of liveRows(reader, (key) => key === nodeKey || key === hostKey)) found.add(key);
  if (found.size === 0) return settings;
  const { worker: _ofTheWriter, ...others } = settings;
  return found.has(nodeKey) ? { ...others, worker: "true" } : others;
}
