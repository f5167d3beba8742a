// SeaweedFS, behind a relay on the gateway that can drop its connections.
import { connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import type { Disk, SystemdLab } from "@triarch/lab";
import { formatScenario, type Bucket, type Scenario, type Undo } from "@triarch/scenario";
import { bucketPort, gateway } from "./gateway.ts";

const credentialsFile = "/etc/triarch/s3";

export function usesBucket(scenario: Scenario): boolean {
  return formatScenario(scenario).includes("=bucket");
}

export class RealBucket implements Bucket {
  readonly url = "s3://backups/prod";
  readonly flags = [`--s3-endpoint=http://${gateway}:${bucketPort}`, `--s3-credentials-file=${credentialsFile}`];
  readonly #sockets = new Set<Socket>();
  #credentials = "";
  #isUp = true;

  /** It runs until the lab ends. */
  async start(lab: SystemdLab): Promise<void> {
    // Loading these installs SeaweedFS, which most scenarios do not need.
    const { credentialsText } = await import("../recovery/seaweed.ts");
    const { startBucket } = await import("../lab/bucket.ts");
    const { port, hostname } = new URL(await startBucket(lab));
    this.#credentials = credentialsText;
    createServer((socket) => {
      if (!this.#isUp) return void socket.destroy();
      this.#sockets.add(socket);
      pipeline(socket, connect(Number(port), hostname), socket, () => this.#sockets.delete(socket));
    }).listen(bucketPort, gateway);
  }

  storeCredentials(disk: Disk): Promise<void> {
    return disk.write(credentialsFile, this.#credentials);
  }

  interrupt(): Undo {
    this.#isUp = false;
    for (const socket of this.#sockets) socket.destroy();
    return async () => {
      this.#isUp = true;
    };
  }
}
