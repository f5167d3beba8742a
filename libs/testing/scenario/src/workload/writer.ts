// Creates ConfigMaps and Secrets on each server in turn, and reads each from the next server.
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand } from "../violation.ts";
import { ledgerPath } from "./write-log.ts";

const pauseSeconds = { real: 0.3, slow: 0.6 };
const resources = ["configmaps", "secrets"];
const failuresKept = 20;
const labels = { written: "yes" };
export const selector = "labelSelector=written";

export interface Written {
  readonly metadata: { readonly name: string; readonly resourceVersion: string };
  readonly data?: { readonly value?: string };
}

/** The names of the written objects that the server has. */
export async function readWrites(server: Host): Promise<Set<string>> {
  const names = new Set<string>();
  for (const resource of resources) {
    const { items } = await server.api<{ items: Written[] }>("GET", `${ledgerPath}/${resource}?${selector}`);
    for (const { metadata, data } of items) {
      demand(data?.value === btoa(metadata.name), "writes", `${metadata.name} has another value on ${server.name}`);
      names.add(metadata.name);
    }
  }
  return names;
}

export class Writer {
  acknowledged = 0;
  /** The longest time without an acknowledgement since `start`. */
  longestPauseSeconds = 0;
  /** The first writes since `start` that have failed on a server to which the scenario had done nothing. */
  failures: string[] = [];
  readonly #site: Site;
  readonly #staleReads: string[] = [];
  #isWanted = false;
  #running = Promise.resolve();

  constructor(site: Site) {
    this.#site = site;
  }

  get isRunning(): boolean {
    return this.#isWanted;
  }

  start(): void {
    if (this.#isWanted) return;
    this.#isWanted = true;
    this.longestPauseSeconds = 0;
    this.failures = [];
    this.#running = this.#run();
  }

  stop(): Promise<void> {
    this.#isWanted = false;
    return this.#running;
  }

  checkReads(): void {
    demand(this.#staleReads.length === 0, "reads", this.#staleReads.join("; "));
  }

  async #run(): Promise<void> {
    const { time, topology } = this.#site;
    let lastSeconds = time.seconds;
    for (let turn = 0; this.#isWanted; turn++) {
      const isAcknowledged = await this.#write(turn);
      this.longestPauseSeconds = Math.max(this.longestPauseSeconds, time.seconds - lastSeconds);
      if (isAcknowledged) lastSeconds = time.seconds;
      await time.sleep(pauseSeconds[topology.pace]);
    }
  }

  async #write(turn: number): Promise<boolean> {
    const { servers, model, time } = this.#site;
    const [server, reader] = [servers[turn % servers.length], servers[(turn + 1) % servers.length]];
    if (server === undefined || reader === undefined) return false;
    const kind = turn % 5 === 0 ? "secret" : "configmap";
    const name = this.#site.newName(kind);
    const path = `${ledgerPath}/${kind}s`;
    model.writes.sent(name);
    const wasReady = server.isReady;
    const created = await server.request("POST", path, { metadata: { name, labels }, data: { value: btoa(name) } });
    if (created.statusCode !== 201) {
      const isSpared = wasReady && server.isReady && server.troubles.every(({ untilMs }) => untilMs !== Infinity);
      // A renewal may replace the key after the certificate was read. TLS then rejects the pair, and nothing is sent.
      const wasSent = !created.text.includes("key values mismatch");
      if (isSpared && wasSent && this.failures.length < failuresKept)
        this.failures.push(`${server.name} at ${time.seconds.toFixed(1)} s: ${created.statusCode} ${created.text}`);
      return false;
    }
    model.writes.acknowledged(name, time.seconds);
    this.acknowledged++;
    if ((await reader.request("GET", `${path}/${name}`)).statusCode === 404)
      this.#staleReads.push(`${reader.name} did not find ${name}, which ${server.name} had acknowledged`);
    return true;
  }
}
