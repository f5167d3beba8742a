import { execFileSync } from "node:child_process";
import { Readable } from "node:stream";
import { buffer, text } from "node:stream/consumers";
import { gzipSync, zstdCompressSync } from "node:zlib";
import t from "tap";
import { hasCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import { jsonEntry, tarStream } from "../src/archive/write.ts";
import type { Credentials } from "../src/file/registries.ts";
import { decompressed, imageArchive, imageNamesIn, RegistrySession, resolveImage } from "../src/index.ts";
import { architecture, FakeRegistry } from "./support/fake-registry.ts";

const { signal } = new AbortController();
const layer = Buffer.from("the files of a layer");
const user = { username: "me", password: "secret" };

async function download({ host }: FakeRegistry, credentials?: Credentials, version = "1"): Promise<Buffer> {
  const source = {
    url: `http://${host}/v2`,
    host,
    repository: "app",
    upstream: undefined,
    tls: undefined,
    auth: undefined,
  };
  using session = new RegistrySession(systemPlatform, {
    registries: { mirrors: [], configs: [] },
    source,
    credentials,
    signal,
  });
  const image = await resolveImage(session, { version, architecture });
  return await buffer(imageArchive(session, image, { format: "docker", names: ["app:1"], layers: image.layers }));
}

t.test("credentials go to the token service, and follow no redirect", async (t) => {
  const [registry, blobs] = [await FakeRegistry.start(t), await FakeRegistry.start(t)];
  for (const server of [registry, blobs]) server.add("1", [layer]);
  const challengeOf = ({ host }: FakeRegistry) => ({
    "www-authenticate": `Bearer realm="http://${host}/token",service="s"`,
  });
  registry.intercept = (request, response) => {
    const { url = "", headers } = request;
    if (url.startsWith("/token"))
      return text(request).then((form) => {
        if (form.includes("refresh_token=refresh")) response.end('{"access_token":"T"}');
        else if (headers.authorization === `Basic ${btoa("me:secret")}`) response.end('{"token":"T"}');
        else response.writeHead(401).end();
      });
    if (headers.authorization !== "Bearer T") return response.writeHead(401, challengeOf(registry)).end();
    return url.includes("/blobs/") && response.writeHead(307, { location: `http://${blobs.host}${url}` }).end();
  };
  t.ok((await download(registry, user)).includes(gzipSync(layer)));
  t.equal(registry.requests[1]?.url, "/token?scope=repository%3Aapp%3Apull&service=s");
  await t.resolves(download(registry, { username: "", password: "", identityToken: "refresh" }));
  await t.rejects(download(registry), /token service \S+ status 401/);
  blobs.intercept = (_request, response) => response.writeHead(401, challengeOf(blobs)).end();
  await t.rejects(download(registry, user), /401/);
  t.strictSame([...new Set(blobs.requests.map(({ headers }) => headers.authorization))], [undefined]);
});

t.test("a broken download continues, and wrong content is rejected", async (t) => {
  const registry = await FakeRegistry.start(t);
  const {
    digest,
    layers: [blob = ""],
  } = registry.add("1", [layer]);
  const whole = await download(registry);
  registry.intercept = ({ url, headers }, response) =>
    url?.endsWith(blob) &&
    !headers.range &&
    response.write(gzipSync(layer).subarray(0, 9), () => response.socket?.end());
  t.same(await download(registry), whole);
  registry.intercept = () => false;
  for (const surplus of [-1, 0, 1]) {
    registry.contents.set(blob, Buffer.alloc(gzipSync(layer).length + surplus));
    await t.rejects(download(registry), /does not match its digest/);
  }
  registry.contents.set(digest, Buffer.from("{}"));
  await t.rejects(download(registry, undefined, digest), /manifest \S+ does not match/);
  registry.intercept = ({ url }, response) => response.writeHead(302, { location: url }).end();
  await t.rejects(download(registry), /loop/);
});

t.test("archives are read in each compression, and only whole", async (t) => {
  const registry = await FakeRegistry.start(t);
  registry.add("1", [layer]);
  const input = await download(registry);
  const namesIn = (archive: Buffer) =>
    imageNamesIn(
      decompressed(systemPlatform, Readable.from([archive.subarray(0, 1), archive.subarray(1)]), "fail"),
      signal,
    );
  const forms = new Map([
    ["tar", input],
    ["gzip", gzipSync(input)],
    ["zstd", zstdCompressSync(input)],
  ]);
  for (const program of ["bzip2", "lz4", "xz"]) {
    if (await hasCommand(program, { platform: systemPlatform }))
      forms.set(program, execFileSync(program, ["-c"], { input }));
    else t.pass(program, { skip: `needs ${program}` });
  }
  for (const [name, archive] of forms) {
    t.same(await namesIn(archive), ["app:1"], name);
    await t.rejects(namesIn(archive.subarray(0, Math.floor(archive.length / 3))), `a part of ${name}`);
  }
});

t.test("an archive's oversized manifest is named", async (t) => {
  const archive = tarStream([jsonEntry("manifest.json", ["x".repeat(16 * 2 ** 20)])]);
  await t.rejects(imageNamesIn(archive, signal), /its manifest\.json is larger than 16 MiB/);
});
