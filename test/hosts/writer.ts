// A write load in a process of its own, so that it can run in a network namespace. It prints the outcome of each write.
import { setTimeout as delay } from "node:timers/promises";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, loadKubeconfig, resourceRefs } from "@triarch/client";
import { systemPlatform as platform } from "@triarch/platform";
import { requestJson } from "@triarch/supervisor";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

const writesMax = 20_000;
const pauseMs = 50;

/**
 * Creates ConfigMaps in the default namespace until it is stopped.
 * @param url the only address to use, as kubectl would, with a new connection for each write
 */
export function startWriter(kubeconfig: string, enter: readonly string[] = [], url = "") {
  const child = startProgram("env", [...enter, process.execPath, import.meta.filename, kubeconfig, url]);
  const failures = (): string[] => child.output().match(/^failed .*/gm) ?? [];
  const acknowledged = (): string[] => child.output().match(/(?<=^ok )\S+(?=\n)/gm) ?? [];
  return {
    failures,
    /** Resolves after twenty more acknowledged writes. */
    progress: async (): Promise<void> => {
      const target = acknowledged().length + 20;
      await until("more acknowledged writes", 90_000, async () => {
        if (acknowledged().length < target) throw new Error(child.output().slice(-500));
        return true;
      });
    },
    /** @returns the acknowledged objects as `kubectl get -o name` prints them, and the errors */
    stop: async (): Promise<{ acknowledged: string[]; failures: string[] }> => {
      child.signal("SIGKILL");
      await child.ended(30_000);
      return { acknowledged: acknowledged(), failures: failures() };
    },
  };
}

/** The kubeconfig is read again for each write, so that its certificate and its key belong together. */
async function createAt(url: string, kubeconfig: string, body: object): Promise<unknown> {
  const { caPem: ca, clientCertificatePem: cert, clientKeyPem: key } = await loadKubeconfig(kubeconfig, { platform });
  return requestJson(
    `${url}/api/v1/namespaces/default/configmaps`,
    { ca, cert, key, body, timeoutMs: 15_000 },
    { platform },
  );
}

if (import.meta.main) {
  const [kubeconfig = "", url = ""] = process.argv.slice(2);
  const client = await kubeClientFromFile(
    kubeconfig,
    {
      clock: systemClock,
      rng: seededRng(1),
      userAgent: "writer",
      requestTimeoutMs: 15_000,
    },
    { platform },
  );
  for (let i = 0; i < writesMax; i += 1) {
    const object = { metadata: { namespace: "default", name: `write-${i}` } };
    const created = url === "" ? client.create(resourceRefs.configMaps, object) : createAt(url, kubeconfig, object);
    process.stdout.write(
      await created.then(
        () => `ok configmap/write-${i}\n`,
        (error: unknown) => `failed ${String(error)}\n`,
      ),
    );
    await delay(pauseMs);
  }
  await client.close();
}
