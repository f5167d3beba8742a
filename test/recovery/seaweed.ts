// A real S3 server, SeaweedFS, on loopback and with explicit credentials.
import { randomBytes } from "node:crypto";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { S3Client } from "@aws-sdk/client-s3";
import { condaPrograms, freePort } from "@triarch/test-support";
import { startProgram } from "../support/command.ts";

const bin = await condaPrograms("seaweedfs");
export const withoutSeaweed = bin === undefined && "needs micromamba";
export const credentials = { accessKeyId: "test", secretAccessKey: randomBytes(16).toString("hex") };
export const credentialsText = `[default]\r\naws_access_key_id = test\r\naws_secret_access_key = ${credentials.secretAccessKey}\r\n`;

export function seaweedClient(endpoint: string): S3Client {
  return new S3Client({ endpoint, credentials, region: "us-east-1", defaultsMode: "standard", forcePathStyle: true });
}

/**
 * @param address of this machine, at which it serves S3
 * @param enter a command prefix that enters the network namespace with that address
 */
export async function startSeaweed(folder: string, address = "127.0.0.1", enter: readonly string[] = []) {
  await mkdir(folder);
  const identity = {
    name: "test",
    credentials: [{ accessKey: credentials.accessKeyId, secretKey: credentials.secretAccessKey }],
    actions: ["Admin"],
  };
  await writeFile(join(folder, "s3.json"), JSON.stringify({ identities: [identity] }));
  const port = await freePort();
  const args =
    `server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=64 -volume.max=256 -volume.minFreeSpace=0 -s3 -s3.config=s3.json -s3.ip.bind=${address} -s3.port.iceberg=0 -s3.port=${port} -s3.port.grpc=${await freePort()}`.split(
      " ",
    );
  for (const part of ["master", "volume", "filer"])
    args.push(`-${part}.port=${await freePort()}`, `-${part}.port.grpc=${await freePort()}`);
  const server = startProgram("env", [...enter, join(bin ?? "", "weed"), "-logdir=.", ...args], { cwd: folder });
  return {
    endpoint: `http://${address}:${port}`,
    signal: (name: NodeJS.Signals) => server.signal(name),
    [Symbol.dispose]: () => server.signal("SIGKILL"),
  };
}
