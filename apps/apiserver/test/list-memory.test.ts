// A list of 300 pods of 160 kB, from a server in a process of its own: its resident memory grows by less than 40 MiB at
// the peak, however slowly the client reads.
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import t from "tap";
import { Agent, request } from "undici";
import { freePort, waitFor } from "@triarch/test-support";
import { token } from "./support/fixtures.ts";

const podCount = 300;
const podBytes = 160_000;
/** Less than the list, so a list that is built in memory exceeds it. */
const extraBytesMax = 40 * 1024 * 1024;
const writersAtOnce = 16;
const pods = "/api/v1/namespaces/default/pods";
const skip = existsSync("/proc/self/clear_refs") ? false : "no peak of resident memory without Linux's /proc";

t.setTimeout(200_000);

t.test("a long list needs little memory beside the cache", { skip }, async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "list-memory-"));
  const port = await freePort();
  const program = fileURLToPath(new URL("../src/main.ts", import.meta.url));
  const flags = ["--standalone", "--plain-http", "--port", String(port), "--token", token, "--data-dir", folder];
  const child = spawn(process.execPath, [program, ...flags, "--log-level", "error"], { stdio: "ignore" });
  const ended = new Promise((resolve) => child.once("exit", resolve));
  const dispatcher = new Agent({ connections: writersAtOnce });
  t.teardown(async () => {
    await dispatcher.destroy();
    child.kill("SIGKILL");
    await ended;
    await rm(folder, { recursive: true, force: true });
  });
  const url = `http://127.0.0.1:${port}`;
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  await waitFor(
    async () => {
      const response = await request(`${url}/readyz`, { dispatcher }).catch(() => undefined);
      await response?.body.dump();
      return response?.statusCode === 200;
    },
    { what: "the server is ready" },
  );

  let next = 0;
  const write = async (): Promise<void> => {
    for (let at = next++; at < podCount; at = next++) {
      const body = JSON.stringify(largePod(`p${at}`));
      const response = await request(url + pods, { method: "POST", headers, body, dispatcher });
      await response.body.dump();
      if (response.statusCode !== 201) throw new Error(`pod ${at}: ${response.statusCode}`);
    }
  };
  await Promise.all(Array.from({ length: writersAtOnce }, write));

  const list = async (accept: string, readPauseMs: number): Promise<number> => {
    const response = await request(url + pods, { headers: { ...headers, accept }, dispatcher });
    let sizeBytes = 0;
    let paused = 0;
    for await (const chunk of response.body as AsyncIterable<Buffer>) {
      sizeBytes += chunk.length;
      if (sizeBytes < (paused + 1) * 5_000_000) continue;
      paused += 1;
      if (readPauseMs > 0) await new Promise((resolve) => setTimeout(resolve, readPauseMs));
    }
    return sizeBytes;
  };
  const pid = child.pid ?? 0;
  t.ok((await list("application/json", 0)) > podCount * podBytes, "a first one, so that everything is in place");
  const forms = ["application/json", "application/json;as=Table;g=meta.k8s.io;v=v1"];
  for (const accept of forms) {
    for (const readPauseMs of [0, 100]) {
      const before = await memoryOf(pid, "VmRSS");
      await writeFile(`/proc/${pid}/clear_refs`, "5");
      await list(accept, readPauseMs);
      const extra = (await memoryOf(pid, "VmHWM")) - before;
      const shown = `${accept}: ${Math.round(extra / 1024 / 1024)} MiB, ${readPauseMs} ms between reads`;
      t.comment(shown);
      t.ok(extra < extraBytesMax, shown);
    }
  }
});

function largePod(name: string): object {
  const env = Array.from({ length: 40 }, (_, at) => ({
    name: `VARIABLE_${at}`,
    value: `${at}`.padStart(podBytes / 40, "v"),
  }));
  return {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name, labels: { app: "memory" } },
    spec: { containers: [{ name: "c", image: "busybox:1", env }] },
  };
}

async function memoryOf(pid: number, field: "VmRSS" | "VmHWM"): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  return Number(new RegExp(`${field}:\\s+(\\d+) kB`).exec(status)?.[1]) * 1024;
}
