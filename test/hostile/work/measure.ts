// Sends one case to a server of its own process, and reports what its last request cost that server.
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Agent, request } from "undici";
import { until } from "../../support/until.ts";
import type { WorkCase, WorkRequest } from "./requests.ts";
import type { Cost } from "./server.ts";

const token = "sesame";
const responseTimeoutMs = 60_000;

export interface Measurement extends Cost {
  readonly statusCode: number;
  readonly requestBytes: number;
  readonly response: string;
}

export interface MeasuredServer {
  measure(work: WorkCase): Promise<Measurement>;
  close(): Promise<void>;
}

export async function startMeasuredServer(): Promise<MeasuredServer> {
  const dataDir = await mkdtemp(join(tmpdir(), "triarch-work-"));
  const child = fork(new URL("./server.ts", import.meta.url), [dataDir, token], { execArgv: ["--expose-gc"] });
  const exited = once(child, "exit");
  const [port] = (await once(child, "message")) as [number];
  const dispatcher = new Agent({ headersTimeout: responseTimeoutMs });
  const send = async ({
    method,
    path,
    headers,
    body,
  }: WorkRequest): Promise<{ statusCode: number; response: string }> => {
    const options = {
      method,
      dispatcher,
      headers: { authorization: `Bearer ${token}`, ...headers },
      body: body ?? null,
    };
    const response = await request(`http://127.0.0.1:${port}${path}`, options);
    return { statusCode: response.statusCode, response: await response.body.text() };
  };
  const probe = async (order: "start" | "read"): Promise<Cost> => {
    child.send(order);
    return ((await once(child, "message")) as [Cost])[0];
  };
  /** A custom resource is served a moment after its definition is stored. */
  const prepare = async (step: WorkRequest): Promise<void> => {
    const { statusCode, response } = await until(`${step.path} is served`, responseTimeoutMs, async () => {
      const result = await send(step);
      return result.statusCode === 404 ? undefined : result;
    });
    if (statusCode >= 300) throw new Error(`the setup ${step.method} ${step.path} failed: ${response.slice(0, 300)}`);
  };
  return {
    measure: async (work) => {
      const steps = [...work.requests()];
      const last = steps.pop();
      if (last === undefined) throw new Error(`the case "${work.name}" has no request`);
      for (const step of steps) await prepare(step);
      await probe("start");
      const result = await send(last);
      return { ...result, ...(await probe("read")), requestBytes: last.body?.length ?? last.path.length };
    },
    close: async () => {
      await dispatcher.destroy();
      child.kill("SIGKILL");
      await exited;
      await rm(dataDir, { recursive: true, force: true });
    },
  };
}
