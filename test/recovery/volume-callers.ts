// Callers of `backupRoutes`, and the volumes that they hold. No kubelet runs: the test takes its place.
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { localPath, savedRecordOf, type PersistentVolume, type SavedCopy } from "@triarch/apimachinery";
import { kubeClientFromFile, type BalancedKubeClient } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { silentLogger } from "@triarch/telemetry";
import { Repository } from "@triarch/volumes";
import type { TestCluster } from "../support/cluster.ts";
import { runProgram } from "../support/command.ts";
import { withoutSeaweed } from "./seaweed.ts";

const found = await runProgram("sh", ["-c", "command -v restic && command -v age && command -v bwrap"]);
export const withoutVolumePrograms = withoutSeaweed || (found.exitCode !== 0 && "needs restic, age and bubblewrap");

export function adminClient(kubeconfig: string): Promise<BalancedKubeClient> {
  const { clock, timers } = platform;
  const options = { clock, timers, rng: platform.random, logger: silentLogger, userAgent: "test" };
  return kubeClientFromFile(kubeconfig, options, { platform });
}

export class Caller {
  readonly #client: Pick<BalancedKubeClient, "raw" | "transfer">;
  readonly #scratch: string;

  /** @param user whom the administrator impersonates. Default: nobody. */
  constructor(admin: BalancedKubeClient, scratch: string, user?: { readonly name: string; readonly group: string }) {
    const identity = user && { "impersonate-user": user.name, "impersonate-group": user.group };
    this.#scratch = scratch;
    this.#client = {
      raw: (request) => admin.raw({ ...request, headers: { ...request.headers, ...identity } }),
      transfer: (request) => admin.transfer({ ...request, headers: { ...request.headers, ...identity } }),
    };
  }

  repository(name: string): Repository {
    return new Repository(platform, this.#client, name, AbortSignal.timeout(120_000));
  }

  async open(name: string, purpose: "save" | "restore") {
    const access = await this.repository(name).access(purpose);
    if (access.kind !== "open") throw new Error(`${name} is not open: ${JSON.stringify(access)}`);
    return access;
  }

  /** Saves a volume with one file. The copy counts only after `commit`. */
  async upload(name: string, content: Uint8Array): Promise<SavedCopy> {
    const [folder, scratch] = [await mkdtemp(join(this.#scratch, "v")), await mkdtemp(join(this.#scratch, "s"))];
    await writeFile(join(folder, "file"), content);
    const { password } = await this.open(name, "save");
    return this.repository(name).save(password, { folder, scratch, atMs: Date.now(), isPoint: true });
  }

  async save(name: string, content: Uint8Array): Promise<SavedCopy> {
    const copy = await this.upload(name, content);
    await this.repository(name).commit({ ...copy, currentAtMs: copy.atMs });
    return copy;
  }

  /** @returns the file of the newest copy */
  async restore(name: string): Promise<Buffer> {
    const [{ password, copies }, target] = [await this.open(name, "restore"), await mkdtemp(join(this.#scratch, "r"))];
    if (copies[0] === undefined) throw new Error(`${name} has no copy`);
    await this.repository(name).fetch(password, { copy: copies[0], target, isConfined: false });
    return readFile(join(target, "data", "file"));
  }

  async send(method: string, path: string, content?: Uint8Array | object, headers: Record<string, string> = {}) {
    const bytes = content instanceof Uint8Array ? content : content && Buffer.from(JSON.stringify(content));
    const { statusCode, body } = await this.#client.transfer({
      method,
      path,
      headers: { ...(bytes && { "content-length": String(bytes.length) }), ...headers },
      upload: bytes && Readable.from([bytes]),
      signal: AbortSignal.timeout(60_000),
    });
    return { statusCode, body: await buffer(body) };
  }

  async status(...request: Parameters<Caller["send"]>): Promise<number> {
    return (await this.send(...request)).statusCode;
  }

  /** Sends half of the content, and then waits for the signal. @returns the status, or the client's error */
  async stall(path: string, content: Uint8Array, signal: AbortSignal): Promise<string> {
    const upload = new Readable({ read: () => undefined });
    upload.push(content.subarray(0, content.length / 2));
    const headers = { "content-length": String(content.length) };
    const sending = this.#client.transfer({ method: "POST", path, headers, upload, signal });
    return sending.then(
      ({ statusCode, body }) => (body.on("error", () => undefined).resume(), String(statusCode)),
      (error: Error) => error.message,
    );
  }
}

/** @returns the name of its repository */
export async function createVolume(
  cluster: Pick<TestCluster, "file" | "mustKubectl">,
  name: string,
  node: string,
): Promise<string> {
  const annotations = {
    "pv.kubernetes.io/provisioned-by": localPath.provisioner,
    "volume.kubernetes.io/selected-node": node,
  };
  const spec = {
    capacity: { storage: "1Gi" },
    accessModes: ["ReadWriteOnce"],
    persistentVolumeReclaimPolicy: "Retain",
    hostPath: { path: `/volumes/${name}` },
    claimRef: { namespace: "default", name: `claim-${name}` },
  };
  const file = cluster.file(`${name}.json`);
  await writeFile(
    file,
    JSON.stringify({ apiVersion: "v1", kind: "PersistentVolume", metadata: { name, annotations }, spec }),
  );
  await cluster.mustKubectl(["create", "-f", file]);
  return `default/claim-${name}/${name}`;
}

export async function recordOf(cluster: TestCluster, name: string) {
  return savedRecordOf(await cluster.get<PersistentVolume>("pv", name));
}
