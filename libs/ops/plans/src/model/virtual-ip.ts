import { type Settings, typedSettings } from "@triarch/apimachinery";
import { hostPort } from "./endpoint.ts";

/** The API's URL at the virtual IP, if the cluster has one. */
export function virtualIpUrl(settings: Settings): string | undefined {
  const { virtualIp, port } = typedSettings(settings);
  return virtualIp === undefined ? undefined : `https://${hostPort(virtualIp, port)}`;
}
