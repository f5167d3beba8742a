// Reads one repository at one endpoint, with one set of credentials. Source: the OCI distribution specification, and
// Docker's token authentication.
import { createHash } from "node:crypto";
import type { IncomingMessage } from "node:http";
import type { Platform } from "@triarch/platform";
import { RegistryError } from "../errors.ts";
import type { Credentials } from "../file/registries.ts";
import type { Source } from "./plan.ts";
import { isDigest, isRepository } from "./reference.ts";
import { fieldsIn, requireStatus, Transport, type Request, type TransportOptions } from "./transport.ts";

export interface Blob {
  readonly digest: string;
  readonly size: number;
}

export const documentBytesMax = 4 * 2 ** 20;
const tokenBytesMax = 2 ** 17;
/** For each blob. A further one continues where the last has broken off. */
const attemptsMax = 5;

export class RegistrySession implements Disposable {
  readonly #transport: Transport;
  readonly #source: Source;
  readonly #credentials: Credentials | undefined;
  #authorization: string | undefined;

  constructor(platform: Platform, options: TransportOptions & { readonly credentials: Credentials | undefined }) {
    this.#transport = new Transport(platform, options);
    this.#source = options.source;
    this.#credentials = options.credentials;
  }

  /**
   * Docker Hub counts a GET of a manifest as a pull, and this not. The registry checks the credentials as for a GET.
   * @returns undefined if the registry does not tell. `manifest` then reports any error.
   */
  async digestOf(version: string, mediaTypes: readonly string[]): Promise<string | undefined> {
    const response = await this.#request("HEAD", `manifests/${version}`, { accept: mediaTypes.join(", ") });
    response.resume();
    const digest = isDigest(version) ? version : response.headers["docker-content-digest"];
    return response.statusCode === 200 && isDigest(digest) ? digest : undefined;
  }

  async manifest(version: string, mediaTypes: readonly string[]): Promise<Buffer> {
    const response = await this.#request("GET", `manifests/${version}`, { accept: mediaTypes.join(", ") });
    requireStatus(response, 200, `manifest ${version} of ${this.#source.repository}`);
    return this.#transport.body(response, documentBytesMax);
  }

  /** Never yields more than `size` bytes, nor the last ones of a blob that does not match its digest. */
  async *blob({ digest, size }: Blob): AsyncGenerator<Buffer> {
    const hash = createHash("sha256");
    const mismatch = new RegistryError("invalid", `the content of ${digest} does not match its digest`);
    let offset = 0;
    for (let attempt = 1; offset < size; attempt += 1) {
      const response = await this.#request("GET", `blobs/${digest}`, offset === 0 ? {} : { range: `bytes=${offset}-` });
      requireStatus(response, offset === 0 ? 200 : 206, offset === 0 ? digest : `the rest of ${digest}`);
      try {
        for await (const chunk of this.#transport.chunks(response)) {
          offset += chunk.length;
          if (offset > size) throw mismatch;
          hash.update(chunk);
          if (offset === size && `sha256:${hash.digest("hex")}` !== digest) throw mismatch;
          yield chunk;
        }
        if (offset < size) throw mismatch;
      } catch (error) {
        if (error === mismatch || attempt === attemptsMax) throw error;
      }
    }
  }

  [Symbol.dispose](): void {
    this.#transport[Symbol.dispose]();
  }

  /** A token can expire during a pull, so any request may meet a challenge. */
  async #request(
    method: "GET" | "HEAD",
    path: string,
    headers: Readonly<Record<string, string>>,
  ): Promise<IncomingMessage> {
    const { url: root, repository, upstream } = this.#source;
    if (!isRepository(repository))
      throw new RegistryError("invalid", `"${repository}" is no valid repository; correct the mirror's rewrite`);
    const url = new URL(`${root}/${repository}/${path}`);
    if (upstream !== undefined) url.searchParams.set("ns", upstream);
    const send = () => this.#transport.send(url, { method, headers, authorization: this.#authorization });
    const { response, origin } = await send();
    if (response.statusCode !== 401) return response;
    response.destroy();
    const challenge = response.headers["www-authenticate"] ?? "";
    // The target of a redirect must not choose where the credentials go.
    if (origin !== url.origin) return response;
    this.#authorization = /(^|,) *bearer /i.test(challenge) ? await this.#bearer(challenge) : this.#basic();
    return this.#authorization === undefined ? response : (await send()).response;
  }

  #basic(): string | undefined {
    const { username = "", password = "" } = this.#credentials ?? {};
    return username === "" ? undefined : `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
  }

  async #bearer(challenge: string): Promise<string> {
    const parameters = challenge.slice(challenge.search(/bearer /i));
    const parameter = (name: string): string | undefined => {
      const [, quoted, bare] = new RegExp(`[ ,]${name}=(?:"([^"]*)"|([^ ,]*))`, "i").exec(parameters) ?? [];
      return quoted ?? bare;
    };
    const realm = URL.parse(parameter("realm") ?? "");
    if (realm === null) throw new RegistryError("invalid", "the registry names no valid token service");
    if (this.#credentials !== undefined && realm.protocol !== "https:" && this.#source.url.startsWith("https:"))
      throw new RegistryError("invalid", `the token service ${realm.host} has no TLS; correct the registry's own URL`);
    const service = parameter("service");
    const scope = parameter("scope") ?? `repository:${this.#source.repository}:pull`;
    const query = { scope, ...(service !== undefined && { service }) };
    const refreshToken = this.#credentials?.identityToken;
    if (refreshToken) {
      const grant = { grant_type: "refresh_token", refresh_token: refreshToken, client_id: "triarch" };
      return this.#requestToken(realm, { form: new URLSearchParams({ ...query, ...grant }) });
    }
    for (const [name, value] of Object.entries(query)) realm.searchParams.set(name, value);
    return this.#requestToken(realm, { authorization: this.#basic() });
  }

  async #requestToken(url: URL, request: Request): Promise<string> {
    const { response } = await this.#transport.send(url, request);
    requireStatus(response, 200, `the token service ${url.host}`);
    const fields = fieldsIn(await this.#transport.body(response, tokenBytesMax), "the token");
    const token = fields["token"] || fields["access_token"];
    if (typeof token !== "string") throw new RegistryError("denied", `the token service ${url.host} sent no token`);
    return `Bearer ${token}`;
  }
}
