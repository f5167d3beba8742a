// A lab whose machines have kubectl, etcdctl and the .deb.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { SystemdLab, type Disk, type LabOptions, type Location, type MachineShape } from "@triarch/lab";
import { tryCommand } from "@triarch/machine";
import type { Test } from "tap";
import { systemPlatform as platform } from "@triarch/platform";
import { findKubectl } from "../../tools/test/client-programs.ts";
import { top } from "../support/cluster.ts";
import { LabHost } from "./lab-host.ts";
import { Packages, type PackageVersion } from "./packages.ts";

/** By default, a machine has Docker and this checkout's version. */
export interface HostShape extends Omit<MachineShape, "name"> {
  readonly version?: PackageVersion | "none";
}

export class HostLab {
  readonly lab: SystemdLab;
  readonly packages: Packages;

  constructor(lab: SystemdLab) {
    this.lab = lab;
    this.packages = new Packages(join(lab.folder, "packages"));
  }

  /** It ends with the test. If that fails, `.test-results/lab/` gets the machines' logs. */
  static async of(t: Test, options: LabOptions = {}): Promise<HostLab> {
    const lab = await SystemdLab.create(options);
    t.teardown(async () => {
      await using _ending = lab;
      const results = join(top, ".test-results/lab", t.name.replaceAll(/\W+/g, "-"));
      await rm(results, { recursive: true, force: true });
      if (t.passing()) return;
      for (const machine of lab.machines) await new LabHost(machine).saveLogs(join(results, machine.name));
    });
    return new HostLab(lab);
  }

  /** @param where is its address, or its site */
  async addHost(
    name: string,
    where: string | Location,
    { version = "current", ...shape }: HostShape = {},
  ): Promise<LabHost> {
    const prepare = async (disk: Disk): Promise<void> => {
      await shareClients(disk);
      await shape.prepare?.(disk);
    };
    const location = typeof where === "string" ? { address: where } : where;
    const host = new LabHost(await this.lab.addMachine({ runtime: "docker", ...shape, ...location, name, prepare }));
    if (version !== "none") await host.install(await this.packages.debOf(version));
    return host;
  }
}

async function shareClients(disk: Disk): Promise<void> {
  for (const [name, program] of Object.entries({ kubectl: await findKubectl(top), etcdctl: "etcdctl" })) {
    const { exitCode, stdout } = await tryCommand("which", [program ?? name], { platform });
    if (exitCode === 0) await disk.share(stdout.trim(), `/opt/bin/${name}`);
  }
}
