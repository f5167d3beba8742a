// A local cluster whose pods run this machine's programs, with their volume at /mnt.
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  fileRestore,
  repositoryOf,
  restoreOutcomeOf,
  type PersistentVolume,
  type PersistentVolumeClaim,
} from "@triarch/apimachinery";
import { localImage } from "@triarch/machine";
import { Postgres, postgresFolder, run } from "../../../libs/node/volumes/test/support/databases.ts";
import { TestCluster } from "../../../test/support/cluster.ts";
import { until } from "../../../test/support/until.ts";

const timeoutMs = 3_600_000;

export class VolumeBench implements AsyncDisposable {
  readonly cluster: TestCluster;
  #resticPeakBytes = 0;

  private constructor(cluster: TestCluster) {
    this.cluster = cluster;
  }

  static async start(workers: number): Promise<VolumeBench> {
    const cluster = await TestCluster.create({ runtime: "docker", basePort: 29_400, masters: 1, workers });
    await cluster.up();
    await cluster.mustTriarch(["snapshot", "schedule", "--every", "6h", "--directory", cluster.file("backups")]);
    return new VolumeBench(cluster);
  }

  get folder(): string {
    return this.cluster.folder;
  }

  /** The pod `plain` gets a directory of the machine in place of a claim. */
  async startPod(name: string, script: string, kind: "Pod" | "StatefulSet" = "Pod"): Promise<void> {
    const annotations = { "triarch.dev/backup-every": "never" };
    const resources = { requests: { storage: "40Gi" } };
    const claim = {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: { name, annotations },
      spec: { accessModes: ["ReadWriteOnce"], resources },
    };
    const isPlain = name === "plain";
    if (isPlain) mkdirSync(this.cluster.file(name));
    const data = isPlain
      ? { hostPath: { path: this.cluster.file(name) } }
      : { persistentVolumeClaim: { claimName: name } };
    const volumeMounts = [
      { name: "host", mountPath: "/host" },
      { name: "data", mountPath: "/host/mnt" },
    ];
    const containers = [{ name, image: localImage, command: ["chroot", "/host", "bash", "-ec", script], volumeMounts }];
    const spec = {
      terminationGracePeriodSeconds: kind === "Pod" ? 1 : 300,
      containers,
      volumes: [
        { name: "host", hostPath: { path: "/" } },
        { name: "data", ...data },
      ],
    };
    const labels = { app: name };
    const set = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } };
    const workload = kind === "Pod" ? { apiVersion: "v1", spec } : { apiVersion: "apps/v1", spec: set };
    const items = [...(isPlain ? [] : [claim]), { ...workload, kind, metadata: { name } }];
    await this.cluster.mustKubectl(["apply", "-f", "-"], {
      input: JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    });
    await this.cluster.mustKubectl(
      kind === "Pod" ? ["wait", "--for=condition=Ready", `pod/${name}`] : ["rollout", "status", `sts/${name}`],
    );
  }

  async postgres(name: string, scale: number, kind?: "StatefulSet") {
    const [sockets, times] = [join(this.folder, `${name}-sockets`), join(this.folder, `${name}-times`)];
    const postgres = new Postgres("/mnt", sockets);
    const server = postgres.serverCommand();
    const initdb = [...server.slice(0, 4), `${postgresFolder}/initdb`, "-D", "/mnt/pg"];
    const script = `date +%s%3N >> ${times}; install -d -o postgres -m 700 /mnt/pg ${sockets}
      [ -e /mnt/pg/PG_VERSION ] || ${initdb.join(" ")}
      ${server.join(" ")} & trap 'kill -INT $!; wait; date +%s%3N >> ${times}' TERM; wait`;
    await this.startPod(name, script, kind);
    const sql = (statement: string) => run(postgres.client("psql", "-Atc", statement));
    const ready = () => until("PostgreSQL", 120_000, async () => (await sql("select 1")) || undefined);
    await ready();
    await run(postgres.client("pgbench", "-iq", `-s${scale}`));
    await run(postgres.client("psql", "-c", "checkpoint"));
    const pgbench = (clients: number, seconds: number, rate?: number) =>
      postgres.client("pgbench", "-n", `-c${clients}`, `-T${seconds}`, ...(rate === undefined ? [] : [`-R${rate}`]));
    return {
      sql,
      ready,
      /** Of each start of its container and each end of the database, in turn. */
      times: () => readFileSync(times, "utf8").trim().split("\n").map(Number),
      /** @returns transactions a second */
      load: async (clients: number, seconds: number, rate?: number) =>
        Number(/^tps = ([\d.]+)/m.exec(await run(pgbench(clients, seconds, rate)))?.[1]),
      startLoad: (clients: number, rate?: number): AsyncDisposable => {
        const [file = "", ...args] = pgbench(clients, timeoutMs / 1_000, rate);
        const child = spawn(file, args, { stdio: "ignore" });
        return { [Symbol.asyncDispose]: async () => void (child.kill() && (await once(child, "exit"))) };
      },
    };
  }

  async pathOf(name: string): Promise<string> {
    return (await this.volumeOf(name)).spec!.local!.path;
  }

  /** @returns a pause of NaN if the volume got no point */
  async backUp(name: string): Promise<{ readonly pauseMs: number; readonly ms: number }> {
    const startedMs = performance.now();
    using _watch = this.#watchRestic();
    const output = await this.cluster.mustTriarch(["volume", "backup", `default/${name}`, "-o", "json"], {
      timeoutMs,
    });
    return { pauseMs: Number(/"pauseMs": ?(\d+)/.exec(output)?.[1]), ms: performance.now() - startedMs };
  }

  /** The command would take the node's own point, so this makes the request of a rebuild. @returns its duration */
  async restoreFromBackups(name: string): Promise<number> {
    const request = { id: "bench", source: { kind: "backup", repository: repositoryOf(await this.volumeOf(name)) } };
    await this.startPod("target", "sleep 9999");
    await this.cluster.mustKubectl(["delete", "pod", "target"]);
    const volumeName = (await this.volumeOf("target")).metadata!.name!;
    await run(["sync"]);
    const startedMs = performance.now();
    using _watch = this.#watchRestic();
    await this.cluster.mustKubectl([
      "annotate",
      "pv",
      volumeName,
      `${fileRestore.requestAnnotation}=${JSON.stringify(request)}`,
    ]);
    const served = `--for=jsonpath={.metadata.annotations.${fileRestore.outcomeAnnotation.replace(".", "\\.")}}`;
    await this.cluster.mustKubectl(["wait", `pv/${volumeName}`, served, "--timeout=1h"], { timeoutMs });
    const ms = performance.now() - startedMs;
    const outcome = restoreOutcomeOf(await this.volumeOf("target"));
    if (outcome?.state !== "done") throw new Error(`the restore has failed: ${outcome?.message}`);
    await this.remove("target");
    return ms;
  }

  takeResticPeakBytes(): number {
    const peakBytes = this.#resticPeakBytes;
    this.#resticPeakBytes = 0;
    return peakBytes;
  }

  async remove(name: string): Promise<void> {
    await this.cluster.mustKubectl(["delete", `pod/${name}`, `pvc/${name}`, "--ignore-not-found"]);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cluster.destroy();
  }

  #watchRestic(): Disposable {
    const timer = setInterval(() => {
      for (const pid of spawnSync("pgrep", ["-x", "restic"], { encoding: "utf8" }).stdout.split("\n").filter(Boolean)) {
        try {
          const kibibytes = Number(/^VmHWM:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0);
          this.#resticPeakBytes = Math.max(this.#resticPeakBytes, kibibytes * 1_024);
        } catch {
          // It has just exited.
        }
      }
    }, 1_000);
    return { [Symbol.dispose]: () => clearInterval(timer) };
  }

  async volumeOf(name: string): Promise<PersistentVolume> {
    const { spec } = await this.cluster.get<PersistentVolumeClaim>("pvc", name);
    return this.cluster.get<PersistentVolume>("pv", spec!.volumeName!);
  }
}
