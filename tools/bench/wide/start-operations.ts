// The start of one server of a filled cluster. triarch's also starts its member of the store, while etcd keeps running.
import { setTimeout as delay } from "node:timers/promises";
import type { ClusterAccess } from "@triarch/client";
import type { RestartedServer } from "../controllers/control-planes.ts";
import { ApiClient } from "./api-client.ts";
import type { Operation, Scale, Side } from "./operation.ts";
import { pathOf } from "./population.ts";

export interface StartSide extends Side {
  /** Only the process that is starting counts. */
  pids: readonly number[];
  readonly server: RestartedServer;
  readonly access: ClusterAccess;
}

const pollMs = 25;
const pollsMax = 4_800;

export function startSideOf(scale: Scale, server: RestartedServer, access: ClusterAccess): StartSide {
  return { scale, server, access, pids: [] };
}

async function untilServing({ server, access }: StartSide): Promise<void> {
  let cause: unknown;
  for (let polls = 0; polls < pollsMax; polls++) {
    try {
      using api = new ApiClient(server.apiUrl, access);
      for (const path of ["/readyz", pathOf("certificates"), `${pathOf("pods")}?resourceVersion=0`])
        await api.send({ path });
      return;
    } catch (error) {
      cause = error;
      await delay(pollMs);
    }
  }
  throw new Error(`${server.apiUrl} has not started`, { cause });
}

export const startOperations: readonly Operation<StartSide>[] = [
  {
    name: "a server starts and lists custom resources and pods",
    prepare: async (side) => {
      side.pids = [];
      await side.server.stop();
      return async () => {
        side.pids = [await side.server.start()];
        await untilServing(side);
      };
    },
  },
];
