// A one-node cluster to move from, on a machine of the lab: Kubernetes' own API server, controller manager and scheduler,
// on kine as in k3s or on etcd as with kubeadm. Its files are where that distribution has them. The lab cannot run
// Kubernetes' kubelet, so the node has triarch's kubelet and kube-proxy.
import { generateKeyPairSync, randomBytes } from "node:crypto";
import { dirname, join } from "node:path";
import { createCa, issueCertificate, type KeyPair } from "@triarch/pki";
import { condaPrograms } from "@triarch/test-support";
import { addOnProgram, needsAddOns } from "../addons/images.ts";
import { patienceMs } from "../hosts/test-host.ts";
import type { HostLab, HostShape } from "../lab/host-lab.ts";
import { type LabHost, quoted } from "../lab/lab-host.ts";
import { until } from "../support/until.ts";

export type Distribution = "k3s" | "kubeadm";

const kubernetesPrograms = () => condaPrograms("kubernetes-server=1.34");
const k3sServer = "/var/lib/rancher/k3s/server";
const issuer = "https://kubernetes.default.svc.cluster.local";
const layouts = {
  k3s: {
    pki: `${k3sServer}/tls`,
    names: { serverCa: "server-ca", clientCa: "client-ca", tokenKey: "service.key" },
    kubeconfig: "/etc/rancher/k3s/k3s.yaml",
    ranges: { pods: "10.42.0.0/16", services: "10.43.0.0/16", dns: "10.43.0.10" },
    administrator: { commonName: "system:admin", organizations: ["system:masters"] },
    store: `cd ${k3sServer} && /opt/bin/kine --listen-address 127.0.0.1:2379 --metrics-bind-address 0`,
    flags: `--anonymous-auth=false --api-audiences=${issuer},k3s --encryption-provider-config=${k3sServer}/cred/encryption-config.json`,
  },
  kubeadm: {
    pki: "/etc/kubernetes/pki",
    names: { serverCa: "ca", clientCa: "ca", tokenKey: "sa.key" },
    kubeconfig: "/etc/kubernetes/super-admin.conf",
    ranges: { pods: "10.244.0.0/16", services: "10.96.0.0/12", dns: "10.96.0.10" },
    administrator: { commonName: "kubernetes-super-admin", organizations: ["system:masters"] },
    store: "/opt/etcd/bin/etcd --data-dir /var/lib/etcd",
    flags: "",
  },
} as const;

export async function needsSourceCluster(): Promise<string | false> {
  const isInstalled = (await kubernetesPrograms()) !== undefined && (await condaPrograms("etcd")) !== undefined;
  return needsAddOns("kine") || (!isInstalled && "micromamba cannot install Kubernetes and etcd");
}

export class SourceCluster {
  readonly host: LabHost;
  readonly kubeconfig: string;

  private constructor(host: LabHost, kubeconfig: string) {
    this.host = host;
    this.kubeconfig = kubeconfig;
  }

  /** Its node is named `old`, and its systemd unit after the distribution. @param flags more for its API server */
  static async start(
    lab: HostLab,
    distribution: Distribution,
    shape: HostShape,
    flags: readonly string[],
  ): Promise<SourceCluster> {
    const [kubernetes = "", etcd = ""] = [await kubernetesPrograms(), await condaPrograms("etcd")];
    const host = await lab.addHost("old", "192.0.2.5", {
      ...shape,
      prepare: async (disk) => {
        await shape.prepare?.(disk);
        await disk.share(dirname(kubernetes), "/opt/kubernetes");
        await disk.share(dirname(etcd), "/opt/etcd");
        await disk.share(addOnProgram("kine"), "/opt/bin/kine");
      },
    });
    const files = {
      ...(await credentials(distribution, host.address)),
      ...unitFiles(distribution, host.address, flags),
    };
    for (const [path, content] of Object.entries(files)) await host.machine.disk.write(path, content, 0o700);
    await host.run(`systemctl daemon-reload; systemctl enable --now ${distribution}`);
    const cluster = new SourceCluster(host, layouts[distribution].kubeconfig);
    await until(
      "the old node",
      2 * patienceMs,
      () => cluster.kubectl("wait", "node/old", "--for=condition=Ready"),
      2_000,
    );
    return cluster;
  }

  run(script: string, variables: Readonly<Record<string, string>> = {}): Promise<string> {
    return this.host.run(script, { KUBECONFIG: this.kubeconfig, ...variables });
  }

  kubectl(...args: string[]): Promise<string> {
    return this.run(`kubectl ${quoted(args)}`);
  }

  async apply(items: readonly object[]): Promise<void> {
    await this.host.machine.disk.write("/root/objects.json", JSON.stringify({ apiVersion: "v1", kind: "List", items }));
    await this.kubectl("apply", "-f", "/root/objects.json");
  }
}

