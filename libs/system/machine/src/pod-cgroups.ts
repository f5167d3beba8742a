// The cgroup around each pod: /kubepods/podUID, or with the systemd driver the slice kubepods-podUID.slice.
import { join } from "node:path";
import { systemPlatform, type OnPlatform, type Platform } from "@triarch/platform";
import { runCommand } from "./command.ts";

export interface CgroupLimits {
  readonly cpuShares?: number;
  /** CPU time per 100 ms, in microseconds. */
  readonly cpuQuotaMicros?: number;
  readonly memoryLimitBytes?: number;
}

export interface PodCgroupOptions {
  readonly driver: "cgroupfs" | "systemd";
  /** Default /sys/fs/cgroup. */
  readonly root?: string;
  readonly systemctl?: (args: readonly string[]) => Promise<unknown>;
}

const top = "kubepods";
const cpuPeriodMicros = 100_000;
/** Where `systemctl set-property --runtime` keeps a unit's settings. */
const systemdSettingsDir = "/run/systemd/system.control";

export class PodCgroups {
  readonly #platform: Platform;
  readonly #isSystemd: boolean;
  readonly #root: string;
  readonly #isUnified: boolean;
  readonly #systemctl: (args: readonly string[]) => Promise<unknown>;

  constructor(
    { driver, root = "/sys/fs/cgroup", systemctl }: PodCgroupOptions,
    { platform = systemPlatform }: OnPlatform = {},
  ) {
    this.#platform = platform;
    this.#isSystemd = driver === "systemd";
    this.#root = root;
    this.#isUnified = platform.files.existsSync(join(root, "cgroup.controllers"));
    this.#systemctl = systemctl ?? ((args) => runCommand("systemctl", args, undefined, { platform }));
  }

  /** The name that a runtime takes as the cgroup parent. The runtime creates the cgroup if it is missing. */
  parentOf(podUid: string): string {
    // A dash separates the levels of a slice.
    const name = `pod${podUid.replaceAll(this.#isSystemd ? /\W/g : /[^\w-]/g, "_")}`;
    return this.#isSystemd ? `${top}-${name}.slice` : `/${top}/${name}`;
  }

