// The cgroup around each pod, and that of its QoS class, under Kubernetes' names:
//
//   Guaranteed   /kubepods/podUID              kubepods-podUID.slice
//   Burstable    /kubepods/burstable/podUID    kubepods-burstable-podUID.slice
//   BestEffort   /kubepods/besteffort/podUID   kubepods-besteffort-podUID.slice
//
// Release 0.3.0 put every pod where a Guaranteed one is. A pod's cgroup never moves.
import { join } from "node:path";
import type { Platform, WithPlatform } from "@triarch/platform";
import {
  cpuSharesMax,
  cpuSharesMin,
  cpuWeightMax,
  hugePageFiles,
  legacyFiles,
  unifiedFiles,
  unitProperties,
  type CgroupLimits,
  type Settings,
} from "./cgroup-settings.ts";
import { runCommand } from "./command.ts";
import { removeEmptyFolders } from "./kept-file.ts";

export type QosClass = "Guaranteed" | "Burstable" | "BestEffort";

export interface PodCgroupOptions {
  readonly driver: "cgroupfs" | "systemd";
  /** Default /sys/fs/cgroup. */
  readonly root?: string;
  readonly systemctl?: (args: readonly string[]) => Promise<unknown>;
}

/** A cgroup's levels, from the top. */
type Levels = readonly string[];

const qosLevels: Readonly<Record<QosClass, Levels>> = {
  Guaranteed: ["kubepods"],
  Burstable: ["kubepods", "burstable"],
  BestEffort: ["kubepods", "besteffort"],
};
/** Where `systemctl set-property --runtime` keeps a unit's settings. */
const systemdSettingsDir = "/run/systemd/system.control";
/** On cgroup v1, systemd writes a weight of 100 as 1,024 shares. */
const systemdSharesPerWeight = 10.24;

export class PodCgroups {
  readonly #platform: Platform;
  readonly #isSystemd: boolean;
  readonly #root: string;
  readonly #isUnified: boolean;
  readonly #systemctl: (args: readonly string[]) => Promise<unknown>;
  /** The last change of a class's weight. They run one at a time, so the newest sum is written last. */
  #weighing: Promise<unknown> = Promise.resolve();

  constructor({ driver, root = "/sys/fs/cgroup", systemctl }: PodCgroupOptions, { platform }: WithPlatform) {
    this.#platform = platform;
    this.#isSystemd = driver === "systemd";
    this.#root = root;
    this.#isUnified = platform.files.existsSync(join(root, "cgroup.controllers"));
    this.#systemctl = systemctl ?? ((args) => runCommand("systemctl", args, { platform }));
  }

  /** The name that a runtime takes as the cgroup parent. The runtime creates the cgroup if it is missing. */
  parentOf(podUid: string, qosClass: QosClass = "Guaranteed"): string {
    return this.#name(this.#levels(podUid, this.#existingClass(podUid) ?? qosClass));
  }

  /** Creates the cgroup or changes it. A limit that is not given stays as it is. */
  async apply(podUid: string, limits: CgroupLimits, qosClass: QosClass = "Guaranteed"): Promise<void> {
    const placed = this.#existingClass(podUid) ?? qosClass;
    const levels = this.#levels(podUid, placed);
    await this.#set(levels, limits);
    if (limits.hugePageLimitsBytes !== undefined) await this.#limitHugePages(levels, limits.hugePageLimitsBytes);
    await this.#weigh(placed);
  }

  /** Limits the pod's processes and threads. It creates the cgroup. @throws Error if the kernel cannot */
  limitProcesses(podUid: string, pidsMax: number, qosClass: QosClass = "Guaranteed"): Promise<void> {
    return this.#setPidsMax(this.#levels(podUid, this.#existingClass(podUid) ?? qosClass), pidsMax);
  }

