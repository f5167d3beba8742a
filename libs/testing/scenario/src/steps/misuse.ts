// Promises 10 and 11. That nothing has changed or stalled is checked after the round, like any other.
import { checkRejected } from "../checks/input.ts";
import { demand, expect } from "../violation.ts";
import { ledgerPath } from "../workload/write-log.ts";
import type { Credentials, Request, Response } from "../world.ts";
import { command } from "./step-kind.ts";

const mistakes = {
  setting: ["config set timing soon"],
  "fixed-setting": ["config set port 1"],
  "sudden-key": ["config set encryption-provider-config keys.json"],
  repair: ["repair --yes"],
  retention: ["snapshot schedule --keep=-1", "snapshot schedule --every=1h --directory=data/host.json/backups"],
  recipient: ["snapshot schedule --recipient=age1nonsense", "recovery-key export keys.json"],
  member: [
    "member remove unknown",
    "member remove s1 --delete-data",
    "member promote unknown",
    "member add extra",
    "member replace s1",
  ],
  user: ["kubeconfig revoke unknown", "status --kubeconfig=keys.json"],
  backup: ["snapshot restore data/host.json", "snapshot save open.tar --bundle", "snapshot save keys.json/saved.db"],
  "second-cluster": ["server --cluster-init --rejoin", "up"],
};
/** The servers that change last could not read what the first one writes. */
const suddenKey = {
  apiVersion: "apiserver.config.k8s.io/v1",
  kind: "EncryptionConfiguration",
  resources: [
    { resources: ["secrets"], providers: [{ aescbc: { keys: [{ name: "new", secret: btoa("k".repeat(32)) }] } }] },
  ],
};
const tenantPath = "/api/v1/namespaces/tenant";
const largeObjects = 10;
const forbidden: readonly (readonly [Request["method"], string, object?])[] = [
  ["GET", `${ledgerPath}/secrets`],
  ["PATCH", "/apis/triarch.dev/v1alpha1/clusters/default", { spec: { backup: null } }],
  ["DELETE", "/apis/triarch.dev/v1alpha1/nodepools/web"],
  ["DELETE", "/api/v1/nodes/a1"],
  ["POST", "/api/v1/namespaces/kube-system/serviceaccounts/default/token", { spec: {} }],
];

export const misuse = {
  mistake: command({
    choices: { in: Object.keys(mistakes) as (keyof typeof mistakes)[] },
    async run(parameters, { site }) {
      const { server } = site;
      await server.machine.write("keys.json", JSON.stringify(suddenKey));
      for (const line of mistakes[parameters.in]) await checkRejected(server, line.split(" "));
    },
  }),

  tenant: command({
    choices: {},
    async run(_parameters, { site }) {
      const { server, world } = site;
      const metadata = { name: "tenant" };
      await server.ensure("/api/v1/namespaces", { metadata });
      await server.ensure(`${tenantPath}/serviceaccounts`, { metadata });
      await server.ensure("/apis/rbac.authorization.k8s.io/v1/namespaces/tenant/rolebindings", {
        metadata,
        roleRef: { apiGroup: "rbac.authorization.k8s.io", kind: "ClusterRole", name: "edit" },
        subjects: [{ kind: "ServiceAccount", name: "tenant", namespace: "tenant" }],
      });
      const tokenPath = `${tenantPath}/serviceaccounts/tenant/token`;
      const { status: tenant } = await server.api<{ status: { token: string } }>("POST", tokenPath, { spec: {} });
      const send = (
        credentials: Credentials,
        method: Request["method"],
        path: string,
        body?: object,
      ): Promise<Response> => world.request({ method, url: server.url + path, body, credentials, timeoutMs: 30_000 });

      const configMaps = `${tenantPath}/configmaps`;
      await site.time.until(10, async () =>
        expect((await send(tenant, "GET", configMaps)).statusCode === 200, "the tenant has no access"),
      );
      for (let i = 0; i < largeObjects; i++)
        await send(tenant, "POST", configMaps, {
          metadata: { name: `large${i}` },
          data: { text: "x".repeat(500_000) },
        });
      await Promise.all(Array.from({ length: largeObjects }, () => send(tenant, "GET", configMaps)));

      for (const credentials of [tenant, {}]) {
        for (const [method, path, body] of forbidden) {
          const { statusCode } = await send(credentials, method, path, body);
          demand(statusCode >= 400, "tenants", `${method} ${path} was allowed`);
          expect(statusCode === 401 || statusCode === 403, `${method} ${path}: ${statusCode}`);
        }
      }
      const ports = await world.portsServing(server.machine.address, tenant, [
        "etcd",
        "peers",
        "supervisor",
        "metrics",
      ]);
      demand(ports.length === 0, "tenants", `a tenant's token is accepted by ${ports.join(", ")}`);
    },
  }),
};
