import { appendFileSync, closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { memberProblems } from "@triarch/admin";
import { generateBootstrapToken } from "@triarch/auth";
import { formatJoinToken, parseJoinToken } from "@triarch/cluster-api";
import { checkModules, hostOptions, parseServerUrl, readConfigFile, requirePassed } from "@triarch/host";
import {
  asFirstServer,
  clusterPaths,
  hostPaths,
  inspectDataDirectory,
  mergeSettings,
  newClusterSpec,
  writeClusterSpec,
  writeHostSpec,
} from "@triarch/host-files";
import { hasCommand, tryCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { rotateLog } from "@triarch/supervisor";
import { apiCommand } from "../src/commands/api.ts";
import { serviceInstallCommand, serviceUninstallCommand } from "../src/commands/service.ts";

const outline = { role: "server", name: "s1", address: "127.0.0.1", settings: {} } as const;
const server = asFirstServer({ ...outline, formatVersion: 1, clusterId: "abcdef" }, "abcdef", "new");
const { signal } = new AbortController();

t.test("every kind of data directory is recognised", async (t) => {
  const root = t.testdir({
    standalone: { member: {}, pki: { "sa.key": "" } },
    member: { member: {} },
    empty: { "lost+found": {} },
    foreign: { letter: "" },
  });
  await writeClusterSpec(
    clusterPaths(join(root, "local")),
    newClusterSpec({ masters: 1, workers: 0, runtime: "hollow", basePort: 7000 }, { platform: systemPlatform }),
    { platform: systemPlatform },
  );
  for (const role of ["server", "agent"] as const)
    await writeHostSpec(hostPaths(join(root, role)), { ...server, role }, { platform: systemPlatform });
  for (const kind of ["local", "server", "agent", "standalone", "member", "empty", "foreign"])
    t.equal((await inspectDataDirectory(join(root, kind), { platform: systemPlatform })).kind, kind);
  await t.rejects(apiCommand(systemPlatform, { dataDir: join(root, "local"), port: 0, token: "t" }, signal), {
    message: /holds a local cluster/,
    remedy: /triarch up/,
  });
  writeFileSync(join(root, "agent/host.json"), '{"formatVersion":2}');
  await t.rejects(inspectDataDirectory(join(root, "agent"), { platform: systemPlatform }), /unknown format version 2/);
});

t.test("a configuration file means the same in every encoding, and flags override it", async (t) => {
  const config = join(t.testdir(), "host.yaml");
  const content =
    "\ufeffname: 010\r\nworker: true\r\nlog-level: warn\r\ntls-san: [a.example, 192.0.2.1]\r\nresolv-conf: dns\r\n";
  for (const encoding of ["utf8", "utf16le"] as const) {
    writeFileSync(config, content, encoding);
    t.strictSame(
      hostOptions("server", { config, logLevel: "debug" }, await readConfigFile(config, { platform: systemPlatform }), {
        platform: systemPlatform,
      }).settings,
      {
        name: "010",
        worker: "true",
        "log-level": "debug",
        "tls-san": ["a.example", "192.0.2.1"],
        "resolv-conf": join(config, "../dns"),
      },
    );
  }
});

t.test("invalid settings are named", async (t) => {
  const invalid = {
    name: "../x",
    port: "70000",
    "bind-address": "1.2.3",
    "service-cidr": "10.0.0.1/16",
    timing: "slow",
    worker: "yes",
    "certificate-lifetime": "soon",
    zone: ["a"],
    typo: "1",
  };
  for (const [key, value] of Object.entries(invalid))
    t.throws(() => hostOptions("server", { config: "f" }, { [key]: value }, { platform: systemPlatform }), {
      message: `f: ${key} `,
      failure: { code: "usage" },
    });
  t.throws(() => mergeSettings(undefined, { "cluster-cidr": "10.0.0.0/8" }), /overlap/);
  t.throws(() => mergeSettings({}, { "cluster-domain": "other" }), /cannot change from cluster.local/);
  t.strictSame(mergeSettings({ zone: "a", worker: "true" }, { zone: "" }), { worker: "true" });
  t.same(
    ["s1", "https://s1:443/", "[::1]:7"].map((url) => parseServerUrl(url, "--join")),
    ["https://s1:6443", "https://s1:443", "https://[::1]:7"],
  );
  t.throws(() => parseServerUrl("http://s1", "--join"), /must be a URL/);
});

t.test("a token survives white space, and no truncation of it parses", async (t) => {
  const token = { caPin: "ab".repeat(32), bootstrap: generateBootstrapToken({ platform: systemPlatform }) };
  const text = formatJoinToken(token);
  t.same(parseJoinToken(` ${text}\r\n`), token);
  t.same(
    [...text].flatMap((_, length) => parseJoinToken(text.slice(0, length)) ?? []),
    [],
  );
});

t.test("a missing kernel module stops a worker", async (t) => {
  const without = (missing: string) =>
    checkModules({ ...outline, role: "agent" }, { probe: async (name) => name !== missing, platform: systemPlatform });
  await t.rejects(without("br_netfilter").then(requirePassed), /kernel module br_netfilter is missing/);
  t.match((await without("vxlan")).at(-1), { result: "warning" });
});

t.test("status explains lost quorum and disk problems", async (t) => {
  const messages = (members: Parameters<typeof memberProblems>[0]) =>
    memberProblems(members).map(({ message }) => message);
  const full = { name: "m2", role: "unreachable", errors: ["etcdserver: no data: disk full: 0 B free"] } as const;
  const slow = { name: "m3", role: "follower", errors: ["disk slow: 300 ms"] } as const;
  t.match(messages([{ name: "m1", role: "leader", errors: [] }, full, slow]), [/^m2: disk full/, /^m3: disk slow/]);
  const atQuota = { name: "m1", role: "leader", errors: ["memberID:1 alarm:NOSPACE"] } as const;
  t.match(messages([atQuota]), [/^NOSPACE: .*Delete objects or namespaces.*--quota-backend-bytes/]);
  t.match(messages([{ ...full, name: "m1" }, full, slow])[0], /^quorum is lost: 1 of 3 .* m1, m2/);
  t.match(messages([{ ...slow, name: "m1" }, full, slow])[0], /^no leader/);
});

t.test("a log rotates while its writer keeps it open", async (t) => {
  const file = join(t.testdir(), "a.log");
  const log = openSync(file, "a");
  for (const line of ["one\n", "two\n", "end\n"]) {
    appendFileSync(log, line);
    await rotateLog(file, 5, { platform: systemPlatform });
  }
  closeSync(log);
  t.same([readFileSync(`${file}.1`, "utf8"), readFileSync(file, "utf8")], ["one\ntwo\n", "end\n"]);
});

t.test(
  "systemd accepts the units",
  { skip: !(await hasCommand("systemd-analyze", { platform: systemPlatform })) && "there is no systemd-analyze" },
  async (t) => {
    const unitDir = t.testdir();
    t.capture(console, "log");
    for (const role of ["server", "agent"] as const) {
      const dataDir = join(unitDir, `${role} "100%" $HOME`);
      await writeHostSpec(hostPaths(dataDir), { ...server, role }, { platform: systemPlatform });
      await serviceInstallCommand(systemPlatform, undefined, { dataDir, unitDir }, signal);
      const file = join(unitDir, `triarch-${role}.service`);
      t.match(readFileSync(file, "utf8"), `/${role} \\"100%%\\" $$HOME"\n`);
      const { exitCode, stderr } = await tryCommand("systemd-analyze", ["verify", file], { platform: systemPlatform });
      t.same([exitCode, stderr.split("\n").filter((line) => line.includes("triarch-"))], [0, []]);
      await serviceUninstallCommand(systemPlatform, undefined, { unitDir });
      t.throws(() => readFileSync(file), /ENOENT/);
    }
  },
);
