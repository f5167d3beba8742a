// Adds what device plugins grant to a container's configuration. Pure.
import type { ContainerConfig, RuntimeFeatures } from "@triarch/cri";
import { ConfigError } from "../containers/config-source.ts";
import type { DeviceGrant } from "./plugin-api.ts";

/** The pod's own variables, mounts and block volumes win. @throws ConfigError if the runtime would drop a device */
export function withDevices(
  config: ContainerConfig,
  grants: readonly DeviceGrant[],
  features: Pick<RuntimeFeatures, "deviceAnnotations">,
): ContainerConfig {
  if (grants.length === 0) return config;
  const cdiDevices = grants.flatMap((grant) => grant.cdiDevices.map(({ name }) => name));
  const deviceAnnotations = Object.fromEntries(grants.flatMap((grant) => Object.entries(grant.annotations)));
  const usesCdi = cdiDevices.length > 0 || Object.keys(deviceAnnotations).some((key) => key.startsWith("cdi.k8s.io/"));
  if (usesCdi && features.deviceAnnotations !== true) {
    throw new ConfigError("the device plugin uses CDI, which needs CRI-O, or containerd 1.7 or later with enable_cdi");
  }
  const env = grants.flatMap((grant) => Object.entries(grant.env)).map(([name, value]) => ({ name, value }));
  const mounts = grants.flatMap((grant) => grant.mounts);
  const lastOfEach = <T>(items: readonly T[], key: (item: T) => string): T[] => [
    ...new Map(items.map((item) => [key(item), item])).values(),
  ];
  return {
    ...config,
    env: lastOfEach([...env, ...config.env], ({ name }) => name),
    mounts: lastOfEach([...mounts, ...config.mounts], ({ containerPath }) => containerPath),
    devices: lastOfEach(
      [...grants.flatMap((grant) => grant.devices), ...(config.devices ?? [])],
      ({ containerPath }) => containerPath,
    ),
    cdiDevices,
    deviceAnnotations,
  };
}
