// A write load in a process of its own, so that it can run in a network namespace. It prints the outcome of each write.
import { setTimeout as delay } from "node:timers/promises";
import { seededRng, systemClock } from "@triarch/base";
import { kubeClientFromFile, resourceRefs } from "@triarch/client";
import { startProgram } from "../support/command.ts";
import { until } from "../support/until.ts";

const writesMax = 20_000;
const pauseMs = 50;

/** Creates ConfigMaps in the default namespace until it is stopped. */
export function startWriter(kubeconfig: string, enter: readonly string[] = []) {
  const child = startProgram("env", [...enter, process.execPath, import.meta.filename, kubeconfig]);
  const acknowledged = (): string[] => child.output().match(/(?<=^ok )\S+(?=\n)/gm) ?? [];
  return {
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
      return { acknowledged: acknowledged(), failures: child.output().match(/^failed .*/gm) ?? [] };
    },
  };
}

if (import.meta.main) {
  const client = await kubeClientFromFile(process.argv[2] ?? "", {
    clock: systemClock,
    rng: seededRng(1),
    userAgent: "writer",
    requestTimeoutMs: 15_000,
  });
  for (let i = 0; i < writesMax; i += 1) {
    const created = client.create(resourceRefs.configMaps, { metadata: { namespace: "default", name: `write-${i}` } });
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
