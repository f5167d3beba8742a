// Follows the ConfigMaps of kube-system that configure DNS. The last valid content of each is kept on disk, so that
// internal names do not go to public servers after a restart while the API servers are down.
import { mkdir, readFile, rename, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { ConfigMap } from "@triarch/apimachinery";
import { decodeText } from "@triarch/base";
import { createInformer, type Informer, resourceRefs } from "@triarch/client";
import {
  ForwardingConfigError,
  loadCustomConfig,
  parseForwardingConfig,
  type CustomConfig,
  type ForwardingConfig,
} from "@triarch/dns";
import { systemPlatform } from "@triarch/platform";
import type { ProxyContext } from "./context.ts";

type Data = Readonly<Record<string, string>>;

interface DnsSource<Config> {
  readonly name: string;
  readonly fileName: string;
  /** In effect without the ConfigMap. */
  readonly empty: Config;
  /** @throws ForwardingConfigError */
  readonly parse: (...input: Parameters<typeof parseForwardingConfig>) => Config | Promise<Config>;
  readonly ignored?: (config: Config) => readonly string[] | undefined;
}

const namespace = "kube-system";

/** Stub domains and upstream servers. */
export const kubeDnsSource: DnsSource<ForwardingConfig> = {
  name: "kube-dns",
  fileName: "dns-forwarding.json",
  empty: { stubDomains: new Map(), upstreams: [] },
  parse: parseForwardingConfig,
};

/** Host entries, wildcards, rewrites and zones. */
export const customSource: DnsSource<CustomConfig | undefined> = {
  name: "coredns-custom",
  fileName: "dns-custom.json",
  empty: undefined,
  parse: loadCustomConfig,
  ignored: (config) => config?.ignored,
};

export class DnsConfigMap<Config> {
  config: Config;
  readonly #source: DnsSource<Config>;
  readonly #context: ProxyContext;
  readonly #informer: Informer<ConfigMap>;
  #synced = false;
  /** The version that was examined last, so that neither a large nor an invalid one is parsed at each sync. */
  #examined: { readonly configMap: ConfigMap | undefined } | undefined;
  /** The JSON of the data in `config`, and of the data on disk; undefined until the disk has been read. */
  #applied = "{}";
  #saved: string | undefined;

  /** Does not wait for the API, which rejects the watch until the servers have been upgraded. */
  constructor(context: ProxyContext, source: DnsSource<Config>, changed: () => void) {
    const { client, component } = context;
    const { clock, rng, logger, signal } = component;
    const select = { namespace, fieldSelector: `metadata.name=${source.name}` };
    this.config = source.empty;
    this.#source = source;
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
    const configMap = this.#informer.lister.get(`${namespace}/${this.#source.name}`);
    if (this.#examined === undefined || this.#examined.configMap !== configMap) await this.#examine(configMap);
    this.#examined = { configMap };
    await this.#save().catch((error: unknown) => {
      this.#context.component.logger.warn({ error }, "failed to save the DNS configuration");
    });
    return this.#applied !== before;
  }

  async #examine(configMap: ConfigMap | undefined): Promise<void> {
    const { name, ignored } = this.#source;
    const object = { apiVersion: "v1", kind: "ConfigMap", namespace, name, uid: configMap?.metadata?.uid ?? "" };
    const report = (reason: string, messages: readonly string[]): void =>
      this.#context.problems.report(
        `dns ${name}`,
        messages.map((message) => ({ object, reason, message })),
      );
    try {
      await this.#apply(textOf(configMap));
      report("UnsupportedDNSConfig", ignored?.(this.config) ?? []);
    } catch (error) {
      if (!(error instanceof ForwardingConfigError)) throw error;
      report("InvalidDNSConfig", [`DNS keeps its previous configuration: ${error.message}`]);
    }
  }

  async #apply(data: Data): Promise<void> {
    const text = JSON.stringify(data);
    if (text === this.#applied) return;
    const { clusterDomain: domain, clusterDns: serverIps } = this.#context.flags;
    this.config = await this.#source.parse(data, { domain, serverIps });
    this.#applied = text;
  }

  async #load(): Promise<string> {
    const { flags, component } = this.#context;
    if (flags.stateDir === undefined) return this.#applied;
    try {
      const text = await readFile(join(flags.stateDir, this.#source.fileName), "utf8");
      const file = JSON.parse(text) as { readonly formatVersion: number; readonly data: Data };
      if (file.formatVersion !== 1) throw new Error(`unknown format version ${file.formatVersion}`);
      await this.#apply(file.data);
    } catch (error) {
      const isMissing = (error as NodeJS.ErrnoException).code === "ENOENT";
      if (!isMissing) component.logger.warn({ error }, "ignoring the saved DNS configuration");
    }
    return this.#applied;
  }

  async #save(): Promise<void> {
    const { stateDir } = this.#context.flags;
    if (stateDir === undefined || this.#saved === this.#applied) return;
    const file = join(stateDir, this.#source.fileName);
    await mkdir(stateDir, { recursive: true, mode: 0o700 });
    await writeFile(`${file}.new`, `{"formatVersion":1,"data":${this.#applied}}`, { mode: 0o600, flush: true });
    await rename(`${file}.new`, file);
    this.#saved = this.#applied;
  }
}

/** kubectl puts a file that is not UTF-8, such as one in UTF-16, into `binaryData`. */
function textOf({ data, binaryData = {} }: ConfigMap = {}): Data {
  const decoded = Object.entries(binaryData).map(([key, base64]) => {
    try {
      return [key, decodeText(Buffer.from(base64, "base64"))] as const;
    } catch (cause) {
      throw new ForwardingConfigError(`${key} is not text; save it as UTF-8`, { cause });
    }
  });
  return { ...Object.fromEntries(decoded), ...data };
}
