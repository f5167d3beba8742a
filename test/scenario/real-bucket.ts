// SeaweedFS, behind a relay on the gateway that can drop its connections.
import { writeFile } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { pipeline } from "node:stream";
import { CreateBucketCommand } from "@aws-sdk/client-s3";
import type { Bucket } from "@triarch/scenario";
import { credentialsText, seaweedClient, startSeaweed } from "../recovery/seaweed.ts";
import { until } from "../support/until.ts";
import { bucketPort, gateway } from "./gateway.ts";

/** It runs until the world's namespaces end. */
export async function startBucket(folder: string): Promise<Bucket> {
  const { endpoint } = await startSeaweed(folder);
  const credentialsFile = join(folder, "credentials");
  await writeFile(credentialsFile, credentialsText);
  const client = seaweedClient(endpoint);
  await until("the bucket", 120_000, () => client.send(new CreateBucketCommand({ Bucket: "backups" })), 500);

  const sockets = new Set<Socket>();
  let isUp = true;
  createServer((socket) => {
    if (!isUp) return void socket.destroy();
    sockets.add(socket);
    pipeline(socket, connect(Number(new URL(endpoint).port), "127.0.0.1"), socket, () => sockets.delete(socket));
  }).listen(bucketPort, gateway);

  return {
    url: "s3://backups/prod",
    flags: [`--s3-endpoint=http://${gateway}:${bucketPort}`, `--s3-credentials-file=${credentialsFile}`],
    interrupt() {
      isUp = false;
      for (const socket of sockets) socket.destroy();
      return async () => void (isUp = true);
    },
  };
}
