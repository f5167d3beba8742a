// The secret that tells this machine from an earlier or later one of its name (ADR 23).
import { join } from "node:path";
import { holderIdOf } from "@triarch/auth";
import { messageOf } from "@triarch/base";
import { holderKeyFile } from "@triarch/failover";
import { readOptionalFile, writePrivateFile } from "@triarch/pki";
import type { Platform } from "@triarch/platform";
import type { Logger } from "@triarch/telemetry";

interface Options {
  readonly dataDir: string;
  readonly nodeName: string;
  readonly logger: Logger;
}

export class HolderKey {
  readonly id: string;
  readonly secret: string;
  #write: (() => Promise<void>) | undefined;

  private constructor(node: string, secret: string) {
    this.id = holderIdOf({ node, secret });
    this.secret = secret;
  }

  /** A full disk must not keep the kubelet from starting, so a new key may not be saved yet. */
  static async open(platform: Platform, { dataDir, nodeName, logger }: Options): Promise<HolderKey> {
    const file = join(dataDir, holderKeyFile);
    const stored = (await readOptionalFile(file, { platform }))?.trim() ?? "";
    if (stored !== "") return new HolderKey(nodeName, stored);
    const key = new HolderKey(nodeName, platform.random.bytes(32).toString("hex"));
    key.#write = () => writePrivateFile(file, `${key.secret}\n`, { platform });
    await key.save().catch((error: unknown) => logger.warn({ error: messageOf(error) }, `cannot save ${file} yet`));
    return key;
  }

  /** Nothing may be recorded under a key that the next kubelet would not have. */
  async save(): Promise<void> {
    await this.#write?.();
    this.#write = undefined;
  }
}
