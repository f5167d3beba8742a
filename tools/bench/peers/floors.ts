// This machine's limits: a Node server with a fixed response for reads, and a sync plus a round trip for writes.
import { fork } from "node:child_process";
import { once } from "node:events";
import { closeSync, fdatasyncSync, openSync, writeSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect } from "node:tls";
import { createCa, issueCertificate } from "@triarch/pki";
import { median } from "../figures.ts";

const serverCount = 3;
const samples = 2_000;
const recordBytes = 300;

export type BareProtocol = "grpc" | "https" | "echo";

export interface BareServers extends AsyncDisposable {
  readonly urls: readonly string[];
}

export async function startBareServers(
  protocol: BareProtocol,
  files: { readonly cert: string; readonly key: string },
): Promise<BareServers> {
  const program = join(import.meta.dirname, "bare-server.ts");
  const children = Array.from({ length: serverCount }, () => fork(program, [protocol, files.cert, files.key]));
  const ports = await Promise.all(children.map(async (child) => Number((await once(child, "message"))[0])));
  return {
    urls: ports.map((port) => `https://127.0.0.1:${port}`),
    async [Symbol.asyncDispose]() {
      const exits = children.map((child) => once(child, "exit"));
      for (const child of children) child.kill();
      await Promise.all(exits);
    },
  };
}

/** Medians of a sync of one record into a preallocated file, and of a TLS round trip to another process. */
export async function writeFloorMs(dir: string): Promise<{ readonly syncMs: number; readonly roundTripMs: number }> {
  return { syncMs: await medianSyncMs(join(dir, "log")), roundTripMs: await medianRoundTripMs(dir) };
}

async function medianSyncMs(file: string): Promise<number> {
  const record = Buffer.alloc(recordBytes, 1);
  const descriptor = openSync(file, "w");
  try {
    for (let i = 0; i < samples; i++) writeSync(descriptor, Buffer.alloc(recordBytes));
    return await medianMs((i) => {
      writeSync(descriptor, record, 0, recordBytes, i * recordBytes);
      fdatasyncSync(descriptor);
    });
  } finally {
    closeSync(descriptor);
  }
}

/** Writes a new CA's certificate, and one for servers on loopback with its key. */
export async function writeLoopbackCredentials(dir: string): Promise<Readonly<Record<"ca" | "cert" | "key", string>>> {
  const validity = { nowMs: Date.now(), validityDays: 1 };
  const ca = await createCa({ commonName: "bench CA", ...validity });
  const subject = { commonName: "bench", ipAddresses: ["127.0.0.1"] };
  const pair = await issueCertificate(ca, { ...subject, usages: ["server"], ...validity });
  const files = { ca: join(dir, "ca.crt"), cert: join(dir, "tls.crt"), key: join(dir, "tls.key") };
  await writeFile(files.ca, ca.certificatePem);
  await writeFile(files.cert, pair.certificatePem);
  await writeFile(files.key, pair.keyPem, { mode: 0o600 });
  return files;
}

async function medianRoundTripMs(dir: string): Promise<number> {
  const files = await writeLoopbackCredentials(dir);
  await using servers = await startBareServers("echo", files);
  const port = Number(new URL(servers.urls[0] ?? "").port);
  const socket = connect({ host: "127.0.0.1", port, ca: await readFile(files.ca) }).setNoDelay(true);
  try {
    const record = Buffer.alloc(recordBytes, 1);
    return await medianMs(async () => {
      socket.write(record);
      await once(socket, "data");
    });
  } finally {
    socket.destroy();
  }
}

async function medianMs(operation: (i: number) => Promise<void> | void): Promise<number> {
  const durationsMs: number[] = [];
  for (let i = 0; i < samples; i++) {
    const startedMs = performance.now();
    await operation(i);
    durationsMs.push(performance.now() - startedMs);
  }
  return median(durationsMs);
}
