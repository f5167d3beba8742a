// A machine that boots systemd in namespaces of its own. Each boot has new ones, with a new boot id and an uptime from zero.
import { spawn, type ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { uptime } from "node:os";
import { setTimeout as delay } from "node:timers/promises";
import { assert, assertDefined } from "@triarch/base";
import type { Cgroup } from "./cgroup.ts";
import { home, type Disk } from "./disk.ts";
import { firstLineOf } from "./first-line.ts";
import { isRunning, Machine, type Identity } from "./machine.ts";
import type { Router } from "./router.ts";
import { scriptFile } from "./scripts.ts";

const bootTimeoutMs = 180_000;
const pollMs = 50;
const shutdownPollMs = 250;
/** Namespaces do not confine these. */
const confined = ["setpriv", "--bounding-set=-sys_time,-sys_module,-sys_rawio,-mac_admin,-audit_control,-syslog"];
const environment = [`HOME=${home}`, "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/opt/bin", "LANG=C.UTF-8"];

interface Boot {
  /** Of systemd, outside the machine. */
  readonly pid: string;
  readonly child: ChildProcess;
}

export class SystemdMachine extends Machine {
  readonly disk: Disk;
  readonly cgroup: Cgroup;
  readonly #router: Router;
  #boot: Boot | undefined;

  constructor(identity: Identity, { router, disk, cgroup }: { router: Router; disk: Disk; cgroup: Cgroup }) {
    super(identity);
    this.disk = disk;
    this.cgroup = cgroup;
    this.#router = router;
  }

  get isOn(): boolean {
    return this.#boot !== undefined;
  }

  /** The program starts in root's home folder. It is valid until the next boot. */
  get enter(): string[] {
    if (this.#boot === undefined) return ["sh", "-c", 'echo "$0 is off" >&2; exit 255', this.name];
    const namespaces = ["nsenter", `--target=${this.#boot.pid}`, "--all"];
    const session = ["/usr/bin/env", "-i", `--chdir=${home}`, ...environment];
    return [...this.cgroup.child("init.scope").enter, ...confined, ...namespaces, ...session];
  }

  /** Returns at multi-user.target, for which triarch's units do not have to be ready. */
  async powerOn(): Promise<void> {
    assert(!this.isOn, `${this.name} is off`);
    await this.cgroup.create();
    const clocks = [`--boottime=-${Math.floor(uptime())}`, `--monotonic=-${process.hrtime()[0]}`];
    const unshare = [
      "unshare",
      "--mount",
      "--net",
      "--pid",
      "--uts",
      "--ipc",
      "--cgroup",
      "--time",
      "--fork",
      ...clocks,
    ];
    const boot = [scriptFile("boot"), this.disk.folder, this.disk.image];
    const child = spawn("env", [...this.#router.enterMounts, ...this.cgroup.enter, ...unshare, ...confined, ...boot]);
    const pid = await firstLineOf(child, this.name);
    child.stderr.pipe(process.stderr, { end: false });
    await this.createLinks(pid);
    child.stdin.end("\n");
    // Until systemd listens, the namespaces may still have the outer machine's root.
    const marks = ["run/boot_id", "run/systemd/private"].map((file) => `/proc/${pid}/root/${file}`);
    for (let waitedMs = 0; !marks.every((file) => existsSync(file)); waitedMs += pollMs) {
      assert(isRunning(child) && waitedMs < bootTimeoutMs, `systemd starts on ${this.name}`);
      await delay(pollMs);
    }
    this.#boot = { pid, child };
    await this.run("until systemctl -q is-active multi-user.target; do sleep 0.2; done", { timeoutMs: bootTimeoutMs });
  }

  /** No peer learns of it. Unlike a real one, it ends a stall, and only its loop devices lose unsynced data. It may be repeated. */
  async cutPower(): Promise<void> {
    if (this.#boot === undefined) return;
    const { pid } = this.#boot;
    this.#boot = undefined;
    // A process that waits for a stalled disk can be neither frozen nor killed.
    await this.disk.resume();
    await this.cgroup.freeze();
    await this.links.remove();
    await this.disk.crashLoopDevices(pid);
    await this.cgroup.empty();
    await this.disk.detachLoopDevices();
  }

  /** In order, as `systemctl poweroff` does. */
  async shutDown(): Promise<void> {
    const { child } = assertDefined(this.#boot, `${this.name} is on`);
    // The shutdown may end this command.
    const command = this.attempt("systemctl poweroff");
    for (let waitedMs = 0; isRunning(child); waitedMs += shutdownPollMs) {
      assert(waitedMs < bootTimeoutMs, `${this.name} shuts down`);
      // systemd suspends the last processes before it kills them. Their nsenter then suspends itself, and does not reap them.
      await this.cgroup.child("init.scope").signal("SIGCONT");
      await delay(shutdownPollMs);
    }
    await command;
    await this.cutPower();
  }

  async reboot(): Promise<void> {
    await this.shutDown();
    await this.powerOn();
  }

  /** As a hypervisor does: not even its kernel responds. Its clocks keep running. */
  async pause(): Promise<void> {
    await this.cgroup.freeze();
    await this.links.disconnect({ keepsCarrier: true });
  }

  async resume(): Promise<void> {
    if (this.isConnected) await this.links.connect();
    await this.cgroup.thaw();
  }

  /** Of its disk at one moment. It replaces the previous image. */
  async saveImage(): Promise<void> {
    await this.cgroup.freeze();
    await this.disk.saveImage().finally(() => this.cgroup.thaw());
  }

  /** Cuts the power, and boots the saved image. */
  async revert(): Promise<void> {
    await this.cutPower();
    await this.disk.revert();
    await this.powerOn();
  }
}
