// An exec provider whose programs call the gateway, so that a server that is cut off cannot reach it.
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { messageOf } from "@triarch/base";
import type { ProviderCall } from "@triarch/scenario";
import { gateway } from "./real-machine.ts";

const port = 9001;

export function serveProvider(providersDir: string, respond: (call: ProviderCall) => Promise<string>): void {
  const folder = join(providersDir, "cloud");
  mkdirSync(folder, { recursive: true });
  for (const verb of ["create", "delete", "list"]) {
    const url = `http://${gateway}:${port}/${verb}/$CLUSTER_ID/$MACHINE_NAME`;
    writeFileSync(join(folder, verb), `#!/bin/sh\nexec curl -fsS --data-binary @- "${url}"\n`, { mode: 0o755 });
  }
  createServer((request, response) => {
    const [, verb = "", clusterId = "", machine = ""] = (request.url ?? "").split("/");
    text(request)
      .then((input) => respond({ verb, clusterId, machine, input }))
      .then(
        (output) => response.end(output),
        (error: unknown) => response.writeHead(500).end(messageOf(error)),
      );
  }).listen(port, gateway);
}
