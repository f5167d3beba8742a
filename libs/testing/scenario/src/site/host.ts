// A machine with a server or an agent, as its operator sees it: a service, a command line and an API address.
import { assertDefined, messageOf } from "@triarch/base";
import type { Time } from "../time.ts";
import { expect } from "../violation.ts";
import type { Certificate, Fault, Machine, Process, Request, Response, Undo, World } from "../world.ts";
import type { Status } from "./status.ts";

export const ports = { api: 6443, kubelet: 10_250, guard: 10_261 } as const;
export const patienceSeconds = 180;
const commandSecondsMax = 420;
const stopSecondsMax = 90;
const outputPollSeconds = 0.2;
const requestTimeoutMs = 5_000;

export interface Surroundings {
  readonly world: World;
  readonly time: Time;
  readonly say: (line: string) => void;
}

export interface Period {
  readonly fromMs: number;
  /** Infinity while it lasts. */
  untilMs: number;
}

/** What the scenario has done to a host. "killed" and "stopped" refer to all of triarch's processes. */
export interface Trouble extends Period {
  readonly cause: Fault | { readonly kind: "killed" | "stopping" | "stopped" | "unready" | "reboot" | "crashed-guard" };
}

/** An exemption from promise 12, which a step gives to one host for as long as it acts on that. */
export interface Grant extends Period {
  readonly name: "removed" | "drained" | "rolled-out" | "runtime-restarted" | "restored";
  /** A restore exempts only the containers that have started since then. */
  readonly restoredToMs?: number | undefined;
}

export class Host {
  readonly machine: Machine;
  readonly role: "server" | "agent";
  readonly troubles: Trouble[] = [];
  readonly grants: Grant[] = [];
  readonly #around: Surroundings;
  #service: Process | undefined;
  /** The troubles that the next start ends. */
  readonly #endedByStart: (() => void)[] = [];
  /** Until the host has been ready once, a start repeats them. */
  #firstFlags: readonly string[] = [];

  constructor(machine: Machine, role: "server" | "agent", around: Surroundings) {
    this.machine = machine;
    this.role = role;
    this.#around = around;
  }

  get name(): string {
    return this.machine.name;
  }

  get url(): string {
    return `https://${this.machine.address}:${ports.api}`;
  }

  get isRunning(): boolean {
    return this.#service !== undefined && this.#service.exitCode === undefined;
  }

  get isReady(): boolean {
    return this.isRunning && this.output.includes(" is ready");
  }

  /** Of the service's latest start. */
  get output(): string {
    return this.#service?.output ?? "";
  }

  /** Does nothing if the service runs. */
  launch(...flags: string[]): void {
    if (this.isRunning) return;
    for (const end of this.#endedByStart.splice(0)) end();
    if (flags.length > 0 || this.output.includes(" is ready")) this.#firstFlags = flags;
    this.#service = this.machine.startService(this.role, this.#firstFlags);
    this.#around.say(
      `${this.name}$ triarch ${[this.role, ...this.#firstFlags].join(" ").replace(/triarch1:\S+/, "TOKEN")} &`,
    );
  }

