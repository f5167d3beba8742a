import { certificateInfo, keyPairPaths } from "@triarch/pki";
import type { Platform, WithPlatform } from "@triarch/platform";
import type { Topology } from "../topology/topology.ts";
import { caNames } from "../specs/bundle.ts";
import { identitiesOf } from "./identities.ts";

export interface CertificateState {
  readonly name: string;
  readonly state: "valid" | "due" | "expired" | "not yet valid" | "unreadable";
  /** Both are 0 if the certificate is unreadable. */
  readonly expiresAtMs: number;
  readonly renewsAtMs: number;
}

/** The state of each CA and leaf certificate that this machine uses. */
export function certificateStates(
  topology: Topology,
  nowMs: number,
  { platform }: WithPlatform,
): Promise<CertificateState[]> {
  const names = [
    ...(topology.servers.length > 0 ? caNames : ["ca"]),
    ...identitiesOf(topology).map(({ name }) => name),
  ];
  return Promise.all(names.map((name) => certificateState(platform, topology.paths.pki, name, nowMs)));
}

/** The state of NAME.crt in a folder. */
async function certificateState(
  platform: Platform,
  folder: string,
  name: string,
  nowMs: number,
): Promise<CertificateState> {
  try {
    const { notBeforeMs, notAfterMs, renewAtMs } = certificateInfo(
      await platform.files.readFile(keyPairPaths(folder, name).certificateFile, "utf8"),
    );
    const times = { name, expiresAtMs: notAfterMs, renewsAtMs: renewAtMs };
    if (nowMs < notBeforeMs) return { ...times, state: "not yet valid" };
    if (nowMs >= notAfterMs) return { ...times, state: "expired" };
    return { ...times, state: nowMs >= renewAtMs ? "due" : "valid" };
  } catch {
    return { name, state: "unreadable", expiresAtMs: 0, renewsAtMs: 0 };
  }
}
