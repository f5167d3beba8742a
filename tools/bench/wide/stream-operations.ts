// exec, cp, logs and port-forward, with kubectl and one pod.
import { once } from "node:events";
import { get, type IncomingMessage } from "node:http";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import type { Operation, Scale, Side } from "./operation.ts";

export interface StreamSide extends Side {
  /** Has the pod's `data` too. */
  readonly folder: string;
  /** `kubectl` with its flags, for a shell. */
  readonly kubectl: string;
  /** Where a `kubectl port-forward` to the pod listens. */
  readonly forwardedPort: number;
}

export const podName = "streams";
const timeoutMs = 300_000;
const logLine = "a line of a log, with a few fields: level=info component=web path=/index.html status=200";

export const dataBytes = (scale: Scale): number => 10_000_000 * scale;
const logLines = (scale: Scale): number => 5_000 * scale;

/** It serves `data` and `small` once it has written its log. */
export function podScript(scale: Scale, port: number): string {
  const files = `head -c ${dataBytes(scale)} /dev/urandom >/tmp/data; echo ok >/tmp/small`;
  return `${files}; yes "${logLine}" | head -n ${logLines(scale)}; exec httpd -f -p 127.0.0.1:${port} -h /tmp`;
}

/** @param expected what the script must print */
function shell(name: string, script: string, expected: (scale: Scale) => number): Operation<StreamSide> {
  return {
    name: `streams: ${name}`,
    prepare:
      ({ kubectl, folder, scale }) =>
      async () => {
        const command = script.replace("kubectl", kubectl);
        const output = await runCommand("sh", ["-ec", command], { cwd: folder, timeoutMs, platform });
        if (Number(output) !== expected(scale)) throw new Error(`${command} printed ${output}`);
      },
  };
}

/** On a new connection. @returns the size of the body */
export async function download(port: number, path: string): Promise<number> {
  const request = get({ host: "127.0.0.1", port, path, agent: false, signal: AbortSignal.timeout(timeoutMs) });
  const [response] = (await once(request, "response")) as [IncomingMessage];
  return response.reduce((sizeBytes: number, chunk: Buffer) => sizeBytes + chunk.length, 0);
}

export const streamOperations: readonly Operation<StreamSide>[] = [
  shell("exec of a short command", `kubectl exec ${podName} -- echo 1`, () => 1),
  shell("exec with output", `kubectl exec ${podName} -- cat /tmp/data | wc -c`, dataBytes),
  shell("exec with input", `kubectl exec -i ${podName} -- wc -c <data`, dataBytes),
  shell("cp from a pod", `kubectl cp ${podName}:/tmp/data copy >/dev/null; stat -c %s copy`, dataBytes),
  shell("logs", `kubectl logs ${podName} | wc -l`, logLines),
  shell("the end of the logs", `kubectl logs ${podName} --tail 100 --timestamps | wc -l`, () => 100),
  {
    name: "streams: a download through port-forward",
    prepare:
      ({ forwardedPort, scale }) =>
      async () => {
        if ((await download(forwardedPort, "/data")) !== dataBytes(scale)) throw new Error("the download is short");
      },
  },
  {
    name: "streams: new connections through port-forward",
    prepare:
      ({ forwardedPort, scale }) =>
      async () => {
        for (let count = 0; count < 3 * scale; count++) await download(forwardedPort, "/small");
      },
  },
];
