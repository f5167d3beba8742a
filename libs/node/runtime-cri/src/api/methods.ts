// The methods of CRI v1 that triarch calls.
import { method } from "@triarch/grpc";
import { field, message, type MessageType } from "@triarch/protobuf";
import {
  containerConfig,
  containerStats,
  containerStatus,
  imageSpec,
  linuxResources,
  sandboxConfig,
  sandboxMetadata,
  sandboxStatus,
  wrapped,
} from "./messages.ts";

const { boolean, bytes, integer, list, nested, string, stringMap, strings } = field;

const inService =
  (service: string) =>
  <A, B, C, D>(name: string, request: MessageType<A, B>, response: MessageType<C, D>) =>
    method(`/runtime.v1.${service}/${name}`, request, response);
const runtime = inService("RuntimeService");
const images = inService("ImageService");

const empty = message({});
const byId = message({ id: string(1), verbose: boolean(2) });
const created = message({ id: string(1) });
const streamUrl = message({ url: string(1) });
const byImage = message({ image: nested(1, imageSpec) });

export const cgroupDrivers = { systemd: 0, cgroupfs: 1 } as const;

const handlerFeatures = message({ recursiveReadOnly: boolean(1), userNamespaces: boolean(2) });
const condition = message({ type: string(1), status: boolean(2), message: string(4) });
const listedSandbox = message({ id: string(1), metadata: nested(2, sandboxMetadata), state: integer(3) });
const listedContainer = message({ id: string(1), sandboxId: string(2), state: integer(6) });
const image = message({
  id: string(1),
  tags: strings(2),
  digests: strings(3),
  sizeBytes: integer(4),
  uid: nested(5, wrapped),
  username: string(6),
});
const auth = message({ username: string(1), password: string(2), identityToken: string(5) });
const fileSystem = message({ id: nested(2, message({ mountPoint: string(1) })) });

export const cri = {
  version: runtime("Version", message({ version: string(1) }), message({ name: string(2), version: string(3) })),
  status: runtime(
    "Status",
    message({ verbose: boolean(1) }),
    message({
      status: nested(1, message({ conditions: list(1, condition) })),
      info: stringMap(2),
      handlers: list(3, message({ name: string(1), features: nested(2, handlerFeatures) })),
      features: nested(4, message({ strictGroups: boolean(1) })),
    }),
  ),
  runtimeConfig: runtime("RuntimeConfig", empty, message({ linux: nested(1, message({ cgroupDriver: integer(1) })) })),
  updateRuntimeConfig: runtime(
    "UpdateRuntimeConfig",
    message({ config: nested(1, message({ network: nested(1, message({ podCidr: string(1) })) })) }),
    empty,
  ),

  runSandbox: runtime("RunPodSandbox", message({ config: nested(1, sandboxConfig), handler: string(2) }), created),
  stopSandbox: runtime("StopPodSandbox", byId, empty),
  removeSandbox: runtime("RemovePodSandbox", byId, empty),
  sandboxStatus: runtime("PodSandboxStatus", byId, message({ status: nested(1, sandboxStatus), info: stringMap(2) })),
  listSandboxes: runtime(
    "ListPodSandbox",
    message({ filter: nested(1, message({ labels: stringMap(3) })) }),
    message({ items: list(1, listedSandbox) }),
  ),

  createContainer: runtime(
    "CreateContainer",
    message({ sandboxId: string(1), config: nested(2, containerConfig), sandboxConfig: nested(3, sandboxConfig) }),
    created,
  ),
  startContainer: runtime("StartContainer", byId, empty),
  stopContainer: runtime("StopContainer", message({ id: string(1), graceSeconds: integer(2) }), empty),
  removeContainer: runtime("RemoveContainer", byId, empty),
  updateContainer: runtime(
    "UpdateContainerResources",
    message({ id: string(1), linux: nested(2, linuxResources) }),
    empty,
  ),
  containerStatus: runtime(
    "ContainerStatus",
    byId,
    message({ status: nested(1, containerStatus), info: stringMap(2) }),
  ),
  listContainers: runtime(
    "ListContainers",
    message({ filter: nested(1, message({ state: nested(2, wrapped), sandboxId: string(3), labels: stringMap(4) })) }),
    message({ items: list(1, listedContainer) }),
  ),
  /** The containers of every client, with their images only. */
  listImageUsers: runtime(
    "ListContainers",
    empty,
    message({ items: list(1, message({ imageRef: string(5), imageId: string(10) })) }),
  ),
  containerStats: runtime("ContainerStats", byId, message({ stats: nested(1, containerStats) })),
  listContainerStats: runtime(
    "ListContainerStats",
    message({ filter: nested(1, message({ id: string(1), labels: stringMap(3) })) }),
    message({ items: list(1, containerStats) }),
  ),
  reopenLog: runtime("ReopenContainerLog", byId, empty),

  execSync: runtime(
    "ExecSync",
    message({ id: string(1), command: strings(2), timeoutSeconds: integer(3) }),
    message({ stdout: bytes(1), stderr: bytes(2), exitCode: integer(3) }),
  ),
  exec: runtime(
    "Exec",
    message({
      id: string(1),
      command: strings(2),
      tty: boolean(3),
      stdin: boolean(4),
      stdout: boolean(5),
      stderr: boolean(6),
    }),
    streamUrl,
  ),
  attach: runtime(
    "Attach",
    message({ id: string(1), stdin: boolean(2), tty: boolean(3), stdout: boolean(4), stderr: boolean(5) }),
    streamUrl,
  ),
  portForward: runtime("PortForward", byId, streamUrl),

  listImages: images("ListImages", empty, message({ items: list(1, image) })),
  imageStatus: images("ImageStatus", byImage, message({ image: nested(1, image) })),
  pullImage: images("PullImage", message({ image: nested(1, imageSpec), auth: nested(2, auth) }), empty),
  removeImage: images("RemoveImage", byImage, empty),
  imageFileSystems: images("ImageFsInfo", empty, message({ items: list(1, fileSystem) })),
};
