// Reads a master's YAML configuration file: its name, addresses, certificates and options. Every error names the
// offending key.
import { dirname, resolve } from "node:path";
import { parseTokenFile } from "@triarch/auth";
import { decodeText } from "@triarch/base";
import { parseYaml } from "@triarch/config-file";
import type { Platform } from "@triarch/platform";
import { parseListenAddress, UsageError } from "../usage-error.ts";
import type { MasterOptions } from "./master.ts";
import { readSecurity } from "./security-config.ts";
import { readStoreTuning } from "./store-config.ts";

/** One map of the configuration file. */
export type Section = Readonly<Record<string, unknown>>;

/** Reads the file and the files that it refers to. @throws UsageError, or Error if a file cannot be read */
export async function readConfig(platform: Platform, file: string): Promise<Omit<MasterOptions, "logLevels">> {
  const root = section(parseText(await readNamed(platform, file, "--config"), file), file);
  const at = (path: string): string => resolve(dirname(file), path);
  const reader = new ConfigReader(platform, file, at);
  reader.only(root, "", [
    "name",
    "dataDir",
    "clusterToken",
    "initialCluster",
    "clusterId",
    "join",
    "api",
    "serviceAccounts",
    "oidc",
    "authentication",
    "authorization",
    "admission",
    "encryption",
    "kubeletClient",
    "frontProxy",
    "etcd",
    "peer",
    "serviceCidr",
    "defaultTolerationSeconds",
    "flowControl",
    "audit",
    "manifestsDir",
    "store",
  ]);
  const api = reader.section(root, "api", ["listen", "advertise", "certFile", "keyFile", "clientCaFile", "tokenFile"]);
  const peer = reader.section(root, "peer", ["listen", "certFile", "keyFile", "caFile", "urlsFile"]);
  const etcd =
    root["etcd"] === undefined
      ? undefined
      : reader.section(root, "etcd", ["listen", "certFile", "keyFile", "clientCaFile"]);
  const kubelet =
    root["kubeletClient"] === undefined
      ? undefined
      : reader.section(root, "kubeletClient", ["certFile", "keyFile", "caFile"]);
  const flowControl = root["flowControl"] === undefined ? {} : reader.section(root, "flowControl", ["seatsTotal"]);
  const advertise = reader.optionalText(api, "api.advertise");
  const manifestsDir = reader.optionalText(root, "manifestsDir");
  const tokenFile = reader.optionalText(api, "api.tokenFile");
  return {
    name: reader.text(root, "name"),
    dataDir: at(reader.text(root, "dataDir")),
    clusterToken: reader.text(root, "clusterToken"),
    initialCluster: reader.members(root),
    clusterId: reader.id(root, "clusterId"),
    join: reader.join(root),
    listen: reader.texts(api, "api.listen").map((text) => parseListenAddress(text, "api.listen")),
    tls: {
      certificatePem: await reader.file(api, "api.certFile"),
      keyPem: await reader.file(api, "api.keyFile"),
      clientCaPem: await reader.file(api, "api.clientCaFile"),
    },
    advertise: advertise === undefined ? undefined : parseListenAddress(advertise, "api.advertise"),
    tokens:
      tokenFile === undefined
        ? []
        : parseTokenFile(await readNamed(platform, at(tokenFile), "api.tokenFile"), tokenFile),
    kubeletClient:
      kubelet === undefined
        ? undefined
        : {
            certificatePem: await reader.file(kubelet, "kubeletClient.certFile"),
            keyPem: await reader.file(kubelet, "kubeletClient.keyFile"),
            caPem: kubelet["caFile"] === undefined ? undefined : await reader.file(kubelet, "kubeletClient.caFile"),
          },
    frontProxy: await reader.frontProxy(root),
    peer: {
      listen: parseListenAddress(reader.text(peer, "peer.listen"), "peer.listen"),
      urlsFile: peer["urlsFile"] === undefined ? undefined : at(reader.text(peer, "peer.urlsFile")),
      tls: {
        cert: await reader.file(peer, "peer.certFile"),
        key: await reader.file(peer, "peer.keyFile"),
        ca: await reader.file(peer, "peer.caFile"),
      },
    },
    etcd:
      etcd === undefined
        ? undefined
        : {
            listen: parseListenAddress(reader.text(etcd, "etcd.listen"), "etcd.listen"),
            tls: {
              cert: await reader.file(etcd, "etcd.certFile"),
              key: await reader.file(etcd, "etcd.keyFile"),
              clientCa: await reader.file(etcd, "etcd.clientCaFile"),
            },
          },
    serviceCidr: reader.optionalText(root, "serviceCidr") ?? "10.96.0.0/16",
    defaultTolerationSeconds: reader.optionalCount(root, "defaultTolerationSeconds"),
    seatsTotal: reader.optionalCount(flowControl, "flowControl.seatsTotal"),
    audit: await reader.audit(root),
    manifests: manifestsDir === undefined ? undefined : { directory: at(manifestsDir) },
    ...(await readSecurity(platform, reader, root)),
    tuning: readStoreTuning(platform, root["store"], file, at),
  };
}

/** Reads typed values and names the key in every error. */
export class ConfigReader {
  readonly #platform: Platform;
  readonly #file: string;
  readonly #at: (path: string) => string;

  constructor(platform: Platform, file: string, at: (path: string) => string) {
    this.#platform = platform;
    this.#file = file;
    this.#at = at;
  }

