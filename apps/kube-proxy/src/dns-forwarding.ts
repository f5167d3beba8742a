// Follows the ConfigMap kube-system/kube-dns, which names stub domains and upstream servers. Its last valid content is kept
// on disk, so that internal names do not go to public servers after a restart while the API servers are down.
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ConfigMap } from "@triarch/apimachinery";
import { resourceRefs } from "@triarch/client/internal";
import { ForwardingConfigError, parseForwardingConfig, type ForwardingConfig } from "@triarch/dns";
import { createInformer, type Informer } from "@triarch/informer/internal";
import { systemPlatform } from "@triarch/platform";
import type { ProxyContext } from "./context.ts";

type Data = Readonly<Record<string, string>>;

const source = { namespace: "kube-system", name: "kube-dns" };
const fileName = "dns-forwarding.json";

export class DnsForwarding {
  config: ForwardingConfig = { stubDomains: new Map(), upstreams: [] };
  readonly #context: ProxyContext;
  readonly #informer: Informer<ConfigMap>;
  #synced = false;
  /** The JSON of the data in `config`, and of the data on disk; undefined until the disk has been read. */
  #applied = "{}";
  #saved: string | undefined;

  /** Does not wait for the API, which rejects the watch until the servers have been upgraded. */
  constructor(context: ProxyContext, changed: () => void) {
    const { client, component } = context;
    const { clock, rng, logger, signal } = component;
    const select = { namespace: source.namespace, fieldSelector: `metadata.name=${source.name}` };
    this.#context = context;
    this.#informer = createInformer<ConfigMap>(
      { client, clock, rng, logger, ref: resourceRefs.configMaps, select },
      { platform: systemPlatform },
    );
    this.#informer.onChange(changed);
    this.#informer.start(signal).then(
      () => {
        this.#synced = true;
        changed();
      },
      (error: unknown) => {
        if (!signal.aborted) logger.error({ error }, "stopped watching the DNS configuration");
      },
    );
  }

  /** Invalid content is reported, and the last valid one stays in effect. @returns whether `config` changed */
  async update(): Promise<boolean> {
    const before = this.#applied;
    this.#saved ??= await this.#load();
    if (!this.#synced) return this.#applied !== before;
    const configMap = this.#informer.lister.get(`${source.namespace}/${source.name}`);
    const object = { apiVersion: "v1", kind: "ConfigMap", ...source, uid: configMap?.metadata?.uid ?? "" };
    try {
      this.#apply(configMap?.data ?? {});
      this.#context.problems.report("dns", []);
    } catch (error) {
      if (!(error instanceof ForwardingConfigError)) throw error;
      const message = `DNS keeps its previous configuration: ${error.message}`;
      this.#context.problems.report("dns", [{ object, reason: "InvalidDNSConfig", message }]);
    }
    await this.#save().catch((error: unknown) => {
      this.#context.component.logger.warn({ error }, "failed to save the DNS configuration");
    });
    return this.#applied !== before;
  }

  #apply(data: Data): void {
    const text = JSON.stringify(data);
    if (text === this.#applied) return;
    const { clusterDomain: domain, clusterDns: serverIps } = this.#context.flags;
    this.config = parseForwardingConfig(data, { domain, serverIps });
    this.#applied = text;
  }

  async #load(): Promise<string> {
    const { flags, component } = this.#context;
    if (flags.stateDir === undefined) return this.#applied;
    try {
      const text = await readFile(join(flags.stateDir, fileName), "utf8");
      const file = JSON.parse(text) as { readonly formatVersion: number; readonly data: Data };
      if (file.formatVersion !== 1) throw new Error(`unknown format version ${file.formatVersion}`);
      this.#apply(file.data);
    } catch (error) {
      const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
      if (!isMissing) component.logger.warn({ error }, "ignoring the saved DNS configuration");
    }
    return this.#applied;
  }

  async #save(): Promise<void> {
    const { stateDir } = this.#context.flags;
    if (stateDir === undefined || this.#saved === this.#applied) return;
    const file = join(stateDir, fileName);
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    await writeFile(`${file}.new`, `{"formatVersion":1,"data":${this.#applied}}`, { mode: 0o600, flush: true });
    await rename(`${file}.new`, file);
    this.#saved = this.#applied;
  }
}
