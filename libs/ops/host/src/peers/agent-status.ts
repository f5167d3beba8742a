// An agent is not trusted, so the status that it reports is rebuilt field by field, within bounds.
import { isVersion } from "@triarch/plans";
import type { HostStatus } from "@triarch/cluster-api";

const textLengthMax = 500;
const listLengthMax = 10;
const states: readonly HostStatus["state"][] = ["Ready", "Starting", "Blocked"];

export function parseAgentStatus(value: unknown): HostStatus {
  const fields = Object(value) as Readonly<Record<string, unknown>>;
  const text = (field: unknown): string => (typeof field === "string" ? field.slice(0, textLengthMax) : "");
  const list = (field: unknown): string[] => (Array.isArray(field) ? field.slice(0, listLengthMax).map(text) : []);
  return {
    role: "agent",
    address: text(fields["address"]),
    zone: text(fields["zone"]),
    version: text(fields["version"]),
    ...(isVersion(fields["installedVersion"]) && { installedVersion: fields["installedVersion"] }),
    state: states.find((state) => state === fields["state"]) ?? "Starting",
    message: text(fields["message"]),
    certificatesExpireAt: text(fields["certificatesExpireAt"]),
    ...(fields["trust"] === undefined ? {} : { trust: text(fields["trust"]) }),
    disagreesOn: list(fields["disagreesOn"]),
    problems: list(fields["problems"]),
  };
}
