// A machine's files. `disk/root` is a copy of its image without /usr, so the engines and the store get a real file system,
// and a test can read it while the machine is off. /usr is an overlay, whose changes are in `disk/usr`.
import { randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { assert } from "@triarch/base";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { Identity } from "./machine.ts";
import type { Router } from "./router.ts";
import { scriptFile } from "./scripts.ts";

export const home = "/root";
/** The image is sparse. */
const rootSize = "8g";
const loopDeviceCount = 4;
const copyTimeoutMs = 300_000;
/** They would act on the outer machine's kernel or disks, or have no use here. */
const maskedUnits = [
  "apparmor.service",
  "apt-daily.timer",
  "apt-daily-upgrade.timer",
  "console-getty.service",
  "fstrim.timer",
  "ldconfig.service",
  "proc-sys-fs-binfmt_misc.automount",
  "systemd-binfmt.service",
  "systemd-modules-load.service",
];

export class Disk {
  readonly folder: string;
  readonly image: string;
  readonly #router: Router;
  /** The mount points of the file systems that can stall, as the router sees them. */
  readonly #stallable: string[] = [];
  readonly #stalled = new Set<string>();
  #hasLoopDevices = false;

  constructor(router: Router, { folder, image }: { readonly folder: string; readonly image: string }) {
    this.#router = router;
    this.folder = folder;
    this.image = image;
  }

  async format({ name, attachment }: Identity): Promise<void> {
    const root = this.#hostPath("/");
    const copy = `mkdir -p "$2/usr" "$2/../usr"
      find "$1" -mindepth 1 -maxdepth 1 ! -name usr -exec cp -at "$2" {} +
      rm -f "$2/etc/resolv.conf"
      for unit in ${maskedUnits.join(" ")}; do ln -sf /dev/null "$2/etc/systemd/system/$unit"; done`;
    await this.#router.run(copy, this.image, root);
    const wanted = ["systemd-networkd.service", "network-online.target", ...attachment.units];
    const files = {
      "/etc/hostname": `${name}\n`,
      "/etc/hosts": `127.0.0.1 localhost\n127.0.1.1 ${name}\n`,
      "/etc/machine-id": `${randomBytes(16).toString("hex")}\n`,
      "/etc/resolv.conf": `nameserver ${attachment.nameServer}\n`,
      "/etc/systemd/system/multi-user.target.d/lab.conf": `[Unit]\nWants=${wanted.join(" ")}\n`,
      "/etc/systemd/system/network-online.target.d/lab.conf": "[Unit]\nWants=systemd-networkd-wait-online.service\n",
      ...attachment.files,
    };
    for (const [path, content] of Object.entries(files)) await this.write(path, content, 0o644);
    // The programs of a coverage run record their lines there.
    const shared = process.env["TRIARCH_LAB_SHARED"];
    if (shared !== undefined) await this.share(shared, shared, "rw");
  }

  /** Where the test finds a file outside /usr, /run and /tmp. It must not lead through an absolute symbolic link. */
  path(path: string): string {
    return this.#router.path(this.#hostPath(path));
  }

  async write(path: string, content: string, mode = 0o600): Promise<void> {
    await mkdir(dirname(this.path(path)), { recursive: true });
    await writeFile(this.path(path), content, { mode });
  }

  /** A file of the outer machine appears in the home folder. It may be a hard link, so the machine must not write to it. */
  async add(file: string): Promise<void> {
    await this.#router.run('ln -f "$1" "$2" || cp "$1" "$2"', file, this.#hostPath("."));
  }

  /** A small file system of its own, which can really be full. It survives reboots, and is no part of a saved image. */
  async addVolume(path: string, size: string): Promise<void> {
    await this.#router.run(
      'mkdir -p "$1"; mount -t tmpfs -o "size=$2,mode=700" volume "$1"',
      this.#hostPath(path),
      size,
    );
  }

  /** Like `addVolume`, as ext4 on a loop device, which can also stall. */
  addStallableVolume(path: string, size: string): Promise<void> {
    return this.#mountLoop(this.#hostPath(path), size);
  }

  /** Before `format`. All other files can then stall too, and no image can be saved. */
  makeStallable(): Promise<void> {
    return this.#mountLoop(this.folder, rootSize);
  }

  /** Before the first boot. They are the machine's until the lab ends. */
  async addLoopDevices(): Promise<void> {
    this.#hasLoopDevices = true;
    await this.#loopDevices("add", String(loopDeviceCount));
  }

  /** The file systems on its loop devices lose what they have not written. @param pid of a process in the machine */
  crashLoopDevices(pid: string): Promise<void> {
    return this.#loopDevices("crash", pid);
  }

  /** The machine must be off. */
  detachLoopDevices(): Promise<void> {
    return this.#loopDevices("detach");
  }

  /** Every write waits, in uninterruptible sleep, on the volume that holds `path`. For "/" that is every volume. */
  async stall(path = "/"): Promise<void> {
    const holder = this.#stallable.findLast((point) => `${this.#hostPath(path)}/`.startsWith(`${point}/`));
    assert(holder !== undefined, `${path} is on a volume that can stall`);
    const points = (path === "/" ? this.#stallable : [holder]).filter((point) => !this.#stalled.has(point));
    for (const point of points) this.#stalled.add(point);
    await this.#router.run('for point; do fsfreeze --freeze "$point"; done', ...points);
  }

  /** Ends every stall. */
  async resume(): Promise<void> {
    const points = [...this.#stalled];
    this.#stalled.clear();
    if (points.length > 0) await this.#router.run('for point; do fsfreeze --unfreeze "$point"; done', ...points);
  }

  /** A file or folder of the outer machine appears at `path`, read-only by default. */
  async share(source: string, path: string, mode: "ro" | "rw" = "ro"): Promise<void> {
    const script = `if [ -d "$1" ]; then mkdir -p "$2"; else install -D /dev/null "$2"; fi; mount --bind -o ${mode} "$1" "$2"`;
    await this.#router.run(script, source, this.#hostPath(path));
  }

  /** The machine must be off or frozen. */
  saveImage(): Promise<void> {
    return this.#withoutMounts("rm -rf saved; cp -a disk saved");
  }

  /** The machine must be off. Files keep their inodes where they can, as on a disk that a hypervisor reverts. */
  revert(): Promise<void> {
    return this.#withoutMounts("rsync -aHX --inplace --delete --checksum saved/ disk/");
  }

  /** The boot and the lab's clean-up read the same list. */
  async #loopDevices(action: "add" | "crash" | "detach", ...args: string[]): Promise<void> {
    if (!this.#hasLoopDevices) return;
    const options = { timeoutMs: copyTimeoutMs, platform };
    await runCommand(scriptFile("loop-devices"), [action, `${this.folder}.loops`, ...args], options);
  }

  /** The lab's clean-up finds the loop devices by their images. */
  async #mountLoop(point: string, size: string): Promise<void> {
    const script = `truncate --size "$2" "$3"
      mkfs.ext4 -q -m 0 -E lazy_journal_init=1,nodiscard "$3"
      mkdir -p "$1"
      mount -o loop,noinit_itable "$3" "$1"
      rmdir "$1/lost+found"
      chmod 700 "$1"`;
    await this.#router.run(script, point, size, `${this.folder}.${this.#stallable.length}.img`);
    this.#stallable.push(point);
  }

  /** The volumes and the shared files are mounted only in the router's namespace. */
  async #withoutMounts(script: string): Promise<void> {
    await runCommand("sh", ["-ec", script], { cwd: this.folder, timeoutMs: copyTimeoutMs, platform });
  }

  #hostPath(path: string): string {
    return join(this.folder, "disk/root", resolve(home, path));
  }
}