  async start(...flags: string[]): Promise<void> {
    this.launch(...flags);
    const failure = (): string => `${this.name} is not ready: ${lastLines(this.output)}`;
    await this.#around.time.until(
      patienceSeconds,
      async () => expect(this.isReady || !this.isRunning, failure()),
      outputPollSeconds,
    );
    expect(this.isReady, failure());
  }

  async stop(): Promise<void> {
    if (this.#service === undefined || !this.isRunning) return;
    this.#around.say(`${this.name} is stopped`);
    this.#service.signal("SIGTERM");
    await this.#awaitExit(this.#service, stopSecondsMax).finally(this.#record({ kind: "stopping" }));
    this.#endedByStart.push(this.#record({ kind: "stopped" }));
  }

  async kill(): Promise<void> {
    this.#endedByStart.push(this.#record({ kind: "killed" }));
    await this.machine.killAll();
  }

  async inject(fault: Fault): Promise<Undo> {
    const end = this.#record(fault);
    const undo = await this.machine.inject(fault);
    return () => undo().then(end);
  }

  /** Records a trouble that `cause` brings about by itself. */
  async suffer(kind: "partition" | "reboot" | "crashed-guard", cause: () => Promise<void>): Promise<void> {
    const end = this.#record({ kind });
    await cause().finally(end);
  }

  /** The grant ends with the result's scope. */
  exempt(name: Grant["name"], restoredToMs?: number): Disposable {
    const { clock } = this.#around.world;
    const grant = { name, restoredToMs, fromMs: clock.monotonicMs(), untilMs: Infinity };
    this.grants.push(grant);
    return { [Symbol.dispose]: () => void (grant.untilMs = clock.monotonicMs()) };
  }

  /** Its containers are the operator's concern until it starts again. */
  noteRemoval(): void {
    const grant = this.exempt("removed");
    this.#endedByStart.push(() => grant[Symbol.dispose]());
  }

  /** Runs `triarch ARGS`, and kills it after `seconds`. */
  async attempt(args: readonly string[], seconds = commandSecondsMax): Promise<Process> {
    const command = this.machine.launch(args);
    await this.#awaitExit(command, seconds);
    return command;
  }

  /** Runs shell commands, which needs the lab. */
  async shell(text: string, variables: Readonly<Record<string, string>>): Promise<Process> {
    const command = assertDefined(this.machine.system, "the machine has a shell").shell(text, variables);
    await this.#awaitExit(command, commandSecondsMax);
    return command;
  }

  /** @returns its standard output. @throws Error unless it exits with 0 */
  async query(...args: string[]): Promise<string> {
    const { exitCode, stdout, output } = await this.attempt(args);
    expect(
      exitCode === 0,
      `\`triarch ${args.join(" ")}\` exited with ${exitCode} on ${this.name}: ${lastLines(output)}`,
    );
    return stdout.trim();
  }

  /** Like `query`, for a command that belongs in the trace. */
  triarch(...args: string[]): Promise<string> {
    this.#around.say(`${this.name}$ triarch ${args.join(" ")}`);
    return this.query(...args);
  }

  async status(): Promise<Status> {
    const { stdout, output } = await this.attempt(["status", "-o", "json"]);
    expect(stdout !== "", `${this.name} prints no status: ${lastLines(output)}`);
    return JSON.parse(stdout) as Status;
  }

  async certificate(name: string): Promise<Certificate> {
    const read = (extension: string): Promise<string> => this.machine.read(`data/pki/${name}.${extension}`);
    return { certificatePem: await read("crt"), keyPem: await read("key") };
  }

  /** To this server's API, as its administrator. A failed connection has the status code 0. */
  async request(method: Request["method"], path: string, body?: object): Promise<Response> {
    try {
      const credentials = { certificates: [await this.certificate("admin")] };
      return await this.#around.world.request({
        method,
        url: this.url + path,
        body,
        credentials,
        timeoutMs: requestTimeoutMs,
      });
    } catch (error) {
      return { statusCode: 0, text: messageOf(error) };
    }
  }

  /** @throws Error unless the request succeeds */
  async api<T>(method: Request["method"], path: string, body?: object): Promise<T> {
    const { statusCode, text } = await this.request(method, path, body);
    expect(statusCode >= 200 && statusCode < 300, `${method} ${path} on ${this.name}: ${statusCode} ${text}`);
    return JSON.parse(text) as T;
  }

  /** Creates the object unless it exists. */
  async ensure(path: string, object: object): Promise<void> {
    const { statusCode, text } = await this.request("POST", path, object);
    expect(statusCode === 201 || statusCode === 409, `POST ${path} on ${this.name}: ${statusCode} ${text}`);
  }

  /** @returns the function that records its end */
  #record(cause: Trouble["cause"]): () => void {
    const { clock } = this.#around.world;
    const trouble = { cause, fromMs: clock.monotonicMs(), untilMs: Infinity };
    this.troubles.push(trouble);
    return () => void (trouble.untilMs = clock.monotonicMs());
  }

  async #awaitExit(running: Process, seconds: number): Promise<void> {
    const timer = this.#around.world.timers.after(seconds * 1000, () => running.signal("SIGKILL"));
    await running.exited;
    timer.cancel();
  }
}

export function exemptAll(hosts: Iterable<Host>, name: Grant["name"], restoredToMs?: number): Disposable {
  const grants = new DisposableStack();
  for (const host of hosts) grants.use(host.exempt(name, restoredToMs));
  return grants;
}

export function lastLines(output: string): string {
  return output
    .trim()
    .split(/\s*\n\s*/)
    .slice(-4)
    .join(" / ");
}