  /** Creates the cgroup or changes it. A limit that is not given stays as it is. */
  async apply(podUid: string, limits: CgroupLimits): Promise<void> {
    if (this.#isSystemd) {
      await this.#systemctl(["set-property", "--runtime", this.parentOf(podUid), ...unitProperties(limits)]);
      // Otherwise the slice starts with the sandbox. A limit that cannot be applied must fail here.
      const hasLimits = limits.cpuQuotaMicros !== undefined || limits.memoryLimitBytes !== undefined;
      if (hasLimits) await this.#systemctl(["start", this.parentOf(podUid)]);
      return;
    }
    if (this.#isUnified) await this.#delegateControllers();
    for (const [file, value] of Object.entries(this.#isUnified ? unifiedFiles(limits) : legacyFiles(limits))) {
      if (value === undefined) continue;
      const directory = this.#directory(podUid, file.slice(0, file.indexOf(".")));
      await this.#platform.files.mkdir(directory, { recursive: true });
      await this.#platform.files.writeFile(join(directory, file), String(value));
    }
  }

  /** Memory in use, less the file cache that the kernel can drop; 0 if the cgroup does not exist. */
  async workingSetBytes(podUid: string): Promise<number> {
    const directory = this.#directory(podUid, "memory");
    if (!this.#platform.files.existsSync(directory)) return 0;
    const [file, key] = this.#isUnified
      ? ["memory.current", "inactive_file"]
      : ["memory.usage_in_bytes", "total_inactive_file"];
    const inactive = new RegExp(`^${key} (\\d+)$`, "m").exec(
      await this.#platform.files.readFile(join(directory, "memory.stat"), "utf8"),
    );
    return Number(await this.#platform.files.readFile(join(directory, file), "utf8")) - Number(inactive?.[1] ?? 0);
  }

  /** The processes that the kernel has killed for memory in the pod's containers. 0 on cgroup v1, and without a cgroup. */
  async oomKills(podUid: string): Promise<number> {
    const events = await this.#platform.files
      .readFile(join(this.#directory(podUid, "memory"), "memory.events"), "utf8")
      .catch(() => "");
    return Number(/^oom_kill (\d+)$/m.exec(events)?.[1] ?? 0);
  }

  /** The pod's containers must have exited. Idempotent. */
  async remove(podUid: string): Promise<void> {
    if (this.#isSystemd) {
      if (this.#platform.files.existsSync(this.#directory(podUid, "memory")))
        await this.#systemctl(["stop", this.parentOf(podUid)]);
      await this.#platform.files.rm(join(systemdSettingsDir, `${this.parentOf(podUid)}.d`), {
        recursive: true,
        force: true,
      });
    }
    // With cgroup v1 the runtime creates it in every hierarchy, also in those that systemd does not manage.
    for (const controller of this.#isUnified ? [""] : await this.#platform.files.readdir(this.#root)) {
      await removeCgroupTree(this.#platform, this.#directory(podUid, controller));
    }
  }

  #directory(podUid: string, controller: string): string {
    const slice = this.#isSystemd ? `${top}.slice` : "";
    return join(this.#root, this.#isUnified ? "" : controller, slice, this.parentOf(podUid));
  }

  async #delegateControllers(): Promise<void> {
    const available = (await this.#platform.files.readFile(join(this.#root, "cgroup.controllers"), "utf8")).split(
      /\s+/,
    );
    const wanted = ["cpu", "memory"].filter((name) => available.includes(name)).map((name) => `+${name}`);
    for (const directory of [this.#root, join(this.#root, top)]) {
      await this.#platform.files.mkdir(directory, { recursive: true });
      await this.#platform.files.writeFile(join(directory, "cgroup.subtree_control"), wanted.join(" "));
    }
  }
}

/** A cgroup's files cannot be deleted; they go with its directory. */
async function removeCgroupTree(platform: Platform, directory: string): Promise<void> {
  if (!platform.files.existsSync(directory)) return;
  for (const entry of await platform.files.readdir(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) await removeCgroupTree(platform, join(directory, entry.name));
  }
  await platform.files.rmdir(directory);
}

/** Maps shares of 2 to 262,144 to weights of 1 to 10,000, as Kubernetes does. */
function cpuWeight(shares: number | undefined): number | undefined {
  return shares === undefined ? undefined : 1 + Math.floor(((shares - 2) * 9_999) / 262_142);
}

type Settings = Readonly<Record<string, string | number | undefined>>;

function legacyFiles({ cpuShares, cpuQuotaMicros, memoryLimitBytes }: CgroupLimits): Settings {
  return { "cpu.shares": cpuShares, "cpu.cfs_quota_us": cpuQuotaMicros, "memory.limit_in_bytes": memoryLimitBytes };
}

function unifiedFiles({ cpuShares, cpuQuotaMicros, memoryLimitBytes }: CgroupLimits): Settings {
  const cpuMax = cpuQuotaMicros === undefined ? undefined : `${cpuQuotaMicros} ${cpuPeriodMicros}`;
  return { "cpu.weight": cpuWeight(cpuShares), "cpu.max": cpuMax, "memory.max": memoryLimitBytes };
}

function unitProperties({ cpuShares, cpuQuotaMicros, memoryLimitBytes }: CgroupLimits): string[] {
  // systemd stores whole percents and rounds down, which would turn a small quota into none.
  const percent = cpuQuotaMicros === undefined ? undefined : `${Math.ceil((100 * cpuQuotaMicros) / cpuPeriodMicros)}%`;
  const properties: Settings = { CPUWeight: cpuWeight(cpuShares), CPUQuota: percent, MemoryMax: memoryLimitBytes };
  return Object.entries(properties).flatMap(([name, value]) => (value === undefined ? [] : [`${name}=${value}`]));
}