  /** As `limitProcesses`, for all pods together. @param pidsMax undefined lifts the limit, if there is one */
  async limitAllProcesses(pidsMax: number | undefined): Promise<void> {
    const levels = qosLevels.Guaranteed;
    if (pidsMax !== undefined || /^\d/.test(await this.#read(levels, "pids.max")))
      await this.#setPidsMax(levels, pidsMax);
  }

  /** The kernel's values of what `apply` and `limitProcesses` have set. They are only for comparison with a later reading. */
  async readLimits(
    podUid: string,
    limits: CgroupLimits,
  ): Promise<{ readonly applied: string; readonly pidsMax: string }> {
    const levels = this.#levels(podUid, this.#existingClass(podUid) ?? "Guaranteed");
    const settings = Object.entries(this.#isUnified ? unifiedFiles(limits) : legacyFiles(limits));
    const readings = settings.filter(([, value]) => value !== undefined).map(([file]) => this.#read(levels, file));
    return { applied: (await Promise.all(readings)).join(""), pidsMax: (await this.#read(levels, "pids.max")).trim() };
  }

  /** The pod's processes and threads; 0 if the cgroup does not exist. */
  async processCount(podUid: string): Promise<number> {
    return Number(await this.#read(this.#levels(podUid, this.#existingClass(podUid) ?? "Guaranteed"), "pids.current"));
  }

  /** The hierarchy of cgroup v2. A machine with v1 may have it beside the controllers. */
  get freezerRoot(): string {
    return this.#directory([], "unified");
  }

  /** The pod's cgroup in that hierarchy. Undefined if it has no process there. */
  async freezerOf(podUid: string): Promise<string | undefined> {
    const folder = this.#directory(this.#levels(podUid, this.#existingClass(podUid) ?? "Guaranteed"), "unified");
    const events = await this.#platform.files.readFile(join(folder, "cgroup.events"), "utf8").catch(() => "");
    return /^populated 1$/m.test(events) ? folder : undefined;
  }

  async thaw(podUid: string): Promise<void> {
    const folder = await this.freezerOf(podUid);
    // The pod may end meanwhile, and an old kernel has no freezer.
    if (folder !== undefined)
      await this.#platform.files.writeFile(join(folder, "cgroup.freeze"), "0").catch(() => undefined);
  }

  /** Memory in use, less the file cache that the kernel can drop; 0 if the cgroup does not exist. */
  async workingSetBytes(podUid: string): Promise<number> {
    const [file, key] = this.#isUnified
      ? ["memory.current", "inactive_file"]
      : ["memory.usage_in_bytes", "total_inactive_file"];
    const inactive = new RegExp(`^${key} (\\d+)$`, "m").exec(await this.#readMemory(podUid, "memory.stat"));
    return Number(await this.#readMemory(podUid, file)) - Number(inactive?.[1] ?? 0);
  }

  /** The limit in force. Without one, it is larger than any memory. */
  async memoryLimitBytes(podUid: string): Promise<number> {
    const limit = await this.#readMemory(podUid, this.#isUnified ? "memory.max" : "memory.limit_in_bytes");
    return /^\d/.test(limit) ? Number(limit) : Infinity;
  }

  /** The processes that the kernel has killed for memory in the pod's containers. 0 on cgroup v1, and without a cgroup. */
  async oomKills(podUid: string): Promise<number> {
    return Number(/^oom_kill (\d+)$/m.exec(await this.#readMemory(podUid, "memory.events"))?.[1] ?? 0);
  }

  /** The pod's containers must have exited. Idempotent. */
  async remove(podUid: string): Promise<void> {
    const { files } = this.#platform;
    const existing = this.#existingClass(podUid);
    if (this.#isSystemd && existing !== undefined) await this.#systemctl(["stop", this.parentOf(podUid)]);
    // With cgroup v1 the runtime creates it in every hierarchy, also in those that systemd does not manage.
    const hierarchies = this.#isUnified ? [""] : await files.readdir(this.#root);
    for (const levels of qosClasses.map((qosClass) => this.#levels(podUid, qosClass))) {
      await this.#removeUnitSettings(levels);
      for (const hierarchy of hierarchies) await removeCgroupTree(this.#platform, this.#directory(levels, hierarchy));
    }
    if (existing === "Burstable") await this.#weigh(existing);
  }

  /** Removes the cgroups of the QoS classes, unless a pod of any node of this machine is left in them. */
  async removeClasses(): Promise<void> {
    const { files } = this.#platform;
    const classes = [qosLevels.Burstable, qosLevels.BestEffort, qosLevels.Guaranteed];
    const listings = classes.map((levels) => files.readdir(this.#directory(levels, "cpu")).catch(() => []));
    const names = (await Promise.all(listings)).flat();
    if (names.length === 0 || names.some((name) => /(^|-)pod/.test(name))) return;
    if (this.#isSystemd) await this.#systemctl(["stop", this.#name(qosLevels.Guaranteed)]);
    const hierarchies = this.#isUnified ? [""] : await files.readdir(this.#root);
    for (const levels of classes) {
      await this.#removeUnitSettings(levels);
      await removeEmptyFolders(
        this.#platform,
        hierarchies.map((hierarchy) => this.#directory(levels, hierarchy)),
      );
    }
    if (this.#isSystemd) await removeEmptyFolders(this.#platform, [systemdSettingsDir]);
  }

  async #removeUnitSettings(levels: Levels): Promise<void> {
    if (this.#isSystemd)
      await this.#platform.files.rm(join(systemdSettingsDir, `${this.#name(levels)}.d`), {
        recursive: true,
        force: true,
      });
  }

  async #set(levels: Levels, limits: CgroupLimits): Promise<void> {
    if (this.#isSystemd) {
      await this.#systemctl(["set-property", "--runtime", this.#name(levels), ...unitProperties(limits)]);
      // Otherwise the slice would start with the sandbox, and a limit that cannot be applied would not fail here.
      await this.#systemctl(["start", this.#name(levels)]);
      return;
    }
    if (this.#isUnified) await this.#delegate(levels, "", ["cpu", "memory"]);
    await this.#write(levels, this.#isUnified ? unifiedFiles(limits) : legacyFiles(limits));
  }

  async #setPidsMax(levels: Levels, pidsMax: number | undefined): Promise<void> {
    const { files } = this.#platform;
    const controllers = this.#isUnified
      ? (await files.readFile(join(this.#root, "cgroup.controllers"), "utf8")).split(/\s+/)
      : await files.readdir(this.#root);
    if (!controllers.includes("pids")) throw new Error("the kernel has no pids cgroup controller");
    if (this.#isSystemd) {
      await this.#systemctl(["set-property", "--runtime", this.#name(levels), `TasksMax=${pidsMax ?? "infinity"}`]);
      return;
    }
    if (this.#isUnified) await this.#delegate(levels, "", ["pids"]);
    await this.#write(levels, { "pids.max": pidsMax ?? "max" });
  }

  /** Writes each file in the hierarchy of its controller, unless one is given. */
  async #write(levels: Levels, settings: Settings, hierarchy?: string): Promise<void> {
    for (const [file, value] of Object.entries(settings)) {
      if (value === undefined) continue;
      const directory = this.#directory(levels, hierarchy ?? file.slice(0, file.indexOf(".")));
      await this.#platform.files.mkdir(directory, { recursive: true });
      await this.#platform.files.writeFile(join(directory, file), String(value));
    }
  }

  /** systemd does not manage this controller, so its files are written with either driver. */
  async #limitHugePages(levels: Levels, limitsBytes: Readonly<Record<string, number>>): Promise<void> {
    const { files } = this.#platform;
    const isLegacy = files.existsSync(join(this.#root, "hugetlb"));
    // A machine with cgroup v1 has the controllers that it does not mount in the folder `unified`.
    const hierarchy = isLegacy ? "hugetlb" : "unified";
    if (!isLegacy && !(await this.#delegate(levels, hierarchy, ["hugetlb"])))
      throw new Error("cannot limit huge pages: the kernel has no hugetlb cgroup controller");
    const directory = this.#directory(levels, hierarchy);
    await files.mkdir(directory, { recursive: true });
    await this.#write(levels, hugePageFiles(limitsBytes, await files.readdir(directory)), hierarchy);
  }

  /**
   * BestEffort pods together get the lowest CPU weight, and Burstable pods the sum of theirs. The sum is read from the
   * kernel, because the agents of a local cluster share these cgroups.
   */
  #weigh(qosClass: QosClass): Promise<void> {
    const work = this.#weighing.then(async () => {
      if (qosClass === "BestEffort") await this.#setWeight(qosLevels.BestEffort, 0);
      if (qosClass === "Burstable") await this.#setWeight(qosLevels.Burstable, await this.#burstableWeight());
    });
    this.#weighing = work.catch(() => undefined);
    return work;
  }

  async #burstableWeight(): Promise<number> {
    const { files } = this.#platform;
    const directory = this.#directory(qosLevels.Burstable, "cpu");
    let sum = 0;
    for (const entry of await files.readdir(directory, { withFileTypes: true })) {
      // Another pod may end in between.
      if (entry.isDirectory())
        sum += Number(await files.readFile(join(directory, entry.name, this.#weightFile), "utf8").catch(() => 0));
    }
    return sum;
  }

  /** @param weight in the unit of `#weightFile`. It is limited to the kernel's range. */
  async #setWeight(levels: Levels, weight: number): Promise<void> {
    const within = (min: number, value: number, max: number): number => Math.min(max, Math.max(min, Math.round(value)));
    if (this.#isSystemd) {
      const unitWeight = within(1, this.#isUnified ? weight : weight / systemdSharesPerWeight, cpuWeightMax);
      await this.#systemctl(["set-property", "--runtime", this.#name(levels), `CPUWeight=${unitWeight}`]);
      return;
    }
    const value = this.#isUnified ? within(1, weight, cpuWeightMax) : within(cpuSharesMin, weight, cpuSharesMax);
    await this.#write(levels, { [this.#weightFile]: value });
  }

  get #weightFile(): string {
    return this.#isUnified ? "cpu.weight" : "cpu.shares";
  }

  /** Enables controllers of cgroup v2 in every cgroup above this one. @returns whether the kernel has any of them */
  async #delegate(levels: Levels, hierarchy: string, controllers: readonly string[]): Promise<boolean> {
    const { files } = this.#platform;
    const list = await files
      .readFile(join(this.#directory([], hierarchy), "cgroup.controllers"), "utf8")
      .catch(() => "");
    const wanted = controllers.filter((name) => list.split(/\s+/).includes(name)).map((name) => `+${name}`);
    if (wanted.length === 0) return false;
    for (const depth of levels.keys())
      await this.#write(levels.slice(0, depth), { "cgroup.subtree_control": wanted.join(" ") }, hierarchy);
    return true;
  }

  #readMemory(podUid: string, file: string): Promise<string> {
    return this.#read(this.#levels(podUid, this.#existingClass(podUid) ?? "Guaranteed"), file);
  }

  /** Empty if there is no such cgroup, or the kernel has no such file. */
  #read(levels: Levels, file: string): Promise<string> {
    const directory = this.#directory(levels, file.slice(0, file.indexOf(".")));
    return this.#platform.files.readFile(join(directory, file), "utf8").catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "ENOENT") throw error;
      return "";
    });
  }

  #existingClass(podUid: string): QosClass | undefined {
    return qosClasses.find((qosClass) =>
      this.#platform.files.existsSync(this.#directory(this.#levels(podUid, qosClass), "cpu")),
    );
  }

  #levels(podUid: string, qosClass: QosClass): Levels {
    // A dash separates the levels of a slice.
    return [...qosLevels[qosClass], `pod${podUid.replaceAll(this.#isSystemd ? /\W/g : /[^\w-]/g, "_")}`];
  }

  #name(levels: Levels): string {
    return this.#isSystemd ? `${levels.join("-")}.slice` : `/${levels.join("/")}`;
  }

  #directory(levels: Levels, hierarchy: string): string {
    const folders = this.#isSystemd ? levels.map((_, index) => this.#name(levels.slice(0, index + 1))) : levels;
    return join(this.#root, this.#isUnified ? "" : hierarchy, ...folders);
  }
}

const qosClasses = Object.keys(qosLevels) as readonly QosClass[];

/** A cgroup's files cannot be deleted; they go with its directory. */
async function removeCgroupTree(platform: Platform, directory: string): Promise<void> {
  if (!platform.files.existsSync(directory)) return;
  for (const entry of await platform.files.readdir(directory, { withFileTypes: true })) {
    if (entry.isDirectory()) await removeCgroupTree(platform, join(directory, entry.name));
  }
  await platform.files.rmdir(directory);
}
