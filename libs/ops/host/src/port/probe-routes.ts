// POST /v1/probes: this server's part of `triarch doctor --cluster`. It needs no quorum.
import type { IncomingMessage } from "node:http";
import type { Platform } from "@triarch/platform";
import { runProbes, type ProbesResponse } from "../peers/probes.ts";
import { readProbesRequest } from "./request-bodies.ts";
import { requireAdministrator } from "./supervisor-port.ts";

const bodyBytesMax = 64 * 1024;

export async function handleProbes(platform: Platform, request: IncomingMessage): Promise<ProbesResponse> {
  requireAdministrator(request, "probes");
  const { probes } = await readProbesRequest(request, bodyBytesMax);
  return runProbes(probes, { platform });
}
