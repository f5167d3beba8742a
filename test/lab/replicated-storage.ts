// One pod on the volume of docs/guides/replicated-storage.md, for its test and its benchmark.
import { copyFile, readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import type { Forecast } from "@triarch/forecast";
import { needsLab } from "@triarch/lab";
import { localImage, tryCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { condaPrograms } from "@triarch/test-support";
import { addOnProgram, imagesIn, needsAddOns, type ImageContent } from "../addons/images.ts";
import { top } from "../support/cluster.ts";
import { needs, needsKubectl } from "../support/requirements.ts";
import { until } from "../support/until.ts";
import type { HostLab } from "./host-lab.ts";
import { dataDir, type LabHost } from "./lab-host.ts";
import { Recipe } from "./recipe.ts";
import { recipePatienceMs as patienceMs, WriteLoad } from "./write-load.ts";
import { awaitCommitments } from "./writers.ts";

const nodePort = 30_080;
const sidecars = ["csi-node-driver-registrar", "csi-provisioner", "csi-attacher", "csi-resizer", "livenessprobe"];

/** It appends each request to one file, and responds once that is synced. */
const application = `
apiVersion: v1
kind: ConfigMap
metadata: {name: journal}
data:
  append: |
    #!/bin/sh
    echo "entry-$QUERY_STRING" | dd of=/srv/data/log oflag=append conv=notrunc,fsync status=none && printf '\\r\\nsynced on %s' "$NODE"
---
apiVersion: v1
kind: Service
metadata: {name: journal}
spec: {type: NodePort, selector: {app: journal}, ports: [{port: 80, nodePort: ${nodePort}}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: journal}
spec:
  selector: {matchLabels: {app: journal}}
  template:
    metadata: {labels: {app: journal}}
    spec:
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: data}}
        - {name: script, configMap: {name: journal, defaultMode: 0755}}
      containers:
        - name: main
          image: ${localImage}
          command: [httpd, -f, -h, /srv]
          env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
          volumeMounts: [{name: data, mountPath: /srv/data}, {name: script, mountPath: /srv/cgi-bin}]
`;

/** False, or what is missing. */
export async function needsJournal(): Promise<string | false> {
  return (
    needsAddOns("seaweedfs-csi.yaml", "seaweedfs-csi-driver", "seaweedfs-mount", ...sidecars) ||
    ((await condaPrograms("seaweedfs")) === undefined && "needs micromamba") ||
    (await needs(needsLab(), needsKubectl()))
  );
}

async function contentOf(image: string): Promise<ImageContent> {
  const [name = ""] = basename(image).split(":");
  const fromConda = async (spec: string, program: string) => ({
    [`/usr/bin/${program}`]: join((await condaPrograms(spec)) ?? "", program),
  });
  const weed = await fromConda("seaweedfs", "weed");
  if (name === "seaweedfs") return { programs: weed };
  if (name === "busybox")
    return { programs: { "/usr/bin/chattr": "/usr/bin/chattr", "/usr/bin/lsattr": "/usr/bin/lsattr" } };
  if (name === "etcd") return { programs: await fromConda("etcd", "etcd") };
  return {
    programs: { [`/${name}`]: addOnProgram(name), ...(name === "seaweedfs-mount" && weed) },
    instructions: [`ENTRYPOINT ["/${name}"]`],
  };
}

async function prepare(lab: HostLab): Promise<Recipe> {
  const manifests = [join(top, "examples/seaweedfs/seaweedfs.yaml"), addOnProgram("seaweedfs-csi.yaml")];
  const images: Record<string, ImageContent> = {};
  for (const manifest of manifests)
    for (const image of imagesIn(await readFile(manifest, "utf8")))
      images[image.replace(":v1.4.5", ":v1.4.29")] = await contentOf(image);
  const recipe = await Recipe.of(lab, "replicated-storage.md", images);
  for (const manifest of manifests) await copyFile(manifest, join(recipe.folder, basename(manifest)));
  return recipe;
}

export class Journal {
  readonly #lab: HostLab;
  readonly #hosts: readonly LabHost[];
  readonly #load = new WriteLoad();

  private constructor(lab: HostLab, hosts: readonly LabHost[]) {
    this.#lab = lab;
    this.#hosts = hosts;
  }

  static async start(lab: HostLab): Promise<Journal> {
    const recipe = await prepare(lab);
    const hosts = await recipe.startCluster();
    const first = hosts[0]!;
    await first.upload(join(recipe.folder, "seaweedfs.yaml"));
    await recipe.download(first, "seaweedfs-csi.yaml");
    for (const step of ["statefulset weed", "daemonset seaweedfs-node", "kind: PersistentVolumeClaim"])
      await recipe.reader.follow(first, step);
    await first.run('kubectl apply -f - <<<"$OBJECTS"', {
      KUBECONFIG: `${dataDir}/kubeconfig`,
      OBJECTS: application,
    });
    const journal = new Journal(lab, hosts);
    await journal.awaitWhole();
    return journal;
  }

  /** Every pod is ready, SeaweedFS knows its three volume servers and filers, and only one machine has the volume mounted. */
  async awaitWhole(): Promise<void> {
    const via = this.#hosts[0]!;
    const check = async (): Promise<true> => {
      await via.kubectl("wait", "pods", "--all", "--for=condition=Ready", "--timeout=0");
      const script = "wget -T3 -qO- 127.0.0.1:9333/dir/status; echo cluster.ps | timeout 10 weed shell";
      const members = await via.kubectl("exec", "weed-0", "-c", "master", "--", "sh", "-c", script);
      if (new Set(members.match(/weed-\d\.weed:(8080|8888)/g)).size !== 6) throw new Error(members);
      const mounts = await Promise.all(this.#hosts.map((host) => host.run("grep fuse.seaweedfs /proc/mounts || true")));
      if (mounts.filter(Boolean).length !== 1) throw new Error(`mounts: ${mounts.join("\n")}`);
      return true;
    };
    await until("the storage and the pod", patienceMs, check, 3_000);
    await awaitCommitments(via, 3);
  }

  /** Unplugs the pod's machine under load, and returns when its successor accepts writes. */
  async loseMachine({ keepsCarrier }: { keepsCarrier: boolean }) {
    const node = await this.#hosts[0]!.kubectl("get", "pod", "journal-0", "-o", "jsonpath={.spec.nodeName}");
    const lost = this.#hosts.find(({ name }) => name === node)!;
    const via = this.#hosts.find((host) => host !== lost)!;
    const report = await until("a cluster that tolerates a loss", patienceMs, () =>
      via.triarch("forecast", "-o", "json"),
    );
    const { losses } = JSON.parse(report) as Forecast;
    const outage = await this.#load.through(
      async (id) => (await this.#request(via, `cgi-bin/append?${id}`, 3))?.match(/synced on \S+/)?.[0],
      () => lost.machine.unplug({ keepsCarrier }),
    );
    const log = await until("the file", patienceMs, () => this.#request(via, "data/log", 60));
    const copies = await lost.run(
      `grep -rlaE 'entry-[0-9]+' ${dataDir}/kubelet/local-path --include='pvc-*.dat' || true`,
    );
    return {
      lost,
      outage,
      forecast: losses.find(({ name }) => name === node)?.workloads.find(({ name }) => name === "journal"),
      missing: this.#load.takeMissing(log.match(/\d+/g) ?? []),
      heldCopy: copies !== "",
      summary: `${node}: the first write succeeded after ${outage.takenOverAtMs - outage.lostAtMs} ms, and all after ${outage.durationMs} ms`,
    };
  }

  /** @returns undefined if it fails */
  async #request({ address }: LabHost, path: string, timeoutSeconds: number): Promise<string | undefined> {
    const curl = ["curl", "-fsS", "--noproxy", "*", "--connect-timeout", "1", "--max-time", `${timeoutSeconds}`];
    const url = `http://${address}:${nodePort}/${path}`;
    const { exitCode, stdout } = await tryCommand("env", [...this.#lab.lab.router.enter, ...curl, url], { platform });
    return exitCode === 0 ? stdout : undefined;
  }
}