  /** Rejects unknown keys, so that a misspelled option is not silently ignored. */
  only(given: Section, path: string, known: readonly string[]): void {
    for (const key of Object.keys(given)) {
      if (!known.includes(key))
        this.fail(path === "" ? key : `${path}.${key}`, `is not known; known are ${known.join(", ")}`);
    }
  }

  section(root: Section, key: string, known: readonly string[]): Section {
    const found = section(root[key], `${this.#file}: ${key}`);
    this.only(found, key, known);
    return found;
  }

  text(given: Section, path: string): string {
    return this.optionalText(given, path) ?? this.fail(path, "is missing");
  }

  optionalText(given: Section, path: string): string | undefined {
    const value = given[lastOf(path)];
    if (value === undefined) return undefined;
    return typeof value === "string" && value !== "" ? value : this.fail(path, "must be a non-empty string");
  }

  optionalCount(given: Section, path: string): number | undefined {
    const value = given[lastOf(path)];
    if (value === undefined) return undefined;
    return typeof value === "number" && Number.isSafeInteger(value) && value > 0
      ? value
      : this.fail(path, "must be a whole number above 0");
  }

  texts(given: Section, path: string): readonly string[] {
    const value = given[lastOf(path)];
    const list: readonly unknown[] = Array.isArray(value) ? value : [value];
    if (list.length === 0) return this.fail(path, "is empty");
    return list.map((item) =>
      typeof item === "string" ? item : this.fail(path, "must be a string or a list of strings"),
    );
  }

  async file(given: Section, path: string): Promise<string> {
    return readNamed(this.#platform, this.#at(this.text(given, path)), `${this.#file}: ${path}`);
  }

  members(root: Section): MasterOptions["initialCluster"] {
    const cluster = section(root["initialCluster"], `${this.#file}: initialCluster`);
    return Object.entries(cluster).map(([name, value]) => {
      const path = `initialCluster.${name}`;
      const member = section(value, `${this.#file}: ${path}`);
      this.only(member, path, ["peerUrl", "clientUrl", "id"]);
      return {
        name,
        id: this.id(member, `${path}.id`),
        peerUrl: this.text(member, `${path}.peerUrl`),
        clientUrl: this.optionalText(member, `${path}.clientUrl`),
      };
    });
  }

  /** Without this section, aggregated API servers do not receive the user's identity. */
  async frontProxy(root: Section): Promise<MasterOptions["frontProxy"]> {
    if (root["frontProxy"] === undefined) return undefined;
    const given = this.section(root, "frontProxy", ["certFile", "keyFile", "caFile"]);
    return {
      certificatePem: await this.file(given, "frontProxy.certFile"),
      keyPem: await this.file(given, "frontProxy.keyFile"),
      caPem: await this.file(given, "frontProxy.caFile"),
    };
  }

  /** Undefined: no audit log is kept. */
  async audit(root: Section): Promise<MasterOptions["audit"]> {
    if (root["audit"] === undefined) return undefined;
    const given = this.section(root, "audit", ["policyFile", "logFile", "maxSizeMegabytes", "maxBackups"]);
    const { readAuditPolicy } = await import("../audit/policy.ts");
    return {
      policy: readAuditPolicy(
        await this.file(given, "audit.policyFile"),
        this.#at(this.text(given, "audit.policyFile")),
      ),
      logFile: this.#at(this.text(given, "audit.logFile")),
      sizeBytesMax: (this.optionalCount(given, "audit.maxSizeMegabytes") ?? 100) * 1024 * 1024,
      backupsMax: this.optionalCount(given, "audit.maxBackups") ?? 10,
    };
  }

  /** Hexadecimal, as `etcdctl member list` shows it. */
  id(given: Section, path: string): bigint | undefined {
    const value = given[lastOf(path)];
    if (value === undefined) return undefined;
    if (typeof value !== "string" || !/^[0-9a-f]{1,16}$/.test(value)) {
      return this.fail(path, "must be an id in hexadecimal, in quotes");
    }
    return BigInt(`0x${value}`);
  }

  /** @returns true for "existing", a master added to a running cluster; false for an initial member */
  join(root: Section): boolean {
    const value = this.optionalText(root, "join") ?? "new";
    if (value !== "new" && value !== "existing") return this.fail("join", 'must be "new" or "existing"');
    const { clusterId, initialCluster } = root;
    const members = Object.values(section(initialCluster, `${this.#file}: initialCluster`));
    const complete =
      clusterId !== undefined && members.every((member) => (member as Section | undefined)?.["id"] !== undefined);
    if (value === "existing" && !complete) this.fail("join", "existing needs clusterId, and an id for each member");
    return value === "existing";
  }

  /** Resolves a path against the directory of the configuration file. */
  resolve(path: string): string {
    return this.#at(path);
  }

  fail(path: string, why: string): never {
    throw new UsageError(`${this.#file}: ${path} ${why}`);
  }
}

function section(value: unknown, where: string): Section {
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw new UsageError(`${where}: must be a map`);
  }
  return value as Section;
}

function lastOf(path: string): string {
  return path.slice(path.lastIndexOf(".") + 1);
}

function parseText(text: string, file: string): unknown {
  try {
    return parseYaml(text, file);
  } catch (error) {
    throw new UsageError((error as Error).message, { cause: error });
  }
}

async function readNamed(platform: Platform, file: string, what: string): Promise<string> {
  try {
    return decodeText(await platform.files.readFile(file));
  } catch (error) {
    throw new Error(`${what}: can't read ${file}: ${(error as NodeJS.ErrnoException).code ?? String(error)}`, {
      cause: error,
    });
  }
}
