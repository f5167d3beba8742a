// Packs a staged prefix with the distributions' own tools: dpkg-deb, rpmbuild and tar.
import { execFileSync } from "node:child_process";
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { resticVersionMin } from "@triarch/machine";
import type { Architecture } from "./stage.ts";

export interface PackRequest {
  /** From `stage`. It is not changed. */
  readonly prefix: string;
  /** An empty folder on the file system of `prefix` and `outDir`. */
  readonly work: string;
  readonly outDir: string;
  readonly version: string;
  readonly architecture: Architecture;
  /** Only a .deb can do without, which saves a test most of the time. */
  readonly isCompressed?: boolean;
}

const summary = "Highly available Kubernetes control plane";
const description = "Runs Kubernetes servers and agents, and includes the Node.js that it runs on.";
const units = "/usr/lib/triarch/bin/units";

/** Each returns the name of the file that it wrote. */
export const formats = {
  deb: { tool: "dpkg-deb", debianPackage: "dpkg", pack: packDeb },
  rpm: { tool: "rpmbuild", debianPackage: "rpm", pack: packRpm },
  tar: { tool: "tar", debianPackage: "tar", pack: packTar },
} as const;

/** Both package managers sort `1.0.0~rc` before `1.0.0`. */
function packageVersion(version: string): string {
  return version.replaceAll("-", "~");
}

function run(program: string, ...args: string[]): string {
  return execFileSync(program, args, { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
}

function packDeb({ prefix, work, outDir, version, architecture, isCompressed = true }: PackRequest): string {
  const debianArchitecture = { x64: "amd64", arm64: "arm64" }[architecture];
  mkdirSync(join(work, "DEBIAN"));
  run("cp", "-al", prefix, join(work, "usr"));
  renameSync(join(work, "usr/share/zsh/site-functions"), join(work, "usr/share/zsh/vendor-completions"));
  // The programs for volumes are only recommended, here and in the .rpm: Ubuntu 22.04 has an older restic, Red Hat has it
  // in EPEL, and `dpkg -i` must still upgrade a host that lacks them. tar, findutils, gzip and util-linux are essential.
  const control = `Package: triarch
Version: ${packageVersion(version)}
Architecture: ${debianArchitecture}
Maintainer: The triarch authors
Section: admin
Priority: optional
Installed-Size: ${Number.parseInt(run("du", "-sk", prefix))}
Depends: libc6 (>= 2.28), libstdc++6, libgcc-s1, libatomic1, ca-certificates, iproute2, iptables, conntrack
Recommends: docker.io | docker-ce | moby-engine | containerd | containerd.io | cri-o, containernetworking-plugins, busybox-static, kmod, restic (>= ${resticVersionMin}), xfsprogs, bubblewrap, rsync, mount
Description: ${summary}
 ${description}
`;
  writeFileSync(join(work, "DEBIAN/control"), control);
  const scripts = {
    postinst: `if [ "$1" = configure ] && [ -n "$2" ]; then ${units} restart; fi`,
    prerm: `if [ "$1" = remove ]; then ${units} disable; fi`,
    postrm: `if [ "$1" = purge ]; then rm -rf /var/cache/triarch /root/.cache/triarch; fi`,
  };
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(join(work, "DEBIAN", name), `#!/bin/sh\nset -e\n${script}\n`, { mode: 0o755 });
  const sums = run("sh", "-c", 'cd "$0" && find usr -type f -exec md5sum {} +', work);
  writeFileSync(join(work, "DEBIAN/md5sums"), sums);
  const file = `triarch_${version}_${debianArchitecture}.deb`;
  const compression = isCompressed ? ["-Zgzip", "-z6"] : ["-Znone"];
  run("dpkg-deb", "--root-owner-group", ...compression, "--build", work, join(outDir, file));
  return file;
}

function packRpm({ prefix, work, outDir, version, architecture }: PackRequest): string {
  const rpmArchitecture = { x64: "x86_64", arm64: "aarch64" }[architecture];
  const file = `triarch-${version}-1.${rpmArchitecture}.rpm`;
  // The binaries are packed as they are: nothing strips them, and they may be for another architecture.
  const spec = `%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
%global _binary_payload w6.gzdio
Name: triarch
Version: ${packageVersion(version)}
Release: 1
Summary: ${summary}
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= 2.28, libstdc++, libgcc, libatomic, ca-certificates, iproute, iptables, conntrack-tools, tar
Recommends: containernetworking-plugins, busybox, kmod, restic >= ${resticVersionMin}, xfsprogs, bubblewrap, rsync, findutils, gzip, util-linux

%description
${description}

%install
mkdir -p '%{buildroot}'
cp -a '${prefix}' '%{buildroot}/usr'

%posttrans
${units} restart

%preun
if [ "$1" = 0 ]; then ${units} disable; fi

%files
/usr/bin/triarch
/usr/lib/triarch
/usr/share/doc/triarch
/usr/share/bash-completion/completions/triarch
/usr/share/zsh/site-functions/_triarch
/usr/share/fish/vendor_completions.d/triarch.fish
`;
  writeFileSync(join(work, "triarch.spec"), spec);
  const macros = { _topdir: work, _dbpath: join(work, "db"), _rpmdir: outDir, _rpmfilename: file };
  const definitions = Object.entries(macros).flatMap(([name, value]) => ["--define", `${name} ${value}`]);
  run("rpmbuild", "-bb", "--target", `${rpmArchitecture}-linux`, ...definitions, join(work, "triarch.spec"));
  return file;
}

function packTar({ prefix, work, outDir, version, architecture }: PackRequest): string {
  const name = `triarch-${version}-linux-${architecture}`;
  run("cp", "-al", prefix, join(work, name));
  const owner = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name"];
  run("tar", ...owner, "-C", work, "-czf", join(outDir, `${name}.tar.gz`), name);
  return `${name}.tar.gz`;
}
