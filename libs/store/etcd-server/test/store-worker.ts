// The store thread of a member, as a server runs it. It is killed, or else stopped by a message and given another member.
import { once } from "node:events";
import { parentPort, type MessagePort } from "node:worker_threads";
import { assertDefined } from "@triarch/base";
import { systemPlatform as platform } from "@triarch/platform";
import { createLogger } from "@triarch/telemetry";
import { serveStore } from "../src/index.ts";
import { startStore, type StoreOptions } from "./start-store.ts";

export interface StartOrder {
  readonly options: Omit<StoreOptions, "logger" | "onFatal">;
  readonly port: MessagePort;
  readonly logLevel: string;
}

const parent = assertDefined(parentPort, "this runs in a worker");
for (;;) {
  const [order] = (await once(parent, "message")) as [StartOrder | "exit"];
  if (order === "exit") break;
  const { options, port, logLevel } = order;
  const running = await startStore({
    ...options,
    logger: createLogger({ component: options.name, levels: logLevel }, { platform }),
    onFatal: (error) => {
      throw error;
    },
  });
  const served = serveStore(port, running.server);
  parent.postMessage("started");
  await once(parent, "message");
  await running.close();
  served.close();
  parent.postMessage("closed");
}
