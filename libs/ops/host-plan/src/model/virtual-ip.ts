import { setting, type Settings } from "../settings/settings.ts";
import { hostPort } from "./endpoint.ts";

/** The API's URL at the virtual IP, if the cluster has one. */
export function virtualIpUrl(settings: Settings): string | undefined {
  const address = setting(settings, "virtual-ip");
  return address === "" ? undefined : `https://${hostPort(address, setting(settings, "port"))}`;
}
