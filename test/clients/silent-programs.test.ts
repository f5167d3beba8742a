// A security module can discard what a program prints, while the program exits with 0. That is never an empty list.
import { writeFileSync } from "node:fs";
import t, { type Test } from "tap";
import { networkReader } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { UdpFrontend } from "@triarch/packet-rules";
import { newPrivateKey, readDevice, syncDevice } from "@triarch/wireguard";
import { clearStaleFlows } from "../../apps/kube-proxy/src/conntrack.ts";
import { fileSystemUsage } from "../../apps/kubelet/src/volumes/disk-usage.ts";
import { readTables } from "../../libs/network/iptables/src/commands.ts";
import { syncSiteRules } from "../../libs/ops/host/src/network/site-rules.ts";
import { TransientUnit } from "../../libs/ops/supervisor/src/lasting/transient-unit.ts";

/** Puts scripts first on PATH. */
function withPrograms(t: Test, scripts: Readonly<Record<string, string>>): void {
  const folder = t.testdir();
  for (const [name, script] of Object.entries(scripts))
    writeFileSync(`${folder}/${name}`, `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const before = process.env["PATH"];
  process.env["PATH"] = `${folder}:${before}`;
  t.teardown(() => void (process.env["PATH"] = before));
}

t.test("a program that prints nothing has failed", async (t) => {
  const programs = ["wg", "ip", "bridge", "nft", "iptables", "iptables-save", "conntrack", "stat", "systemctl"];
  withPrograms(t, Object.fromEntries(programs.map((name) => [name, "true"])));
  const kernel = networkReader(platform);
  const readers: Record<string, () => Promise<unknown>> = {
    wg: () => readDevice(platform),
    ip: () => kernel.routes("IPv4"),
    bridge: () => kernel.forwardingEntries("eth0"),
    nft: () => kernel.nftChains(),
    iptables: () => syncSiteRules(platform, "IPv4", []),
    "iptables-save": () => readTables("IPv4"),
    conntrack: () => clearStaleFlows("IPv4", [{} as UdpFrontend]),
    stat: () => fileSystemUsage(platform, "/"),
    systemctl: () => new TransientUnit(platform, "a.service").observe(),
  };
  for (const [name, read] of Object.entries(readers)) await t.rejects(read(), /denial by AppArmor/, name);
});

t.test("wg gets only pipes, which AppArmor permits, and its failure arrives", async (t) => {
  const privateKey = newPrivateKey(platform.random);
  withPrograms(t, {
    wg: `[ -p /dev/stdin ] && [ -p /dev/stdout ] && [ -p /dev/stderr ] || exit 0
      case $1 in show) printf '(none)\\t(none)\\t51820\\toff\\n' ;; *) cat /dev/stdin >&2; exit 3 ;; esac`,
  });
  t.has(await readDevice(platform), { port: 51_820, peers: [] });
  await t.rejects(syncDevice(platform, { privateKey, port: 51_820, peers: [] }), {
    message: `ended with code 3: [Interface]\nPrivateKey = ${privateKey}`,
  });
});
