// Every field of the API that becomes part of a path on the node, filled with hostile values.
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, realpathSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as fc from "fast-check";
import t from "tap";
import { localPath, type Container, type Pod, type Volume } from "@triarch/apimachinery";
import { PathError, utf8 } from "@triarch/base";
import type { KubeClient } from "@triarch/client";
import { removeMountedTree } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { ConfigError, type ConfigSource } from "../src/containers/config-source.ts";
import { checkpointWriter } from "../src/pods/checkpoint.ts";
import { containerMounts } from "../src/volumes/container-mounts.ts";
import { directRunner } from "../src/volumes/isolation/isolated-files.ts";
import { LocalVolumes } from "../src/volumes/local-volumes.ts";
import { NodeDirectories } from "../src/volumes/node-directories.ts";
import { pinInside } from "../src/volumes/pinned-path.ts";
import { writeVolumeFiles } from "../src/volumes/volume-writer.ts";
import { guardFiles } from "./support/guarded-files.ts";
import { volumeManager } from "./support/volume-node.ts";

const skip = process.platform === "linux" ? false : "needs Linux";
/** In memory where possible: a thousand pods are created and removed, and nothing here depends on a disk. */
const parent = existsSync("/dev/shm") ? "/dev/shm" : tmpdir();
const scratch = realpathSync(mkdtempSync(join(parent, "confinement-")));
t.teardown(() => removeMountedTree(scratch, { platform: systemPlatform }));
/** Deeper than any generated path can climb, for the commands that the guard does not see. */
const directories = new NodeDirectories(systemPlatform, join(scratch, "1/2/3/4/5/6/7/8"));
const fsGroup = process.getgid?.() ?? 0;

const names = ["", ".", "..", "a", "b", "..data", "..data-new", "out", "up", " ", "\n", "\0", "é".repeat(128)];
const hostile = fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 4 }).map((parts) => parts.join("/"));

const data = (key: string) => Promise.resolve(new Map([[key, utf8("content")]]));
const fieldRef = { fieldPath: "metadata.name" };
const volumeWith = (volume: Partial<Volume>): Case => ({ volume });

interface Case {
  readonly uid?: string;
  readonly key?: string;
  readonly persistentVolume?: string;
  readonly volume?: Partial<Volume>;
  readonly container?: Partial<Container>;
}

const fields: Record<string, (path: string) => Case> = {
  "pod uid": (uid) => ({ uid, volume: { configMap: {} } }),
  "name of an emptyDir": (name) => volumeWith({ name }),
  "name of a projected volume": (name) => volumeWith({ name, secret: {} }),
  "name of an image volume": (name) => volumeWith({ name, image: {} }),
  "ConfigMap key": (key) => ({ key, volume: { configMap: {} } }),
  "Secret key": (key) => ({ key, volume: { secret: {} } }),
  "ConfigMap item": (path) => volumeWith({ configMap: { items: [{ key: "key", path }] } }),
  "Secret item": (path) => volumeWith({ secret: { items: [{ key: "key", path }] } }),
  "downward API item": (path) => volumeWith({ downwardAPI: { items: [{ fieldRef, path }] } }),
  "token path": (path) => volumeWith({ projected: { sources: [{ serviceAccountToken: { path } }] } }),
  "PersistentVolume name": (name) => ({
    persistentVolume: name,
    volume: { persistentVolumeClaim: { claimName: "c" } },
    container: { volumeMounts: [{ name: "v", mountPath: "/v" }] },
  }),
  "container name": (name) => ({ volume: { configMap: {} }, container: { name } }),
  terminationMessagePath: (path) => ({
    volume: { configMap: {} },
    container: { terminationMessagePath: `/v/${path}`, volumeMounts: [{ name: "v", mountPath: "/v" }] },
  }),
  "nested mountPath": (path) => ({
    volume: { configMap: {} },
    container: { volumeMounts: ["/v", `/v/${path}`].map((mountPath) => ({ name: "v", mountPath })) },
  }),
};

