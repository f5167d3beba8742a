// What the commands need from a runtime while no kubelet runs.
import { Connection, unlessMissing } from "./api/connection.ts";
import { cri } from "./api/methods.ts";
import type { CriRuntimeOptions } from "./cri-runtime.ts";
import { LogFiles } from "./logs/log-files.ts";
import { removeBuiltInNetwork } from "./network.ts";
import { PodStore } from "./pod-store.ts";
import { readRuntimeFacts } from "./runtime-facts.ts";

const versionTimeoutMs = 10_000;

/** Such as `containerd 1.7.24`; undefined if nothing speaks CRI v1 at the endpoint. */
export async function criVersion(endpoint: string): Promise<string | undefined> {
  let connection: Connection | undefined;
  try {
    connection = new Connection(endpoint, versionTimeoutMs);
    const { name, version } = await connection.call(cri.version, {});
    return `${name} ${version}`;
  } catch {
    return undefined;
  } finally {
    connection?.close();
  }
}

/** @throws Error if the runtime does not respond */
export async function criImageFolder(endpoint: string): Promise<string | undefined> {
  const connection = new Connection(endpoint, versionTimeoutMs);
  try {
    return (await connection.call(cri.imageFileSystems, {})).items[0]?.id?.mountPoint;
  } finally {
    connection.close();
  }
}

/** Kills and removes a node's pods, their logs and the node's network configuration. */
export async function removeCriPods(options: CriRuntimeOptions): Promise<void> {
  const connection = new Connection(options.endpoint, options.timeoutMs);
  try {
    const store = new PodStore(connection, options, new LogFiles(options.logDir));
    const removals = (await store.listPods()).map(async ({ pod }) => {
      // Stopping a sandbox would give its containers no grace either.
      for (const { id } of await store.containers(pod.uid)) {
        await unlessMissing(connection.call(cri.stopContainer, { id }));
        await store.removeContainer(id);
      }
      for (const { id } of await store.sandboxes(pod.uid)) await store.retireSandbox(id);
    });
    await Promise.allSettled(removals);
    await Promise.all(removals);
    await removeBuiltInNetwork((await readRuntimeFacts(connection)).cniConfDir, options.stateDir);
  } finally {
    connection.close();
  }
}