async function credentials(distribution: Distribution, address: string): Promise<Record<string, string>> {
  const { pki, names, kubeconfig, administrator, ranges } = layouts[distribution];
  const validity = { nowMs: Date.now(), validityDays: 400 };
  const serverCa = await createCa({ commonName: names.serverCa, ...validity });
  const clientCa = names.clientCa === names.serverCa ? serverCa : await createCa({ commonName: "client", ...validity });
  const ipAddresses = ["127.0.0.1", address, ranges.dns.replace(/10$/, "1")];
  const serving = await issueCertificate(serverCa, { commonName: "old", ipAddresses, usages: ["server"], ...validity });
  const client = await issueCertificate(clientCa, { ...administrator, usages: ["client"], ...validity });
  const pair = (name: string, { certificatePem, keyPem }: KeyPair) => ({
    [join(pki, `${name}.crt`)]: certificatePem,
    [join(pki, `${name}.key`)]: keyPem,
  });
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const providers = [
    { aescbc: { keys: [{ name: "aescbckey", secret: randomBytes(32).toString("base64") }] } },
    { identity: {} },
  ];
  return {
    ...pair(names.serverCa, serverCa),
    ...pair(names.clientCa, clientCa),
    ...pair("serving", serving),
    ...pair("client", client),
    [join(pki, names.tokenKey)]: privateKey.export({ type: "pkcs1", format: "pem" }).toString(),
    [kubeconfig]: `apiVersion: v1
kind: Config
clusters: [{name: default, cluster: {server: "https://127.0.0.1:6443", certificate-authority-data: "${btoa(serverCa.certificatePem)}"}}]
users: [{name: default, user: {client-certificate-data: "${btoa(client.certificatePem)}", client-key-data: "${btoa(client.keyPem)}"}}]
contexts: [{name: default, context: {cluster: default, user: default}}]
current-context: default
`,
    ...(distribution === "k3s" && {
      "/etc/rancher/k3s/config.yaml":
        "secrets-encryption: true\ntls-san: [k3s.example.com]\nwrite-kubeconfig-mode: '0600'\n",
      [`${k3sServer}/cred/encryption-config.json`]: JSON.stringify({
        kind: "EncryptionConfiguration",
        apiVersion: "apiserver.config.k8s.io/v1",
        resources: [{ resources: ["secrets"], providers }],
      }),
    }),
  };
}

function unitFiles(distribution: Distribution, address: string, more: readonly string[]): Record<string, string> {
  const { pki, names, kubeconfig, ranges, store, flags } = layouts[distribution];
  const [bin, own] = ["/opt/kubernetes/bin", "/usr/lib/triarch/bin/node /usr/lib/triarch/dist"];
  const node = `--kubeconfig ${kubeconfig} --node-name old --node-ip ${address} --cluster-dns ${ranges.dns} --cluster-domain cluster.local`;
  const script = `#!/bin/bash
(${store}) &
${bin}/kube-apiserver --etcd-servers=http://127.0.0.1:2379 --advertise-address=${address} --authorization-mode=Node,RBAC --allow-privileged \\
  --service-cluster-ip-range=${ranges.services} --service-account-issuer=${issuer} --service-account-key-file=${pki}/${names.tokenKey} \\
  --service-account-signing-key-file=${pki}/${names.tokenKey} --client-ca-file=${pki}/${names.clientCa}.crt --tls-cert-file=${pki}/serving.crt \\
  --tls-private-key-file=${pki}/serving.key --kubelet-client-certificate=${pki}/client.crt --kubelet-client-key=${pki}/client.key \\
  --kubelet-preferred-address-types=InternalIP ${flags} ${more.map((flag) => `--${flag}`).join(" ")} &
for attempt in $(seq 240); do /opt/bin/kubectl --kubeconfig ${kubeconfig} get --raw /readyz && break; sleep 1; done
${bin}/kube-controller-manager --kubeconfig=${kubeconfig} --leader-elect=false --secure-port=0 --allocate-node-cidrs --cluster-cidr=${ranges.pods} \\
  --service-account-private-key-file=${pki}/${names.tokenKey} --root-ca-file=${pki}/${names.serverCa}.crt &
${bin}/kube-scheduler --kubeconfig=${kubeconfig} --leader-elect=false --secure-port=0 &
${own}/kube-proxy.js ${node} --cluster-cidr ${ranges.pods} --service-cidr ${ranges.services} --state-dir /var/lib/node/proxy \\
  --node-routes &
${own}/kubelet.js ${node} --runtime docker --data-dir /var/lib/node --proxy-state-dir /var/lib/node/proxy --cluster-id 0000aa \\
  --tls-cert ${pki}/serving.crt --tls-key ${pki}/serving.key --client-ca ${pki}/${names.clientCa}.crt &
wait
`;
  return {
    "/opt/bin/old-cluster": script,
    "/opt/bin/k3s-killall.sh": "#!/bin/sh\ndocker ps --quiet | xargs --no-run-if-empty docker rm --force\n",
    // A kill leaves kine's log beside its database, as a real stop often does.
    [`/etc/systemd/system/${distribution}.service`]:
      "[Service]\nExecStart=/opt/bin/old-cluster\nKillSignal=SIGKILL\n[Install]\nWantedBy=multi-user.target\n",
  };
}
