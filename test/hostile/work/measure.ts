// Sends one case to a server of its own process, and reports what its last request cost that server.
import { fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Agent, request } from "undici";
import { until } from "../../support/until.ts";
import type { WorkCase, WorkRequest } from "./requests.ts";
import type { Cost, Order } from "./server.ts";
import { startCatalogueWebhook } from "./webhook.ts";

const token = "sesame";
const responseTimeoutMs = 60_000;

interface Reply {
  readonly statusCode: number;
  readonly response: string;
}

export interface Measurement extends Cost, Reply {
  readonly requestBytes: number;
}

export interface MeasuredServer {
  measure(work: WorkCase): Promise<Measurement>;
  send(request: WorkRequest): Promise<Reply>;
  /** Repeats the request while it gets 404. A custom resource is served a moment after its definition is stored. */
  sendWhenServed(request: WorkRequest): Promise<Reply>;
  /** Like `sendWhenServed`, but the request must succeed. */
  prepare(request: WorkRequest): Promise<void>;
  probe(order: Order): Promise<Cost>;
  /** The main thread's CPU time, which can be read while the thread is busy. */
  threadCpuMs(): number;
  close(): Promise<void>;
}

export async function startMeasuredServer(): Promise<MeasuredServer> {
  const dataDir = await mkdtemp(join(tmpdir(), "triarch-work-"));
  const child = fork(new URL("./server.ts", import.meta.url), [dataDir, token], {
    execArgv: ["--expose-gc", "--disable-warning=ExperimentalWarning"],
  });
  const exited = once(child, "exit");
  const [port] = (await once(child, "message")) as [number];
  const webhook = await startCatalogueWebhook();
  const dispatcher = new Agent({ headersTimeout: responseTimeoutMs });
  const send = async ({ method, path, headers, body }: WorkRequest): Promise<Reply> => {
    const options = {
      method,
      dispatcher,
      headers: { authorization: `Bearer ${token}`, ...headers },
      body: body ?? null,
    };
    const response = await request(`http://127.0.0.1:${port}${path}`, options);
    return { statusCode: response.statusCode, response: await response.body.text() };
  };
  const probes: ((cost: Cost) => void)[] = [];
  child.on("message", (cost: Cost) => probes.shift()?.(cost));
  const probe = (order: Order): Promise<Cost> =>
    new Promise((resolve, reject) => {
      probes.push(resolve);
      child.send(order, (error) => error !== null && reject(error));
    });
  const sendWhenServed = (step: WorkRequest): Promise<Reply> =>
    until(`${step.path.slice(0, 200)} is served`, responseTimeoutMs, async () => {
      const result = await send(step);
      return result.statusCode === 404 ? undefined : result;
    });
  const prepare = async (step: WorkRequest): Promise<void> => {
    const { statusCode, response } = await sendWhenServed(step);
    if (statusCode >= 300) throw new Error(`the setup ${step.method} ${step.path} failed: ${response.slice(0, 300)}`);
  };
  return {
    send,
    sendWhenServed,
    prepare,
    probe,
    threadCpuMs: () => Number.parseInt(readFileSync(`/proc/${child.pid}/schedstat`, "utf8")) / 1e6,
    measure: async (work) => {
      const steps = [...work.requests(webhook.clientConfig)];
      const last = steps.pop();
      if (last === undefined) throw new Error(`the case "${work.name}" has no request`);
      for (const step of steps) await prepare(step);
      await probe("start");
      const result = await send(last);
      return { ...result, ...(await probe("read")), requestBytes: last.body?.length ?? last.path.length };
    },
    close: async () => {
      await dispatcher.destroy();
      webhook.close();
      child.kill("SIGKILL");
      await exited;
      await rm(dataDir, { recursive: true, force: true });
    },
  };
}
