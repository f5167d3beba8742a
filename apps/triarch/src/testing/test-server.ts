// The child process of `startTestApiServer`. It sends its connection details to the parent and serves until the
// channel closes.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { settingDefaults } from "@triarch/apimachinery";
import { standaloneFiles, standaloneServer } from "@triarch/apiserver";
import { messageOf } from "@triarch/reporting";
import { systemPlatform } from "@triarch/platform";
import { startControlPlane } from "./control-plane.ts";
import { featuresOf } from "./features.ts";
import type { InjectedFault, TestApiServer, TestApiServerOptions } from "./index.ts";

const stop = new AbortController();
const stopRequested = once(stop.signal, "abort").then(() => undefined);
for (const event of ["disconnect", "SIGTERM", "SIGINT"]) process.on(event, () => stop.abort());
if (!process.connected) stop.abort();

/** An error means that the parent is gone, and `disconnect` follows. */
function send(message: Omit<TestApiServer, "stop"> | { readonly fault: InjectedFault }): void {
  process.send?.(message, () => undefined);
}

async function serve(options: TestApiServerOptions, scratch: string): Promise<void> {
  const features = featuresOf(options);
  const dataDir = resolve(options.dataDir ?? join(scratch, "data"));
  const token = randomUUID();
  const server = await standaloneServer(
    {
      dataDir,
      port: options.port ?? 0,
      token,
      secure: true,
      serviceCidr: settingDefaults.serviceCidr.join(),
      logLevels: "warn",
    },
    { platform: systemPlatform },
  );
  const plane = await startControlPlane({
    ...features,
    source: { kind: "options", options: server },
    onFault: (fault) => send({ fault }),
    signal: stop.signal,
  });
  const url = `https://127.0.0.1:${plane.port}`;
  const caCertificate = await readFile(standaloneFiles(dataDir).ca, "utf8");
  const kubeconfig = kubeconfigOf({ url, token, caCertificate });
  const kubeconfigFile = join(scratch, "kubeconfig");
  await writeFile(kubeconfigFile, kubeconfig, { mode: 0o600 });
  send({ url, token, caCertificate, kubeconfig, kubeconfigFile });
  const failure = await Promise.race([stopRequested, plane.failed]);
  await plane.close();
  if (failure !== undefined) throw failure;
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
