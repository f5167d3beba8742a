// Which addresses LoadBalancer Services get, from `load-balancer-pool`, `virtual-ip` and `ingress`.
import { ingressService } from "@triarch/apimachinery";
import { typedSettings, type Settings } from "@triarch/plans";
import { SettingError } from "./setting-error.ts";

export interface LoadBalancerChoice {
  /** The pool without the hosts' addresses, or `none`. Undefined if the operator has not set one. */
  readonly ranges: string | undefined;
  /** `nodes`, `virtual-ip`, both or neither. */
  readonly hosts: readonly string[];
  /** Set if Services may use it. */
  readonly virtualIp: string | undefined;
  /** Set if only this Service may use the hosts' addresses. */
  readonly onlyService: string | undefined;
}

/** Without a pool, turning on the ingress exposes it alone, and no other Service that is pending. */
export function loadBalancerChoice(settings: Settings): LoadBalancerChoice {
  const { loadBalancerPool: pool, ingress, virtualIp } = typedSettings(settings);
  const isImplied = pool === undefined && ingress === "traefik";
  const implied = virtualIp === undefined ? "nodes" : "virtual-ip";
  const items = (isImplied ? implied : pool)?.split(",").map((item) => item.trim()) ?? [];
  const hosts: readonly string[] = items.filter((item) => item === "nodes" || item === "virtual-ip");
  return {
    ranges: pool === undefined ? undefined : items.filter((item) => !hosts.includes(item)).join() || "none",
    hosts,
    virtualIp: hosts.includes("virtual-ip") ? virtualIp : undefined,
    onlyService: isImplied ? ingressService : undefined,
  };
}

/** @throws OperationError "usage" */
export function checkIngress(settings: Settings): void {
  const { ingress, traefikArg, traefikImage } = typedSettings(settings);
  if (traefikImage !== undefined && !/^[a-z\d][\w.:/-]*(@sha256:[a-f\d]{64})?$/i.test(traefikImage))
    throw new SettingError(
      { names: ["traefik-image"] },
      `--traefik-image must name an image, such as traefik:v3.7, not ${JSON.stringify(traefikImage)}`,
    );
  if (traefikArg.length > 0 && ingress === undefined)
    throw new SettingError(
      { names: ["traefik-arg"] },
      "--traefik-arg needs --ingress",
      "set ingress to traefik, or to none to keep the arguments for later",
    );
  const malformed = traefikArg.find((arg) => !/^(--)?[a-z][\w.[\]-]*(=|$)/i.test(arg));
  if (malformed !== undefined)
    throw new SettingError(
      { names: ["traefik-arg"], item: malformed },
      `--traefik-arg must be NAME=VALUE, such as log.level=DEBUG, not ${JSON.stringify(malformed)}`,
    );
}
