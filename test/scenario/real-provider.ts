// An exec provider whose programs call the gateway, so that a server that is cut off cannot reach it.
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import type { ProviderCall } from "@triarch/scenario";
import { gateway, providerListener, providerPort } from "./gateway.ts";

export function serveProvider(providersDir: string, respond: (call: ProviderCall) => Promise<string>): void {
  const folder = join(providersDir, "cloud");
  mkdirSync(folder, { recursive: true });
  for (const verb of ["create", "delete", "list"]) {
    const url = `http://${gateway}:${providerPort}/${verb}/$CLUSTER_ID/$MACHINE_NAME`;
    writeFileSync(join(folder, verb), `#!/bin/sh\nexec curl -fsS --data-binary @- "${url}"\n`, { mode: 0o755 });
  }
  createServer(providerListener(respond)).listen(providerPort, gateway);
}
