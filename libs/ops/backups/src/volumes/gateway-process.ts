// The API thread's handle on its gateway, which starts with the first request and exits when it is idle.
// It is a process, because the threads of a process share one pool for file calls, which a share that hangs would fill.
import type { ChildProcessWithoutNullStreams } from "node:child_process";
import type { Agent, ClientRequest, IncomingMessage, OutgoingHttpHeaders } from "node:http";
import type { Readable } from "node:stream";
import { json } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { StatusError, type FailureStatus } from "@triarch/apimachinery";
import { messageOf } from "@triarch/base";
import type { Platform, PlatformTimer } from "@triarch/platform";
import { orderHeader, rejection, resticPath, silenceMsMax, type GatewayCalls, type ResticOrder } from "./orders.ts";

interface Running {
  readonly child: ChildProcessWithoutNullStreams;
  readonly agent: Agent;
  readonly socketPath: Promise<string>;
}

interface Sent {
  readonly method: string;
  readonly path: string;
  readonly headers: OutgoingHttpHeaders;
  readonly body: Readable | string | undefined;
  readonly signal: AbortSignal;
}

const idleMsMax = 30_000;
const startMsMax = 30_000;
const exitMsMax = 5_000;
const nodeFlags = ["--max-semi-space-size=2", "--max-old-space-size=256"];
/** Each upload to a directory holds one while it syncs. */
const fileThreads = 16;
const stderrLengthMax = 500;

export class GatewayProcess {
  readonly #platform: Platform;
  readonly #program: URL;
  #running: Running | undefined;
  #idle: PlatformTimer | undefined;
  #requestCount = 0;
  #isClosed = false;

  /** @param program calls `runVolumeGateway` */
  constructor(platform: Platform, program: URL) {
    this.#platform = platform;
    this.#program = program;
  }

  /** @throws StatusError */
  async call<Name extends keyof GatewayCalls>(
    name: Name,
    order: Parameters<GatewayCalls[Name]>[0],
    signal: AbortSignal,
  ): Promise<Awaited<ReturnType<GatewayCalls[Name]>>> {
    const response = await this.#send({
      method: "POST",
      path: `/${name}`,
      headers: {},
      body: JSON.stringify(order),
      signal,
    });
    const result = await json(response).catch(unavailable);
    if (response.statusCode !== 200) throw new StatusError(result as FailureStatus);
    return result as Awaited<ReturnType<GatewayCalls[Name]>>;
  }

  /** The signal also ends the response. @throws StatusError 503 */
  restic(order: ResticOrder, { headers, ...sent }: Omit<Sent, "path">): Promise<IncomingMessage> {
    const ordered = { ...headers, [orderHeader]: encodeURIComponent(JSON.stringify(order)) };
    return this.#send({ ...sent, path: resticPath, headers: ordered });
  }

  close(): void {
    this.#isClosed = true;
    this.#stop();
  }

  async #send({ method, path, headers, body, signal }: Sent): Promise<IncomingMessage> {
    if (this.#isClosed) throw rejection(503, "the server is stopping");
    const { agent, socketPath } = (this.#running ??= this.#start());
    this.#idle?.cancel();
    this.#requestCount += 1;
    let request: ClientRequest;
    try {
      const options = { method, path, headers, agent, signal, socketPath: await socketPath };
      request = this.#platform.network.request("http://gateway", options);
    } catch (error) {
      this.#release();
      return unavailable(error);
    }
    request.once("close", () => this.#release());
    if (path === resticPath) request.setTimeout(silenceMsMax, () => request.destroy(new Error("the transfer stalled")));
    if (typeof body === "object") body.pipe(request);
    else request.end(body);
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.once("response", resolve).on("error", reject);
    }).catch(unavailable);
    // The rest of a rejected upload is discarded.
    if (typeof body === "object" && !request.writableEnded) {
      body.unpipe(request).resume();
      response.once("end", () => request.destroy());
    }
    return response.on("error", () => undefined); // Its reader has a listener of its own, if it has begun.
  }

  #release(): void {
    this.#requestCount -= 1;
    if (this.#requestCount === 0) this.#idle = this.#platform.timers.after(idleMsMax, () => this.#stop()).unref();
  }

  #start(): Running {
    const { programs, network, timers } = this.#platform;
    const env = { ...this.#platform.process.env, UV_THREADPOOL_SIZE: String(fileThreads) };
    const child = programs.spawn(process.execPath, [...nodeFlags, fileURLToPath(this.#program)], { env });
    const listening = Promise.withResolvers<string>();
    const running = { child, agent: network.createHttpAgent({ keepAlive: true }), socketPath: listening.promise };
    const fail = (why: string): void => {
      listening.reject(new Error(why));
      if (this.#running === running) this.#stop();
    };
    const late = timers.after(startMsMax, () => fail(`it did not start within ${startMsMax / 1000} s`)).unref();
    let stderr = "";
    child.stdin.on("error", () => undefined); // It has exited already.
    child.stderr.on("data", (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-stderrLengthMax)));
    child.stdout.once("data", (line: Buffer) => {
      late.cancel();
      listening.resolve(line.toString().trim());
    });
    child.on("error", (error) => fail(error.message)).once("exit", () => fail(`it has exited: ${stderr.trim()}`));
    return running;
  }

  #stop(): void {
    if (this.#running === undefined) return;
    const { child, agent } = this.#running;
    this.#running = undefined;
    agent.destroy();
    child.stdin.end();
    if (child.pid !== undefined) this.#platform.timers.after(exitMsMax, () => void child.kill("SIGKILL")).unref();
  }
}

function unavailable(error: unknown): never {
  throw rejection(503, `the server's gateway to the backups has failed: ${messageOf(error)}`);
}
