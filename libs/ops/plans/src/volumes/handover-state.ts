// Requests for handovers, and how far a handover has come.
import {
  copyReportOf,
  handoverRequestOf,
  holdingOf,
  volumeStandby,
  withVolumeAnnotations,
  type Handover,
  type HandoverRequest,
  type PersistentVolume,
} from "@triarch/apimachinery";
import { transferText, type NodesByName } from "./standby-state.ts";

/** Undefined withdraws the request. */
export function withHandoverRequest(volume: PersistentVolume, request: HandoverRequest | undefined): PersistentVolume {
  return withVolumeAnnotations(volume, { [volumeStandby.requestAnnotation]: request && JSON.stringify(request) });
}

/** @returns undefined if no handover is requested or in flight */
export function handoverText(volume: PersistentVolume, nodes: NodesByName): string | undefined {
  const [handover, request] = [holdingOf(volume)?.handover, handoverRequestOf(volume)];
  if (handover === undefined) return request && `a ${request.kind} is requested`;
  const { kind, from, to, phase } = handover;
  if (kind === "promotion") return `its standby on ${to} is being promoted`;
  const report = copyReportOf(nodes.get(to), volume);
  const step = `${phaseTexts[phase]}${transferText(report ?? {})}`;
  const retry = report?.problem === undefined ? "" : `; trying again after: ${report.problem}`;
  return `moving ${from.node === to ? "into the pool" : `to ${to}`}: ${step}${retry}`;
}

const phaseTexts: Readonly<Record<Handover["phase"], string>> = {
  copying: "copying",
  stopping: "stopping its pods, and copying the last changes",
  arriving: "switching to the copy",
};
