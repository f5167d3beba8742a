// A device plugin whose devices are /dev/null under other names.
import { EventEmitter, on } from "node:events";
import { join } from "node:path";
import { handle, serveGrpc, socketClient } from "@triarch/grpc";
import { pluginApi, pluginApiVersion, registrationSocket } from "../../src/devices/plugin-api.ts";

export const widget = "example.com/widget";

/** It prefers the devices with the highest ids. */
export async function startPlugin(directory: string, ids: readonly string[], registration = {}) {
  const health = new Map(ids.map((id) => [id, "Healthy"]));
  const changes = new EventEmitter();
  const preStarted: string[] = [];
  const list = () => ({ devices: [...health].map(([id, state]) => ({ id, health: state })) });
  const server = await serveGrpc(join(directory, "widget.sock"), [
    handle(pluginApi.options, () => ({ preStartRequired: true, hasPreferredAllocation: true })),
    handle(pluginApi.listAndWatch, async function* (_request, signal) {
      const events = on(changes, "change", { signal });
      yield list();
      for await (const _event of events) yield list();
    }),
    handle(pluginApi.preferredAllocation, ({ containers }) => ({
      containers: containers.map(({ available, size }) => ({ ids: available.toSorted().slice(-size) })),
    })),
    handle(pluginApi.allocate, ({ containers }) => ({
      containers: containers.map(({ ids: chosen }) => ({
        env: { WIDGETS: chosen.join(",") },
        devices: chosen.map((id) => ({ hostPath: "/dev/null", containerPath: `/dev/${id}`, permissions: "rw" })),
      })),
    })),
    handle(pluginApi.preStart, (request) => {
      preStarted.push(...request.ids);
      return {};
    }),
  ]);
  const kubelet = socketClient(join(directory, registrationSocket));
  const request = { version: pluginApiVersion, endpoint: "widget.sock", resourceName: widget, ...registration };
  try {
    await kubelet.call(pluginApi.register, request, { timeoutMs: 30_000 });
  } catch (error) {
    await server.close();
    throw error;
  } finally {
    kubelet.close();
  }
  const fail = (id: string): void => {
    health.set(id, "Unhealthy");
    changes.emit("change");
  };
  return { preStarted, fail, close: () => server.close() };
}
