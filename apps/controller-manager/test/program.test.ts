// Two controller manager processes on one API. The leader exits cleanly when stopped, and the other takes over.
import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import type { Lease, Namespace, ServiceAccount } from "@triarch/apimachinery";
import { adminToken, standaloneServer, startApiServer } from "@triarch/apiserver";
import { seededRng, systemClock } from "@triarch/base";
import { ApiError, createKubeClient, renderKubeconfig, resourceRefs, type KubeClient } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { waitFor } from "@triarch/test-support";

const isNotFound = (error: unknown): boolean => error instanceof ApiError && error.code === 404;

const main = new URL("../src/main.ts", import.meta.url).pathname;
t.setTimeout(60_000);

async function accountOf(client: KubeClient, namespace: string): Promise<ServiceAccount> {
  await client.create<Namespace>(resourceRefs.namespaces, { metadata: { name: namespace } });
  return waitFor(() => client.get<ServiceAccount>(resourceRefs.serviceAccounts, { namespace, name: "default" }), {
    retries: isNotFound,
  });
}

t.test("one leads, and another when it stops", async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), "controller-manager-"));
  const token = "sesame";
  const apiServer = await startApiServer({
    ...(await standaloneServer(
      {
        dataDir,
        port: 0,
        token,
        secure: false,
        serviceCidr: "10.96.0.0/16",
        logLevels: "silent",
      },
      { platform },
    )),
    tokens: [adminToken(token)],
  });
  const [address] = apiServer.addresses;
  const server = `http://${address?.host}:${address?.port}`;
  const access = { servers: [server], token, insecureSkipTlsVerify: false };
  const kubeconfig = join(dataDir, "kubeconfig");
  writeFileSync(kubeconfig, renderKubeconfig({ cluster: "test", user: "test" }, server, access));
  const client = createKubeClient({ access, clock: systemClock, rng: seededRng(1), userAgent: "test" }, { platform });
  const children = new Map<string, ChildProcess>();
  t.teardown(async () => {
    for (const child of children.values()) child.kill("SIGKILL");
    await client.close();
    await apiServer.close();
    rmSync(dataDir, { recursive: true, force: true });
  });
  for (const name of ["first", "second"]) {
    const flags = ["--kubeconfig", kubeconfig, "--identity", name, "--health-port", "0"];
    children.set(
      name,
      spawn(process.execPath, [main, ...flags], { stdio: ["ignore", process.stderr, process.stderr] }),
    );
  }
  const leader = async (): Promise<string | undefined> => {
    const lease = await client.get<Lease>(resourceRefs.leases, {
      namespace: "kube-system",
      name: "kube-controller-manager",
    });
    return lease.spec?.holderIdentity?.split("_")[0] || undefined;
  };

  const leading = await waitFor(leader, { retries: isNotFound });
  t.equal((await accountOf(client, "one")).metadata?.name, "default");
  const stopped = children.get(leading);
  if (stopped === undefined) throw new Error(`nothing is named ${leading}`);
  const ended = once(stopped, "exit");
  stopped.kill("SIGTERM");
  t.same(await ended, [0, null], "it ends cleanly");
  children.delete(leading);
  const [other = ""] = children.keys();
  await waitFor(async () => ((await leader()) === other ? other : undefined), { retries: isNotFound });
  t.equal((await accountOf(client, "two")).metadata?.name, "default");
});
