// A registry on loopback, whose responses a test can replace.
import { hash } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import type { Test } from "tap";

export const architecture = process.arch === "x64" ? "amd64" : process.arch;
const oci = "application/vnd.oci.image";
const digestOf = (content: Buffer): string => `sha256:${hash("sha256", content)}`;

export class FakeRegistry {
  host = "";
  readonly requests: IncomingMessage[] = [];
  /** By tag or digest, in every repository. */
  readonly contents = new Map<string, Buffer>();
  /** Returns a truthy value if it has responded. */
  intercept: (request: IncomingMessage, response: ServerResponse) => unknown = () => false;

  static async start(t: Test): Promise<FakeRegistry> {
    const registry = new FakeRegistry();
    const server = createServer((request, response) => {
      registry.requests.push(request);
      if (registry.intercept(request, response)) return;
      const content = registry.contents.get(request.url?.split("?")[0]?.split("/").at(-1) ?? "");
      const offset = Number(/\d+/.exec(request.headers.range ?? "0"));
      if (content === undefined) response.writeHead(404).end();
      else
        response
          .writeHead(offset > 0 ? 206 : 200, { "docker-content-digest": digestOf(content) })
          .end(content.subarray(offset));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    t.teardown(() => server.close().closeAllConnections());
    registry.host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    return registry;
  }

  /** @returns the digests of its index and of its layers */
  add(tag: string, tars: readonly Buffer[]): { readonly digest: string; readonly layers: readonly string[] } {
    const put = (mediaType: string, content: Buffer) => {
      this.contents.set(digestOf(content), content);
      return { mediaType, digest: digestOf(content), size: content.length };
    };
    const json = (value: object): Buffer => Buffer.from(JSON.stringify(value));
    const platform = { os: "linux", architecture };
    const layers = tars.map((tar) => put(`${oci}.layer.v1.tar+gzip`, gzipSync(tar)));
    const rootfs = { type: "layers", diff_ids: tars.map(digestOf) };
    const config = put(`${oci}.config.v1+json`, json({ ...platform, config: {}, rootfs }));
    const manifest = put(`${oci}.manifest.v1+json`, json({ schemaVersion: 2, config, layers }));
    const foreign = { ...config, platform: { os: "linux", architecture: "s390x" } };
    const index = json({ schemaVersion: 2, manifests: [foreign, { ...manifest, platform }] });
    this.contents.set(tag, index);
    return { digest: put(`${oci}.index.v1+json`, index).digest, layers: layers.map(({ digest }) => digest) };
  }
}
