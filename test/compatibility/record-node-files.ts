// Records the small formats that 0.6.0 added, through the release's own writers: the registries file, WireGuard's state,
// the kubelet's claims, credentials and hostPorts, and the served release. No key or password here was ever in use.
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { StoreClient } from "@triarch/etcd-server";
import { systemPlatform as platform } from "@triarch/platform";
import type * as claimRecords from "../../apps/kubelet/src/devices/claims/claim-records.ts";
import type * as credentialFile from "../../apps/kubelet/src/volumes/certificates/credential-file.ts";
import { NodeDirectories } from "../../apps/kubelet/src/volumes/node-directories.ts";
import type * as releaseRecord from "../../libs/control/apiserver/src/served-release/release-record.ts";
import type * as hostPortList from "../../libs/network/cni/src/host-port-list.ts";
import type * as tunnelFiles from "../../libs/network/wireguard/src/files.ts";
import type * as pack from "../../libs/system/registries/src/file/pack.ts";
import { checkpoint, loaderOf } from "./record-files.ts";

const { uid } = checkpoint.pod.metadata;
const keyOf = (byte: number): string => Buffer.alloc(32, byte).toString("base64");
const registriesYaml = `
mirrors:
  docker.io:
    endpoint: ["https://mirror.example.test"]
    rewrite: { "^library/(.*)": "cache/$1" }
configs:
  mirror.example.test:
    auth: { username: carol, password: grüße }
    tls: { insecure_skip_verify: true }
`;

export const tunnelState: tunnelFiles.TunnelState = {
  formatVersion: 1,
  privateKey: keyOf(1),
  nextPrivateKey: keyOf(2),
  certificateDigest: "3".repeat(64),
  plain: { mode: "vxlan", addresses: ["192.0.2.22"] },
};
export const claimRecord: claimRecords.ClaimRecord = {
  driver: "gpu.example.test",
  namespace: "default",
  name: "gpu",
  uid: "claim-1",
  allocation: "allocation-1",
  podUids: [uid],
  devices: [{ requests: ["gpu"], pool: "a1", name: "gpu-0", cdiNames: ["example.test/gpu=gpu-0"], shareId: "" }],
};
export const credentials = new Map([
  ["identity/0", { keyPem: "key", chainPem: "chain", refreshAtMs: 1_800_000_000_000, notAfterMs: 1_800_003_600_000 }],
]);
export const hostPorts: hostPortList.HostPortList = {
  pods: [
    {
      ...checkpoint.pod.metadata,
      ips: ["10.42.0.7"],
      ports: [{ hostPort: 443, containerPort: 8443, protocol: "tcp", hostIp: "192.0.2.21" }],
    },
  ],
  isComplete: true,
  writtenAtMs: 1_800_000_000_000,
};
export const servedMinor = 37;

export async function recordNodeFiles(checkout: string, out: string): Promise<void> {
  const load = loaderOf(checkout);
  const folder = mkdtempSync(join(tmpdir(), "triarch-record-"));

  const { packRegistries } = await load<typeof pack>("libs/**/registries/src/**/pack.ts");
  const packed = await packRegistries(platform, "registries.yaml", Buffer.from(registriesYaml));
  writeFileSync(join(out, "registries.json"), packed);

  const { TunnelFiles } = await load<typeof tunnelFiles>("libs/**/wireguard/src/files.ts");
  const tunnel = new TunnelFiles(platform, folder);
  await tunnel.writeState(tunnelState);
  copyFileSync(tunnel.stateFile, join(out, "wireguard-state.json"));

  const { ClaimRecords } = await load<typeof claimRecords>("apps/kubelet/src/**/claim-records.ts");
  await new ClaimRecords(platform, join(out, "claims.json")).write([claimRecord]);

  const { CredentialFile } = await load<typeof credentialFile>("apps/kubelet/src/**/credential-file.ts");
  const directories = new NodeDirectories(platform, folder);
  await new CredentialFile(platform, directories, uid).write(credentials);
  copyFileSync(directories.memory(uid, "volumes", "credentials.json"), join(out, "credentials.json"));

  const { HostPortFile } = await load<typeof hostPortList>("libs/**/cni/src/host-port-list.ts");
  const list = new HostPortFile(platform, folder);
  list.write(hostPorts);
  copyFileSync(join(list.folder, "host-ports.json"), join(out, "host-ports.json"));
  rmSync(list.folder, { recursive: true });

  const { writeReleaseRecord } = await load<typeof releaseRecord>("libs/**/apiserver/src/**/release-record.ts");
  const put = async ({ key, value }: { key: string; value: Uint8Array }): Promise<void> =>
    writeFileSync(join(out, "served-release.json"), JSON.stringify({ key, value: Buffer.from(value).toString() }));
  await writeReleaseRecord({ put } as unknown as StoreClient, servedMinor, { minor: undefined, modRevision: 0 });
  rmSync(folder, { recursive: true });
}
