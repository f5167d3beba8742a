// An exec provider whose machines are hollow agents on this machine. Run as a program, it is that provider.
import { spawn } from "node:child_process";
import { existsSync, openSync } from "node:fs";
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { clusterPaths } from "@triarch/host-files";
import { SupervisorClient } from "@triarch/supervisor";

/** Where one machine can run. No slot is used twice. */
export interface Slot {
  readonly address: string;
  readonly enter?: readonly string[];
  /** The triarch command. */
  readonly program: string;
}

export class FakeCloud {
  /** For --providers-dir. The provider is named `fake`. */
  readonly folder: string;

  constructor(folder: string) {
    this.folder = folder;
  }

  static async create(slots: readonly Slot[]): Promise<FakeCloud> {
    const cloud = new FakeCloud(await mkdtemp(join(tmpdir(), "triarch-cloud-")));
    for (const name of ["fake", "machines", "used"]) await mkdir(join(cloud.folder, name));
    await writeFile(join(cloud.folder, "slots.json"), JSON.stringify(slots));
    for (const verb of ["create", "delete", "list"]) {
      const script = `#!/bin/sh\nexec '${process.execPath}' '${import.meta.filename}' '${cloud.folder}' ${verb}\n`;
      const list = `#!/bin/sh\nexec ls '${cloud.folder}/machines'\n`;
      await writeFile(join(cloud.folder, "fake", verb), verb === "list" ? list : script, { mode: 0o755 });
    }
    return cloud;
  }

  machines(): Promise<string[]> {
    return readdir(join(this.folder, "machines"));
  }

  configOf(name: string): Promise<string> {
    return readFile(join(this.folder, "machines", name, "agent.yaml"), "utf8");
  }

  /** The next create call makes a machine that never starts, and does not return. */
  hangOnce(): Promise<void> {
    return writeFile(join(this.folder, "hang"), "");
  }

  /** The machine stays listed. */
  async powerOff(name: string): Promise<void> {
    const folder = join(this.folder, "machines", name);
    const started = Number(await readFile(join(folder, "pid"), "utf8").catch(() => "0"));
    await rm(join(folder, "pid"), { force: true });
    const running = await new SupervisorClient(clusterPaths(join(folder, "data"))).liveProcesses();
    for (const pid of [started, ...running.map((child) => child.pid)].filter((pid) => pid > 1)) {
      try {
        process.kill(pid, "SIGKILL");
      } catch {
        // It has exited.
      }
    }
  }

  async add(name: string, config: string): Promise<void> {
    const folder = join(this.folder, "machines", name);
    await mkdir(folder);
    await writeFile(join(folder, "agent.yaml"), config);
    if (existsSync(join(this.folder, "hang"))) {
      await rm(join(this.folder, "hang"));
      await delay(600_000);
    }
    const { address, enter = [], program } = await this.#takeSlot();
    const flags = ["--config", join(folder, "agent.yaml"), "--data-dir", join(folder, "data"), "--runtime", "hollow"];
    const log = openSync(join(folder, "log"), "a");
    const command = [
      ...enter,
      process.execPath,
      program,
      "agent",
      ...flags,
      "--bind-address",
      address,
      "--allow-faults",
    ];
    const agent = spawn("env", command, { detached: true, stdio: ["ignore", log, log] });
    agent.unref();
    await writeFile(join(folder, "pid"), String(agent.pid));
  }

  async remove(name: string): Promise<void> {
    await this.powerOff(name);
    await rm(join(this.folder, "machines", name), { recursive: true, force: true, maxRetries: 5 });
  }

  /** Call it after the servers have stopped. */
  async destroy(): Promise<void> {
    for (const name of await this.machines()) await this.remove(name);
    await rm(this.folder, { recursive: true, force: true });
  }

  async #takeSlot(): Promise<Slot> {
    const slots = JSON.parse(await readFile(join(this.folder, "slots.json"), "utf8")) as Slot[];
    for (const slot of slots) {
      const taken = mkdir(join(this.folder, "used", slot.address));
      if (
        await taken.then(
          () => true,
          () => false,
        )
      )
        return slot;
    }
    throw new Error("no capacity");
  }
}

if (import.meta.main) {
  const [folder = "", verb] = process.argv.slice(2);
  const [cloud, name] = [new FakeCloud(folder), process.env["MACHINE_NAME"] ?? "none"];
  await (verb === "create" ? cloud.add(name, await text(process.stdin)) : cloud.remove(name));
}
