// The small formats that 0.6.0 added still open.
import { readFileSync } from "node:fs";
import { cp, mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import t from "tap";
import type { StoreClient } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import { unpackRegistries } from "@triarch/registries";
import { ClaimRecords } from "../../apps/kubelet/src/devices/claims/claim-records.ts";
import { CredentialFile } from "../../apps/kubelet/src/volumes/certificates/credential-file.ts";
import { NodeDirectories } from "../../apps/kubelet/src/volumes/node-directories.ts";
import { readReleaseRecord } from "../../libs/control/apiserver/src/served-release/release-record.ts";
import { HostPortFile } from "../../libs/network/cni/src/host-port-list.ts";
import { TunnelFiles } from "../../libs/network/wireguard/src/files.ts";
import servedRelease from "./fixtures/0.6.0/served-release.json" with { type: "json" };
import { checkpoint } from "./record-files.ts";
import { claimRecord, credentials, hostPorts, servedMinor, tunnelState } from "./record-node-files.ts";

const fixture = (name: string) => join(import.meta.dirname, "fixtures/0.6.0", name);
const { uid } = checkpoint.pod.metadata;

t.test("the registries file", async (t) => {
  t.hasStrict(unpackRegistries(readFileSync(fixture("registries.json"))), {
    mirrors: [
      {
        host: "docker.io",
        endpoints: ["https://mirror.example.test/v2"],
        rewrites: [{ pattern: "^library/(.*)", replacement: "cache/$1" }],
      },
    ],
    configs: [
      { host: "mirror.example.test", auth: { username: "carol", password: "grüße" }, tls: { skipsVerify: true } },
    ],
  });
});

t.test("WireGuard's state", async (t) => {
  const folder = t.testdir();
  await cp(fixture("wireguard-state.json"), join(folder, "state.json"));
  t.strictSame(await new TunnelFiles(platform, folder).readState(), tunnelState);
});

t.test("the kubelet's claims", async (t) => {
  const file = join(t.testdir(), "claims.json");
  await cp(fixture("claims.json"), file);
  const records = new ClaimRecords(platform, file);
  await records.load({ warn: () => t.fail("the file counts as damaged") });
  t.strictSame(records.ofPod(uid), [claimRecord]);
});

t.test("a pod's credentials", async (t) => {
  const directories = new NodeDirectories(platform, t.testdir());
  await cp(fixture("credentials.json"), directories.memory(uid, "volumes", "credentials.json"));
  t.strictSame(await new CredentialFile(platform, directories, uid).read(), credentials);
});

t.test("the list of hostPorts", async (t) => {
  const list = new HostPortFile(platform, t.testdir());
  t.teardown(() => rm(list.folder, { recursive: true }));
  await mkdir(list.folder, { mode: 0o700 });
  await cp(fixture("host-ports.json"), join(list.folder, "host-ports.json"));
  t.hasStrict(list.read(), hostPorts);
});

t.test("the served release", async (t) => {
  const row = { value: Buffer.from(servedRelease.value), modRevision: 7 };
  const get = async (key: string) => ({ rows: key === servedRelease.key ? [row] : [] });
  t.strictSame(await readReleaseRecord({ get } as unknown as StoreClient), { minor: servedMinor, modRevision: 7 });
});