/** Prepares a pod as for its first start, and removes it whether or not that worked. */
async function runPod({ uid = "uid", key = "key", persistentVolume, ...parts }: Case): Promise<void> {
  const container = { name: "main", ...parts.container };
  const spec = { containers: [container], volumes: [{ name: "v", ...parts.volume }], securityContext: { fsGroup } };
  const pod: Pod = { metadata: { name: "p", uid }, spec };
  const source: ConfigSource = { configMap: () => data(key), secret: () => data(key), token: async () => "token" };
  // Stands for both the claim and its volume.
  const bound = {
    metadata: {
      name: persistentVolume,
      annotations: {
        "pv.kubernetes.io/provisioned-by": localPath.provisioner,
        "volume.kubernetes.io/selected-node": "n",
      },
    },
    spec: { volumeName: "pv", hostPath: { path: "/unused" } },
    status: { phase: "Bound" },
  };
  const client = { get: async () => bound } as unknown as KubeClient;
  // As on a hollow node, the volume gets its directory without a request.
  const localVolumes = new LocalVolumes(systemPlatform, { client, nodeName: "n", directories, isHollow: true });
  const manager = volumeManager({ directories, client, source, localVolumes });
  const volumes = manager.forPod(async () => undefined);
  try {
    await checkpointWriter(systemPlatform, directories)({ pod, volumes: {}, environments: {} });
    await volumes.setUp(pod, false, new AbortController().signal);
    const fixed = { dns: { domain: "test" }, attempt: 0, podIps: [], env: new Map(), recursiveReadOnly: false };
    await containerMounts(systemPlatform, {
      ...fixed,
      isolatedFiles: directRunner(systemPlatform),
      directories,
      pod,
      container,
      volumes: volumes.paths,
    });
  } finally {
    await volumes.tearDown(uid);
    await volumes.remove(uid);
    await directories.removePod(uid);
  }
}

for (const [field, caseOf] of Object.entries(fields)) {
  t.test(field, { skip }, async (t) => {
    const podRoots = ["pods", "memory", "pod-directories", "kubelet/pods"];
    const roots = [...podRoots, "local-path"].map((name) => join(directories.root, name));
    for (const root of roots) mkdirSync(root, { recursive: true });
    using guard = guardFiles();
    const outcomes = new Set<string>();
    const property = fc.property(hostile, async (path) => {
      const given = caseOf(path);
      const own = [...podRoots.map(() => given.uid ?? "uid"), given.persistentVolume ?? "pv"];
      // Not normalized, so a name such as ".." allows nothing.
      guard.allowed = own.flatMap((name, i) => (name === "" || name.includes("/") ? [] : `${roots[i]}/${name}`));
      guard.allowed = [...guard.allowed, join(directories.localPath, ".new")];
      const failure = await runPod(given).catch((error: Error) => error);
      outcomes.add(failure === undefined ? "started" : "failed");
      const left = await directories.pods();
      return guard.violations.length === 0 && left.size === 0;
    });
    await fc.assert(property, { seed: 26, numRuns: 60, examples: [["."], ["a/.."], ["./"], [".."], ["a"], ["\0"]] });
    t.same([...outcomes].sort(), ["failed", "started"]);
    t.ok(guard.changes > 0, "the guard sees the kubelet's writes");
  });
}

t.test("subPath, among a container's symbolic links", { skip }, async (t) => {
  const volume = join(directories.root, "volume");
  mkdirSync(join(volume, "a"), { recursive: true });
  symlinkSync(scratch, join(volume, "out"));
  symlinkSync("../..", join(volume, "a/up"));
  symlinkSync("../missing", join(volume, "up"));
  using guard = guardFiles();
  guard.allowed = [volume];
  const property = fc.property(hostile, async (subPath) => {
    await using file = await pinInside(systemPlatform, volume, subPath, true).catch((error: unknown) => {
      if (!(error instanceof ConfigError)) throw error;
      return undefined;
    });
    return file === undefined || `${realpathSync(file.path)}/`.startsWith(`${volume}/`);
  });
  await fc.assert(property, { seed: 26, numRuns: 500, examples: [["a/up/b"], ["out/b"], ["up"]] });
  t.same(guard.violations, []);
});

t.test("paths of a volume's files", { skip }, async (t) => {
  const folder = join(directories.root, "files");
  using guard = guardFiles();
  guard.allowed = [folder];
  const write = (...paths: string[]) =>
    writeVolumeFiles(
      systemPlatform,
      folder,
      paths.map((path) => ({ path, content: utf8(path), mode: 0o644 })),
    );
  await t.rejects(write("."), { name: "ConfigError", message: /path "\." must name a file/ });
  await t.rejects(write("./..data"), /must not start with '\.\.'/);
  await t.rejects(write("a", "a/b"), /"a" is both a file and a directory/);
  t.equal(guard.changes, 0, "nothing is written for an invalid list");
  await write("./a//b/", "c", "./c");
  t.same([readFileSync(join(folder, "a/b"), "utf8"), readFileSync(join(folder, "c"), "utf8")], ["./a//b/", "./c"]);
  t.equal(readdirSync(folder).length, 4, "two names, the link and one version");
  t.throws(() => directories.disk(""), PathError);
});
