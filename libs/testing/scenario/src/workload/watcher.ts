// Watches the written ConfigMaps as an informer does, and moves to the next server every few seconds.
import type { Host } from "../site/host.ts";
import type { Site } from "../site/site.ts";
import { demand, expect } from "../violation.ts";
import { ledgerPath } from "./write-log.ts";
import { selector, type Written } from "./writer.ts";

const path = `${ledgerPath}/configmaps?${selector}`;
const pauseSeconds = 0.5;
const catchUpSeconds = 30;
const gone = 410;

interface WatchEvent {
  readonly type: string;
  readonly object: Written & { readonly code?: number };
}

export class Watcher {
  readonly #site: Site;
  readonly #running: Promise<void>;
  #seen = new Set<string>();
  /** Undefined: it has to list. */
  #revision: number | undefined;
  #firstFault: string | undefined;
  #isStopped = false;

  constructor(site: Site) {
    this.#site = site;
    this.#running = this.#run();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  /** @param written all that exist, while nothing is written */
  check(written: ReadonlySet<string>): Promise<void> {
    const stored = new Set([...written].filter((name) => name.startsWith("configmap")));
    return this.#site.time.within(catchUpSeconds, "reads", async () => {
      demand(this.#firstFault === undefined, "reads", this.#firstFault ?? "");
      const different = [...stored, ...this.#seen].filter((name) => stored.has(name) !== this.#seen.has(name));
      expect(different.length === 0, `the watch and the store disagree on ${different.join(", ")}`);
    });
  }

  async #run(): Promise<void> {
    for (let turn = 0; !this.#isStopped; turn++) {
      const { servers, time } = this.#site;
      const server = servers[turn % servers.length];
      if (server !== undefined) await (this.#revision === undefined ? this.#list(server) : this.#watch(server));
      await time.sleep(pauseSeconds);
    }
  }

  async #list(server: Host): Promise<void> {
    const { statusCode, text } = await server.request("GET", path);
    if (statusCode !== 200) return;
    const list = JSON.parse(text) as Written & { items: Written[] };
    this.#seen = new Set(list.items.map(({ metadata }) => metadata.name));
    this.#revision = Number(list.metadata.resourceVersion);
  }

  async #watch(server: Host): Promise<void> {
    const { statusCode, text } = await server.request(
      "GET",
      `${path}&watch=1&timeoutSeconds=2&resourceVersion=${this.#revision}`,
    );
    if (statusCode === gone) this.#revision = undefined;
    if (statusCode !== 200) return;
    for (const line of text.split("\n").slice(0, -1)) this.#apply(JSON.parse(line) as WatchEvent, server);
  }

  #apply({ type, object }: WatchEvent, server: Host): void {
    if (type === "ERROR") {
      if (object.code === gone) this.#revision = undefined;
      return;
    }
    const { name, resourceVersion } = object.metadata;
    if (type !== "ADDED" || this.#seen.has(name) || Number(resourceVersion) <= (this.#revision ?? 0))
      this.#firstFault ??= `${server.name} sent ${type} ${name} at revision ${resourceVersion}, after ${this.#revision}`;
    this.#seen.add(name);
    this.#revision = Number(resourceVersion);
  }
}
