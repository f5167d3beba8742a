// The node service of CSI 1.x, and the kubelet's plugin registration API.
import { method } from "@triarch/grpc";
import { field, message, type Init } from "@triarch/protobuf";

const { boolean, integer, list, nested, string, stringMap, strings } = field;

export const nodeCapabilities = {
  stage: 1,
  statistics: 2,
  expand: 3,
  singleNodeMultiWriter: 5,
  mountGroup: 6,
} as const;

export const accessModes = {
  singleNodeWriter: 1,
  multiNodeReader: 3,
  multiNodeWriter: 5,
  singleNodeSingleWriter: 6,
  singleNodeMultiWriter: 7,
} as const;

export const usageUnits = { bytes: 1, inodes: 2 } as const;

const empty = message({});
const capability = message({
  block: nested(1, empty),
  mount: nested(2, message({ fsType: string(1), mountFlags: strings(2), mountGroup: string(3) })),
  accessMode: nested(3, message({ mode: integer(1) })),
});

export type VolumeCapability = Init<typeof capability>;

export const registrationApi = {
  getInfo: method(
    "/pluginregistration.Registration/GetInfo",
    empty,
    message({ type: string(1), name: string(2), endpoint: string(3), supportedVersions: strings(4) }),
  ),
  notify: method(
    "/pluginregistration.Registration/NotifyRegistrationStatus",
    message({ registered: boolean(1), error: string(2) }),
    empty,
  ),
};

export const nodeApi = {
  getInfo: method(
    "/csi.v1.Node/NodeGetInfo",
    empty,
    message({ nodeId: string(1), volumesMax: integer(2), topology: nested(3, message({ segments: stringMap(1) })) }),
  ),
  getCapabilities: method(
    "/csi.v1.Node/NodeGetCapabilities",
    empty,
    message({ capabilities: list(1, message({ rpc: nested(1, message({ type: integer(1) })) })) }),
  ),
  stage: method(
    "/csi.v1.Node/NodeStageVolume",
    message({
      volumeId: string(1),
      publishContext: stringMap(2),
      stagingPath: string(3),
      capability: nested(4, capability),
      secrets: stringMap(5),
      volumeContext: stringMap(6),
    }),
    empty,
  ),
  unstage: method("/csi.v1.Node/NodeUnstageVolume", message({ volumeId: string(1), stagingPath: string(2) }), empty),
  publish: method(
    "/csi.v1.Node/NodePublishVolume",
    message({
      volumeId: string(1),
      publishContext: stringMap(2),
      stagingPath: string(3),
      targetPath: string(4),
      capability: nested(5, capability),
      readOnly: boolean(6),
      secrets: stringMap(7),
      volumeContext: stringMap(8),
    }),
    empty,
  ),
  unpublish: method("/csi.v1.Node/NodeUnpublishVolume", message({ volumeId: string(1), targetPath: string(2) }), empty),
  getStatistics: method(
    "/csi.v1.Node/NodeGetVolumeStats",
    message({ volumeId: string(1), volumePath: string(2), stagingPath: string(3) }),
    message({
      usage: list(1, message({ available: integer(1), total: integer(2), used: integer(3), unit: integer(4) })),
    }),
  ),
  expand: method(
    "/csi.v1.Node/NodeExpandVolume",
    message({
      volumeId: string(1),
      volumePath: string(2),
      capacity: nested(3, message({ requiredBytes: integer(1) })),
      stagingPath: string(4),
      capability: nested(5, capability),
      secrets: stringMap(6),
    }),
    message({ capacityBytes: integer(1) }),
  ),
};
