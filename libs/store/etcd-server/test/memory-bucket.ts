// A bucket in memory that keeps only the sizes of its objects.
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { Catalog } from "@triarch/backups";

export async function startBucket(folder: string) {
  const sizes = new Map<string, number>();
  const listedPrefixes: string[] = [];
  const mode = { isDown: false, isLocked: false, isVersioned: false, deniesMultipart: false };
  const server = createServer((request, response) => {
    void buffer(request).then(({ length }) => {
      const { pathname, searchParams: query } = new URL(request.url ?? "", "http://s3");
      const key = decodeURIComponent(pathname).slice("/vault/".length);
      const breaksLock = mode.isLocked && sizes.has(key) && ["PUT", "DELETE"].includes(request.method ?? "");
      // Unlike a 503, the client does not repeat this, which keeps the tests short.
      if (mode.isDown || breaksLock || (mode.deniesMultipart && query.has("partNumber")))
        return response.writeHead(403).end();
      if (request.method === "PUT") sizes.set(key, length);
      if (request.method === "DELETE") sizes.delete(key);
      // Like R2, it has version ids even without versioning.
      response.setHeader("x-amz-version-id", "1");
      if (mode.isVersioned && request.method === "DELETE") response.setHeader("x-amz-delete-marker", "true");
      if (query.has("list-type")) listedPrefixes.push(query.get("prefix") ?? "");
      const listed = query.has("list-type")
        ? [...sizes].filter(([name]) => name.startsWith(query.get("prefix") ?? ""))
        : [];
      const contents = listed.map(([name, size]) => `<Contents><Key>${name}</Key><Size>${size}</Size></Contents>`);
      return response.setHeader("ETag", '"1"').end(`<R><UploadId>1</UploadId>${contents.join("")}</R>`);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const credentialsFile = join(folder, "credentials");
  writeFileSync(credentialsFile, "aws_access_key_id = id\naws_secret_access_key = secret\n");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return {
    mode,
    sizes,
    listedPrefixes,
    location: { url: "s3://vault", endpoint, region: "here", credentialsFile },
    catalog: () => new Catalog([...sizes].map(([name, sizeBytes]) => ({ name, sizeBytes }))),
    [Symbol.asyncDispose]: () => {
      server.closeAllConnections();
      return server[Symbol.asyncDispose]();
    },
  };
}
