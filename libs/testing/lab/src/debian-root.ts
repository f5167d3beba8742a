// Builds Debian root file systems, and caches them outside the repository.
import { hash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";

export const cacheFolder = process.env["TRIARCH_GUEST_CACHE"] ?? "/var/cache/triarch-guest";
const buildTimeoutMs = 1_800_000;

export interface RootRequest {
  readonly suite: "bookworm" | "trixie" | "forky";
  /** Installed beside apt and the essential packages, without recommended ones. */
  readonly packages: readonly string[];
}

/** Returns the folder of a root that must not be changed. The first call downloads it from Debian's mirror. */
export function debianRoot({ suite, packages }: RootRequest): Promise<string> {
  const mirror = process.env["TRIARCH_DEBIAN_MIRROR"] ?? "http://deb.debian.org/debian";
  const build = `mmdebstrap --mode=root --variant=apt --dpkgopt=force-unsafe-io \
    --aptopt='Acquire::Check-Valid-Until "false"' \${1:+"--include=$1"} "$2" "$ROOT" "$3"`;
  return cached(`${suite}-${keyOf(packages.join())}`, build, [packages.join(), suite, mirror]);
}

/** A copy of `parent` in which a shell script has run. The script has the outer machine's network, and starts no service. */
export function derivedRoot(parent: string, script: string): Promise<string> {
  const build = `cp -a "$1" "$ROOT"; cd "$ROOT"
    mount -t proc -o ro proc proc
    cp --remove-destination /etc/resolv.conf /etc/hosts etc/
    printf '#!/bin/sh\\nexit 101\\n' | install /dev/stdin usr/sbin/policy-rc.d
    chroot . env -u TMPDIR PATH=/usr/sbin:/usr/bin LC_ALL=C.UTF-8 DEBIAN_FRONTEND=noninteractive sh -ec "$2"
    rm usr/sbin/policy-rc.d; umount proc`;
  return cached(`derived-${keyOf(parent + script)}`, build, [parent, script]);
}

function keyOf(recipe: string): string {
  return hash("sha256", recipe).slice(0, 8);
}

/** @param build a shell script that creates `$ROOT` */
async function cached(name: string, build: string, args: readonly string[]): Promise<string> {
  const folder = join(cacheFolder, name);
  if (existsSync(folder)) return folder;
  await mkdir(cacheFolder, { recursive: true });
  // Another test may have built it while this one waited for the lock.
  const script = `[ ! -e "$0" ] || exit 0; ROOT=$0.partial; rm -rf "$ROOT"; ${build}; mv "$ROOT" "$0"`;
  // A mount namespace of its own leaves nothing mounted if the build is interrupted.
  const command = ["unshare", "--mount", "sh", "-ec", script, folder, ...args];
  await runCommand("flock", [`${folder}.lock`, ...command], { timeoutMs: buildTimeoutMs, platform });
  return folder;
}
