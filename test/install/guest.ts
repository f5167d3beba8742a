// A Debian 13 virtual machine with systemd, cgroup v2, its ordinary kernel, Docker and containerd.
// Its network is qemu's restricted one: it reaches nothing, and two ports on 127.0.0.1 lead to its ssh and its API.
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { until } from "../support/until.ts";
import { cacheFolder, debianRoot } from "@triarch/lab";
import { attempt, run, type Result } from "./run.ts";

export const guestAddress = "10.0.2.15";
/** For any one step. */
export const patienceMs = 1_800_000;

/** A container may have the device although its processor has no virtualization. */
const hasKvm = existsSync("/dev/kvm") && /^flags\b.*\b(vmx|svm)\b/m.test(readFileSync("/proc/cpuinfo", "utf8"));
const usesKvm = hasKvm && process.env["TRIARCH_GUEST_EMULATED"] !== "1";
const accelerated = "-accel kvm -cpu host -smp 2";
/**
 * Emulation is some 25 times slower than the machine, which no timeout allows for. With -icount the guest's clock
 * advances by 1 ns per instruction, so it sees one slow but real processor. Emulating AVX costs more than it gains.
 */
const emulated = "-accel tcg,tb-size=1024 -cpu Westmere -smp 1 -icount shift=0,sleep=on";
const packages = [
  ..."systemd systemd-sysv systemd-resolved udev dbus kmod procps openssh-server curl jq apparmor e2fsprogs".split(" "),
  ..."linux-image-amd64 docker.io docker-cli containerd ufw firewalld wireguard-tools tcpdump".split(" "),
  // What apt would install with the .deb, which the guest cannot download.
  ..."libatomic1 ca-certificates iproute2 iptables conntrack containernetworking-plugins busybox-static".split(" "),
  ..."restic xfsprogs bubblewrap rsync".split(" "),
];

/** Without these it boots sooner. */
const runtimePackages = "apparmor docker.io docker-cli containerd ufw firewalld".split(" ");

/** @returns the reason to skip a test that needs a guest, or false */
export async function needsGuest(): Promise<string | false> {
  const tools = ["qemu-system-x86_64", "mmdebstrap", "mke2fs", "ssh"];
  const hasTools = (await Promise.all(tools.map((name) => hasCommand(name, { platform })))).every(Boolean);
  const canRun = hasTools && process.getuid?.() === 0 && process.arch === "x64";
  return !canRun && `needs root, x86-64 and ${tools.join(", ")}`;
}

export class Guest {
  readonly folder: string;
  readonly apiUrl: string;
  readonly #sshPort: number;
  readonly #root: string;
  #qemu: ChildProcess | undefined;

  private constructor(root: string, folder: string, firstPort: number) {
    this.apiUrl = `https://127.0.0.1:${firstPort}`;
    this.#sshPort = firstPort + 1;
    this.#root = root;
    this.folder = folder;
  }

  /** Makes a fresh disk; starts nothing. The guest will use `firstPort` and the next port. */
  static async create(firstPort: number, { hasRuntimes = true } = {}): Promise<Guest> {
    const chosen = packages.filter((name) => hasRuntimes || !runtimePackages.includes(name));
    const root = await debianRoot({ suite: "trixie", packages: chosen });
    if (!existsSync(`${root}.img`)) await buildDisk(root);
    const guest = new Guest(root, mkdtempSync(join(cacheFolder, "run-")), firstPort);
    await run("cp", ["--sparse=always", `${root}.img`, join(guest.folder, "disk.img")]);
    return guest;
  }

