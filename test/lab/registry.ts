// Debian's docker-registry on a lab's router.
import { spawn } from "node:child_process";
import { hash } from "node:crypto";
import { mkdir, mkdtempDisposable, open, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import { publicGateway, type SystemdLab } from "@triarch/lab";
import { hasCommand, runCommand } from "@triarch/machine";
import { createCa, issueCertificate } from "@triarch/pki";
import { systemPlatform as platform } from "@triarch/platform";
import { until } from "../support/until.ts";

export const registryUser = { username: "puller", password: "s3cret-of-the-lab" } as const;
/** The same with bcrypt. */
const htpasswd = "puller:$2b$04$M/l.M/GouJI5KHa.dRnmR.L78Pm6rqXU1VIXB9HG3imfzvlo35dz.\n";
const oci = "application/vnd.oci.image";

interface RegistryOptions {
  /** Default: 5000. */
  readonly port?: number;
  /** `mutual` also requires a client certificate. Absent: plain HTTP. */
  readonly tls?: "server" | "mutual";
  /** Requires `registryUser`. */
  readonly auth?: boolean;
}

export async function needsRegistry(): Promise<string | false> {
  return (await hasCommand("docker-registry", { platform })) ? false : "not installed: docker-registry";
}

export class LabRegistry {
  /** `ADDRESS:PORT` */
  readonly host: string;
  readonly url: string;
  readonly #lab: SystemdLab;
  readonly #folder: string;

  private constructor(lab: SystemdLab, { port = 5000, tls }: RegistryOptions) {
    this.host = `${publicGateway}:${port}`;
    this.url = `${tls === undefined ? "http" : "https"}://${this.host}`;
    this.#lab = lab;
    this.#folder = join(lab.folder, `registry-${port}`);
  }

  /** It ends with the lab. */
  static async start(lab: SystemdLab, options: RegistryOptions = {}): Promise<LabRegistry> {
    const registry = new LabRegistry(lab, options);
    const cwd = registry.#folder;
    const clients = options.tls === "mutual" ? { clientcas: ["ca.crt"] } : {};
    const config = {
      version: "0.1",
      log: { level: "error" },
      storage: { filesystem: { rootdirectory: join(cwd, "data") } },
      http: { addr: registry.host, tls: options.tls && { certificate: "server.crt", key: "server.key", ...clients } },
      ...(options.auth === true && { auth: { htpasswd: { realm: "lab", path: "htpasswd" } } }),
    };
    await mkdir(cwd);
    await writeCertificates(cwd);
    await writeFile(join(cwd, "htpasswd"), htpasswd);
    await writeFile(join(cwd, "config.yml"), JSON.stringify(config));
    await using log = await open(join(cwd, "log"), "a");
    const command = [...lab.router.enter, "docker-registry", "serve", "config.yml"];
    spawn("env", command, { cwd, stdio: ["ignore", log.fd, log.fd] }).unref();
    await until("the registry", 60_000, () => registry.#curl(`${registry.url}/v2/`));
    return registry;
  }

  /** The log has a line for each request. */
  read(name: "ca.crt" | "client.crt" | "client.key" | "log"): Promise<string> {
    return readFile(join(this.#folder, name), "utf8");
  }

  /**
   * Pushes the first image of a `docker save` archive of the outer machine, under an index, as most images have one.
   * @param name `REPOSITORY:TAG`, without the host
   * @returns the index's digest
   */
  async push(archive: string, name: string): Promise<string> {
    const [repository = "", tag = "latest"] = name.split(":");
    const root = `${this.url}/v2/${repository}`;
    await using work = await mkdtempDisposable(join(this.#folder, "push-"));
    await runCommand("tar", ["-xf", archive, "-C", work.path], { platform });
    const read = (file: string): Promise<Buffer> => readFile(join(work.path, file));
    const put = async (mediaType: string, content: Buffer, urlOf: (digest: string) => string) => {
      const digest = `sha256:${hash("sha256", content)}`;
      await writeFile(join(work.path, "body"), content);
      await this.#curl("-H", `content-type: ${mediaType}`, "-T", join(work.path, "body"), urlOf(digest));
      return { mediaType, digest, size: content.length };
    };
    const putBlob = async (mediaType: string, content: Buffer) => {
      const location = await this.#curl("-X", "POST", "-w", "%header{location}", `${root}/blobs/uploads/`);
      return put(mediaType, content, (digest) => `${location}&digest=${digest}`);
    };
    const putManifest = (mediaType: string, fields: object, version?: string) => {
      const content = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields }));
      return put(mediaType, content, (digest) => `${root}/manifests/${version ?? digest}`);
    };
    const [image] = JSON.parse(String(await read("manifest.json"))) as [{ Config: string; Layers: string[] }];
    const layers = [];
    for (const file of image.Layers) {
      const content = await read(file);
      const isCompressed = content.toString("hex", 0, 2) === "1f8b";
      layers.push(await putBlob(`${oci}.layer.v1.tar+gzip`, isCompressed ? content : gzipSync(content, { level: 1 })));
    }
    const config = await putBlob(`${oci}.config.v1+json`, await read(image.Config));
    const { os, architecture } = JSON.parse(String(await read(image.Config))) as Record<string, string>;
    const manifest = await putManifest(`${oci}.manifest.v1+json`, { config, layers });
    const manifests = [{ ...manifest, platform: { os, architecture } }];
    return (await putManifest(`${oci}.index.v1+json`, { manifests }, tag)).digest;
  }

  #curl(...args: string[]): Promise<string> {
    const user = `${registryUser.username}:${registryUser.password}`;
    const access = ["--user", user, "--cacert", "ca.crt", "--cert", "client.crt", "--key", "client.key"];
    const command = [...this.#lab.router.enter, "curl", "-fsS", "--noproxy", "*", ...access, ...args];
    return runCommand("env", command, { cwd: this.#folder, platform });
  }
}

async function writeCertificates(folder: string): Promise<void> {
  const validity = { nowMs: Date.now(), validityDays: 2 };
  const ca = await createCa({ commonName: "registry CA", ...validity });
  await writeFile(join(folder, "ca.crt"), ca.certificatePem);
  for (const usage of ["server", "client"] as const) {
    const pair = await issueCertificate(ca, {
      commonName: usage,
      ipAddresses: [publicGateway],
      usages: [usage],
      ...validity,
    });
    await writeFile(join(folder, `${usage}.crt`), pair.certificatePem);
    await writeFile(join(folder, `${usage}.key`), pair.keyPem);
  }
}
