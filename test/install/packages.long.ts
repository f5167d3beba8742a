// Builds every package, and installs them in clean Debian roots that have neither Node nor recommended packages.
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import t from "tap";
import { hasCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { version } from "@triarch/reporting";
import { buildDeb, buildPackages } from "./build-packages.ts";
import { cacheFolder, debianRoot } from "@triarch/lab";
import { attempt, run } from "./run.ts";

const timeout = 1_800_000;
const tools = ["mmdebstrap", "dpkg-deb", "rpmbuild", "rpm2cpio", "cpio"];
const canRun =
  process.getuid?.() === 0 && (await Promise.all(tools.map((name) => hasCommand(name, { platform })))).every(Boolean);

/** Starts a server, runs `script` while it is ready, and stops it. */
function withServer(flags: string, script: string): string {
  return `triarch server ${flags} 2>/tmp/log & server=$!
    for i in $(seq 600); do grep -q 'is ready' /tmp/log && break; kill -0 $server || { cat /tmp/log; exit 1; }; sleep 0.2; done
    ${script}
    kill $server; wait $server`;
}

/** Runs a script in the root, with its own processes and mounts. Only an `online` one has the machine's network. */
function inRoot(root: string, script: string, network: "online" | "offline" = "offline") {
  const enter = `${network === "offline" ? "ip link set lo up;" : ""} mount -t proc proc "$0/proc"; mount --rbind /dev "$0/dev"
    exec chroot "$0" env -i PATH=/usr/local/bin:/usr/sbin:/usr/bin HOME=/root DEBIAN_FRONTEND=noninteractive sh -ec "$1"`;
  const namespaces = ["--mount", "--pid", "--fork", "--kill-child", ...(network === "offline" ? ["--net"] : [])];
  return attempt("unshare", [...namespaces, "sh", "-ec", enter, root, script], timeout);
}

t.setTimeout(timeout);
t.test("packages", { timeout, skip: !canRun && `needs root and ${tools.join(", ")}` }, async (t) => {
  mkdirSync(cacheFolder, { recursive: true });
  const folder = mkdtempSync(join(cacheFolder, "packages-"));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const older = await buildDeb(join(folder, "older"), "0.0.1");
  const files = await buildPackages(join(folder, "release"));
  const named = (ending: string): string => files.find((file) => file.endsWith(ending)) ?? "";
  const inFolder = (script: string): Promise<string> => run("sh", ["-ec", `cd "$0"; ${script}`, folder]);

  await t.test("each has its checksum, and binaries of its architecture", { timeout }, async (t) => {
    t.equal((await inFolder("cd release; sha256sum --check SHA256SUMS")).match(/: OK/g)?.length, 6);
    for (const [node, deb, rpm, elfMachine] of [
      ["x64", "amd64", "x86_64", 62],
      ["arm64", "arm64", "aarch64", 183],
    ] as const) {
      await inFolder(`mkdir -p ${node}/rpm ${node}/tar/usr; cd ${node}; dpkg-deb -x '${named(`${deb}.deb`)}' deb
        rpm2cpio '${named(`${rpm}.rpm`)}' | cpio -id --quiet -D rpm; tar -xzf '${named(`${node}.tar.gz`)}' --strip-components=1 -C tar/usr
        diff -r deb/usr/lib rpm/usr/lib; diff -r deb/usr/lib tar/usr/lib`);
      const binaries = (await inFolder(`find ${node}/rpm -type f -name node -o -name '*.node'`)).trim().split("\n");
      t.ok(binaries.length >= 2, "Node and LevelDB");
      t.same(
        [...new Set(binaries.map((file) => readFileSync(join(folder, file)).readUInt16LE(18)))],
        [elfMachine],
        node,
      );
      const query = [
        "--dbpath",
        join(folder, "rpmdb"),
        "-qp",
        "--qf",
        "%{ARCH} [%{REQUIRENAME} ]",
        named(`${rpm}.rpm`),
      ];
      t.match(await run("rpm", query), new RegExp(`^${rpm} .* libatomic `));
      rmSync(join(folder, node), { recursive: true });
    }
  });

  const [deb, tarball] = [named(`${process.arch === "x64" ? "amd64" : "arm64"}.deb`), named(`${process.arch}.tar.gz`)];
  for (const suite of ["bookworm", "trixie"] as const) {
    await t.test(suite, { timeout }, async (t) => {
      const root = join(folder, suite);
      await run("cp", ["-a", await debianRoot({ suite, packages: [] }), root]);
      await run("cp", [older, deb, tarball, join(root, "tmp")]);
      await run("cp", ["/etc/resolv.conf", "/etc/hosts", join(root, "etc")]);
      const must = async (script: string, network?: "online"): Promise<string> => {
        const { code, stdout, stderr } = await inRoot(root, script, network);
        if (code !== 0) throw new Error(`${script}\nexited with ${code}: ${stdout.slice(-2000)}${stderr.slice(-2000)}`);
        return stdout.trim();
      };
      const install = (file: string): string => `apt-get install -y --no-install-recommends /tmp/${basename(file)}`;

      await must(`mkdir /opt/triarch; tar -xzf /tmp/${basename(tarball)} --strip-components=1 -C /opt/triarch`);
      t.match(await inRoot(root, "/opt/triarch/bin/triarch --version"), {
        code: 1,
        stderr: "apt-get install libatomic1",
      });
      await must(`apt-get update; ${install(older)}`, "online");
      t.equal(await must("! command -v node && ! command -v npm && /opt/triarch/bin/triarch --version"), version);
      const first = "--cluster-init --name s1 --bind-address 127.0.0.1 --runtime hollow --worker";
      await must(
        withServer(first, "triarch token create --description before-the-upgrade; triarch snapshot save /tmp/saved.db"),
      );

      await must(install(deb));
      t.equal(await must("dpkg --verify triarch; dpkg-query -W -f '${Version}' triarch"), version.replace("-", "~"));
      const after = await must(
        withServer("", "triarch token list; triarch doctor; triarch support-bundle /tmp/bundle.tar.gz"),
      );
      t.match(after, "before-the-upgrade", "the data survives the upgrade");
      t.match(await must("tar -xzOf /tmp/bundle.tar.gz triarch-support/status.json"), '"available": true');
      t.match(
        await must("bash -c '. /usr/share/bash-completion/completions/triarch; complete -p triarch'"),
        "_triarch",
      );

      await must("apt-get purge -y triarch");
      t.equal(await must("find /usr -name '*triarch*'; ls /var/lib/triarch/host.json"), "/var/lib/triarch/host.json");
    });
  }
});
