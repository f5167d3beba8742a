// A CSI driver with its registrar, in this process. A volume is a directory or, in block mode, /dev/zero.
import { mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { handle, GrpcError, serveGrpc, type Handler, type Method } from "@triarch/grpc";
import { isMountPoint, runCommand } from "@triarch/machine";
import { systemPlatform } from "@triarch/platform";
import type { Value } from "@triarch/protobuf";
import { nodeApi, nodeCapabilities, registrationApi, usageUnits } from "../../src/volumes/csi/csi-api.ts";
import { PluginDirectory } from "../../src/volumes/plugin-directory.ts";

export const driverName = "disk.example.com";

type Requests = { [Name in keyof typeof nodeApi]: Value<(typeof nodeApi)[Name]["request"]>[] };

/**
 * @param root what the driver sees as /var/lib/kubelet
 * @param storage gets a directory for each volume
 */
export async function startDriver(root: string, storage: string, name = driverName) {
  const directory = new PluginDirectory(systemPlatform, root);
  const endpoint = "/var/lib/kubelet/plugins/test/csi.sock";
  const state = {
    capabilities: [nodeCapabilities.stage, nodeCapabilities.statistics, nodeCapabilities.expand] as number[],
    /** The gRPC code with which a method fails. */
    failures: new Map<keyof Requests, number>(),
    /** It reports success and unmounts nothing. */
    skipsUnmount: false,
    /** The calls that change a volume, in order. */
    calls: [] as string[],
    requests: Object.fromEntries(Object.keys(nodeApi).map((key) => [key, []])) as unknown as Requests,
  };
  const serve = <Request, RequestInit, Response, ResponseInit extends object>(
    method: Method<Request, RequestInit, Response, ResponseInit>,
    respond: (request: Request) => NoInfer<ResponseInit> | Promise<NoInfer<ResponseInit>>,
  ): Handler =>
    handle(method, (request) => {
      const key = Object.entries(nodeApi).find(([, { path }]) => path === method.path)?.[0] as keyof Requests;
      (state.requests[key] as unknown[]).push(request);
      if (!key.startsWith("get")) state.calls.push(key);
      const code = state.failures.get(key);
      if (code !== undefined) throw new GrpcError(code, "injected");
      return respond(request);
    });
  await mkdir(dirname(directory.onNode(endpoint)), { recursive: true });
  await directory.create();
  const node = await serveGrpc(directory.onNode(endpoint), [
    serve(nodeApi.getInfo, () => ({
      nodeId: "id-1",
      volumesMax: 7,
      topology: { segments: { "example.com/rack": "a" } },
    })),
    serve(nodeApi.getCapabilities, () => ({ capabilities: state.capabilities.map((type) => ({ rpc: { type } })) })),
    serve(nodeApi.stage, () => ({})),
    serve(nodeApi.unstage, () => ({})),
    serve(nodeApi.expand, () => ({})),
    serve(nodeApi.getStatistics, () => ({ usage: [{ unit: usageUnits.bytes, total: 100, used: 30, available: 70 }] })),
    serve(nodeApi.publish, async ({ volumeId, targetPath, capability }) => {
      const target = directory.onNode(targetPath);
      if (await isMountPoint(target, { platform: systemPlatform })) return {};
      const data = join(storage, encodeURIComponent(volumeId));
      if (capability?.block !== undefined) await writeFile(target, "");
      else for (const path of [data, target]) await mkdir(path, { recursive: true });
      await runCommand("mount", ["--bind", capability?.block === undefined ? data : "/dev/zero", target], {
        platform: systemPlatform,
      });
      return {};
    }),
    serve(nodeApi.unpublish, async ({ targetPath }) => {
      const target = directory.onNode(targetPath);
      if (!state.skipsUnmount && (await isMountPoint(target, { platform: systemPlatform })))
        await runCommand("umount", [target], { platform: systemPlatform });
      return {};
    }),
  ]);
  const registration = Promise.withResolvers<Value<typeof registrationApi.notify.request>>();
  const registrar = await serveGrpc(join(directory.registry, "test.sock"), [
    handle(registrationApi.getInfo, () => ({ type: "CSIPlugin", name, endpoint, supportedVersions: ["1.0.0"] })),
    handle(registrationApi.notify, (status) => {
      registration.resolve(status);
      return {};
    }),
  ]);
  const close = async (): Promise<void> => void (await Promise.all([registrar.close(), node.close()]));
  return Object.assign(state, { registration: registration.promise, close });
}
