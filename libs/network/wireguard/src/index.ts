export { readDevice, removeLink, syncDevice, syncLink, type DeviceState } from "./device.ts";
export { TunnelFiles, type PlainRouting, type TunnelState } from "./files.ts";
export { newPrivateKey, publicKeyOf } from "./keys.ts";
export { planMesh, tunnelAddresses, type Member, type MeshPlan } from "./mesh-plan.ts";
export {
  familiesOf,
  hostRoutes,
  lastResortRoutes,
  planRules,
  podRoutes,
  portsOutsideTunnel,
  probeRoute,
  type OwnEnd,
} from "./route-plan.ts";
export { syncRoutingRules } from "./routing-rules.ts";
export { planPlainAddresses } from "./switch-plan.ts";
