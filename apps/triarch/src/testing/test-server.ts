// The child process of `startTestApiServer`. It sends its connection details to the parent and serves until the
// channel closes.
import { randomUUID } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { standaloneFiles, standaloneMaster, startApiServer } from "@triarch/apiserver";
import { messageOf } from "@triarch/operation";
import type { TestApiServer, TestApiServerOptions } from "./index.ts";

const stopRequested = new Promise<void>((stop) => {
  for (const event of ["disconnect", "SIGTERM", "SIGINT"]) process.on(event, () => stop());
  if (!process.connected) stop();
});

async function serve(options: TestApiServerOptions, scratch: string): Promise<void> {
  const dataDir = resolve(options.dataDir ?? join(scratch, "data"));
  const token = randomUUID();
  const master = await startApiServer(
    await standaloneMaster({
      dataDir,
      port: options.port ?? 0,
      token,
      secure: true,
      serviceCidr: "10.96.0.0/16",
      logLevels: "warn",
    }),
  );
  const url = `https://127.0.0.1:${master.addresses[0]?.port ?? 0}`;
  const caCertificate = await readFile(standaloneFiles(dataDir).ca, "utf8");
  const kubeconfig = kubeconfigOf({ url, token, caCertificate });
  const kubeconfigFile = join(scratch, "kubeconfig");
  await writeFile(kubeconfigFile, kubeconfig, { mode: 0o600 });
  if (process.connected)
    process.send?.({ url, token, caCertificate, kubeconfig, kubeconfigFile } satisfies Omit<TestApiServer, "stop">);
  const failure = await Promise.race([stopRequested, master.failed]);
  if (failure !== undefined) throw failure;
  await master.close();
}

function kubeconfigOf({ url, token, caCertificate }: Pick<TestApiServer, "url" | "token" | "caCertificate">): string {
  const name = "triarch-test";
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster: { server: url, "certificate-authority-data": btoa(caCertificate) } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    "current-context": name,
  });
}

const scratch = await mkdtemp(join(tmpdir(), "triarch-testing-"));
try {
  await serve(JSON.parse(process.argv[2] ?? "{}") as TestApiServerOptions, scratch);
} catch (error) {
  console.error(messageOf(error));
  process.exitCode = 1;
}
await rm(scratch, { recursive: true, force: true });
process.exit();