  /** Resolves when ssh works. */
  async boot(): Promise<void> {
    const forwards = `hostfwd=tcp:127.0.0.1:${this.#sshPort}-:22,hostfwd=tcp:${new URL(this.apiUrl).host}-:6443`;
    const kernelOptions = "root=LABEL=guest rw console=ttyS0 systemd.default_timeout_start_sec=600";
    const args = [
      ...`${usesKvm ? accelerated : emulated} -m 3072 -nodefaults -display none`.split(" "),
      ...["-serial", `file:${join(this.folder, "console.log")}`, "-append", `${kernelOptions} mitigations=off`],
      ...["-kernel", join(this.#root, "vmlinuz"), "-initrd", join(this.#root, "initrd.img")],
      ...["-drive", `file=${join(this.folder, "disk.img")},format=raw,if=virtio`, "-device", "virtio-rng-pci"],
      ...["-netdev", `user,id=net,restrict=on,ipv6=off,${forwards}`, "-device", "virtio-net-pci,netdev=net"],
    ];
    // The guest must not outlive a test that is killed.
    const command = ["--pdeathsig", "KILL", "qemu-system-x86_64", ...args];
    const qemu = (this.#qemu = spawn("setpriv", command, { stdio: ["ignore", "ignore", "inherit"] }));
    const isUp = await until("the guest's ssh", patienceMs, async () => {
      if (qemu.exitCode !== null) return false;
      return (await this.try("true")).code === 0 || undefined;
    });
    if (!isUp) throw new Error(`qemu exited with ${qemu.exitCode}`);
  }

  /** The command that runs its last argument as root, in a shell. */
  get ssh(): string[] {
    return ["ssh", ...this.#sshOptions(), "root@127.0.0.1"];
  }

  /** Runs a shell script as root. */
  try(script: string): Promise<Result> {
    return attempt("ssh", [...this.#sshOptions(), "root@127.0.0.1", `set -e\n${script}`], patienceMs);
  }

  /** Returns the trimmed output of a script that must succeed. */
  async run(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.try(script);
    if (code !== 0) throw new Error(`\`${script}\` exited with ${code} in the guest:\n${stdout}${stderr}`);
    return stdout.trim();
  }

  async copyIn(file: string, target: string): Promise<void> {
    await run("scp", [...this.#sshOptions(), file, `root@127.0.0.1:${target}`], patienceMs);
  }

  async reboot(): Promise<void> {
    const bootId = (): Promise<string> => this.run("cat /proc/sys/kernel/random/boot_id");
    const before = await bootId();
    await this.try("systemctl reboot");
    await until("the next boot", patienceMs, async () => (await bootId()) !== before || undefined);
  }

  /** Whatever the guest has not written to its disk is lost. */
  async cutPower(): Promise<void> {
    if (this.#qemu?.kill("SIGKILL") === true) await once(this.#qemu, "exit");
    await attempt("ssh", [...this.#sshOptions(), "-O", "exit", "root@127.0.0.1"]);
  }

  async destroy(): Promise<void> {
    await this.cutPower();
    rmSync(this.folder, { recursive: true, force: true });
  }

  #sshOptions(): string[] {
    const options = {
      Port: this.#sshPort,
      IdentityFile: `${this.#root}.key`,
      StrictHostKeyChecking: "no",
      UserKnownHostsFile: "/dev/null",
      LogLevel: "ERROR",
      BatchMode: "yes",
      ConnectTimeout: 20,
      ServerAliveInterval: 60,
      ControlMaster: "auto",
      ControlPath: join(this.folder, "ssh"),
      ControlPersist: 600,
    };
    return ["-F", "/dev/null", ...Object.entries(options).flatMap(([name, value]) => ["-o", `${name}=${value}`])];
  }
}

/** Writes ROOT.img and ROOT.key. The files are added to a copy made of hard links, so the root stays as it is. */
async function buildDisk(root: string): Promise<void> {
  const tree = `${root}.tree`;
  for (const path of [tree, `${root}.key`]) rmSync(path, { recursive: true, force: true });
  await run("cp", ["-al", root, tree]);
  await run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "guest", "-f", `${root}.key`]);
  const files = {
    "root/.ssh/authorized_keys": readFileSync(`${root}.key.pub`, "utf8"),
    "etc/hostname": "guest\n",
    "etc/hosts": "127.0.0.1 localhost\n127.0.1.1 guest\n",
    "etc/fstab": "LABEL=guest / ext4 defaults 0 1\n",
    "etc/systemd/network/10-guest.network": `[Match]\nDriver=virtio_net\n[Network]\nAddress=${guestAddress}/24\nGateway=10.0.2.2\n`,
  };
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    rmSync(join(tree, path), { force: true });
    writeFileSync(join(tree, path), content, { mode: 0o644 });
  }
  await run("ln", ["-sf", "../run/systemd/resolve/stub-resolv.conf", join(tree, "etc/resolv.conf")]);
  await run("chroot", [tree, "systemctl", "enable", "systemd-networkd"]);
  if (existsSync(join(tree, "usr/sbin/firewalld"))) await run("chroot", [tree, "systemctl", "disable", "firewalld"]);
  // apparmor.service compiles unrelated profiles for minutes. The engines load their own.
  await run("chroot", [tree, "systemctl", "mask", "apparmor.service", "timers.target", "e2scrub_reap.service"]);
  await run("mke2fs", ["-q", "-F", "-t", "ext4", "-L", "guest", "-d", tree, `${root}.img.partial`, "10G"]);
  renameSync(`${root}.img.partial`, `${root}.img`);
  rmSync(tree, { recursive: true });
}
