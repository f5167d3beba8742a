// The target of the hostile input: a `triarch api` process on plain HTTP, so that every byte arrives unchanged. After
// each attack the server must be running, must serve requests, and must be within its memory limit.
import { readdir, readFile } from "node:fs/promises";
import { connect } from "node:net";
import t, { type Test } from "tap";
import { Agent, request } from "undici";
import { adminToken, startApiProcess } from "../support/api-process.ts";
import { post, type WorkRequest } from "./work/requests.ts";

/** The limit on the server's peak resident memory. */
const peakMemoryMax = 768 * 1024 * 1024;
/** The deadline for a response. It is a loose bound for a loaded machine, not a performance target. */
const responseTimeoutMs = 25_000;

export type Attack = Partial<WorkRequest> & { readonly path: string };
type Rejects = (what: string, attack: Attack, ...codes: number[]) => Promise<void>;

export interface TargetResponse {
  readonly statusCode: number;
  readonly text: string;
  readonly status: {
    readonly kind?: string;
    readonly reason?: string;
    readonly message?: string;
    readonly code?: number;
  };
}

export interface Target {
  readonly port: number;
  readonly send: (attack: Attack) => Promise<TargetResponse>;
  /** Sends raw bytes on a new connection. @returns everything received until the server closed it */
  readonly sendRaw: (bytes: string | Uint8Array) => Promise<string>;
  /** Adds a test, after which the server must accept a write and be within its memory limit. */
  readonly test: (name: string, steps: (given: { t: Test; rejects: Rejects }) => Promise<void>) => void;
}

export const maps = "/api/v1/namespaces/default/configmaps";
export const authorization = `Bearer ${adminToken}`;

export async function startTarget(): Promise<Target> {
  t.setTimeout(120_000);
  const server = await startApiProcess("--plain-http");
  const agent = new Agent({ headersTimeout: responseTimeoutMs, bodyTimeout: responseTimeoutMs });
  t.teardown(async () => {
    await agent.destroy();
    await server.close();
  });
  const target: Target = {
    port: server.port,
    send: (attack) => send(server.url, agent, attack),
    sendRaw: (bytes) => sendRaw(server.port, bytes),
    test: (name, steps) =>
      void t.test(name, async (t) => {
        await steps({
          t,
          rejects: async (what, attack, ...codes) => isRejection(t, what, await target.send(attack), codes),
        });
        const made = await target.send(post(maps, { metadata: { generateName: "alive-" } }));
        t.equal(made.statusCode, 201, "it still serves");
        const peak = await peakMemory(server.pid);
        t.ok(peak <= peakMemoryMax, `it had at most ${Math.round(peak / 1024 / 1024)} MiB`);
      }),
  };
  return target;
}

/** @throws AssertionError through `t` unless the response has one of `codes` and a Status with the reason */
function isRejection(t: Test, what: string, res: TargetResponse, codes: readonly number[]): void {
  const detail = `${what}: ${res.statusCode} ${res.status.reason ?? ""} ${res.status.message ?? res.text}`;
  t.ok(codes.includes(res.statusCode), detail.slice(0, 200));
  t.match(res.status, { kind: "Status", status: "Failure", code: res.statusCode, message: /./ }, `${what}: a Status`);
}

async function send(url: string, dispatcher: Agent, attack: Attack): Promise<TargetResponse> {
  const { method = "GET", path, body, headers = {} } = attack;
  const res = await request(url + path, {
    method,
    dispatcher,
    headers: { authorization, ...headers },
    ...(body === undefined ? {} : { body }),
  });
  const text = await res.body.text();
  return { statusCode: res.statusCode, text, status: parsed(text) };
}

function parsed(text: string): TargetResponse["status"] {
  try {
    return JSON.parse(text) as TargetResponse["status"];
  } catch {
    return {};
  }
}

function sendRaw(port: number, bytes: string | Uint8Array): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, "127.0.0.1");
    let got = "";
    socket.setEncoding("latin1").on("data", (text: string) => (got += text));
    socket.setTimeout(responseTimeoutMs, () =>
      socket.destroy(new Error(`no end within ${responseTimeoutMs} ms: ${got}`)),
    );
    // A server that rejects a request may reset the connection without reading the rest.
    socket.once("error", (error: NodeJS.ErrnoException) =>
      error.code === "ECONNRESET" || error.code === "EPIPE" ? resolve(got) : reject(error),
    );
    socket.once("close", () => resolve(got));
    socket.write(bytes);
  });
}

/** VmHWM of the program and its children, in bytes. 0 if the system does not report it. */
async function peakMemory(pid: number): Promise<number> {
  const all = [pid, ...(await childrenOf(pid))];
  const peaks = await Promise.all(
    all.map(async (child) => {
      const text = await readFile(`/proc/${child}/status`, "utf8").catch(() => "");
      return Number(/VmHWM:\s+(\d+) kB/.exec(text)?.[1] ?? 0) * 1024;
    }),
  );
  return Math.max(0, ...peaks);
}

async function childrenOf(pid: number): Promise<readonly number[]> {
  const tasks = await readdir(`/proc/${pid}/task`).catch(() => []);
  const lists = await Promise.all(
    tasks.map((task) => readFile(`/proc/${pid}/task/${task}/children`, "utf8").catch(() => "")),
  );
  return lists.flatMap((list) => list.split(" ").filter(Boolean).map(Number));
}
