import type { SettingName } from "@triarch/apimachinery";
import type { FailureCode } from "@triarch/reporting";
import type { SharedSettings } from "../settings/shared-settings.ts";
import type { DesiredHost, HostChange } from "./desired.ts";
import type { ObservedHost, ProcessGroup, SettingsTarget, StoreTag } from "./observed.ts";

/** Each action may be repeated, and a crash after any of them is only another observed state. */
export type HostAction =
  | { readonly kind: "record"; readonly change: HostChange; readonly announcement?: string; readonly isWarning?: true }
  | { readonly kind: "issue-certificates" }
  /** Starts the group's missing processes and replaces its outdated ones. */
  | { readonly kind: "run"; readonly group: ProcessGroup }
  | { readonly kind: "stop"; readonly group: ProcessGroup }
  /** Its kubelet has stopped. */
  | { readonly kind: "stop-pods" }
  | { readonly kind: "set-store-aside" }
  | { readonly kind: "tag-store"; readonly tag: StoreTag }
  | { readonly kind: "add-learner" }
  | { readonly kind: "promote" | "remove-member"; readonly id: string }
  /** `peerUrl` defaults to that of the host's endpoint. */
  | { readonly kind: "update-member"; readonly id: string; readonly peerUrl?: string }
  /** Puts the settings on trial, or records why they cannot be applied. */
  | { readonly kind: "apply-settings"; readonly target: SettingsTarget }
  /** Gives a server without a member the cluster's values of `names`. Nothing runs yet, so there is no trial. */
  | { readonly kind: "adopt-settings"; readonly names: readonly SettingName[]; readonly values: SharedSettings }
  /** Replaces the supervisor, and so every component, with the installed version. */
  | { readonly kind: "restart"; readonly version: string }
  | { readonly kind: "confirm-join" };

export type HostState =
  | { readonly kind: "ready" }
  /** It expects to become ready without an operator. */
  | { readonly kind: "starting"; readonly message: string }
  /** It does not serve, and needs other hosts or an operator. */
  | ({ readonly kind: "blocked" } & Obstacle)
  /** Only an operator can help, so `server` and `up` exit. */
  | ({ readonly kind: "refused" } & Obstacle);

export interface Obstacle {
  readonly code: FailureCode;
  readonly message: string;
  readonly remedy: string;
}

/** The actions are independent of each other: one that fails does not hold up the rest. */
export interface HostPlan {
  readonly actions: readonly HostAction[];
  readonly state: HostState;
}

/** The input of each step of `planHost`. */
export interface HostView {
  readonly desired: DesiredHost;
  readonly observed: ObservedHost;
  readonly nowMs: number;
}

export function starting(message: string, ...actions: readonly HostAction[]): HostPlan {
  return { actions, state: { kind: "starting", message } };
}

export function recording(change: HostChange, announcement?: string): HostPlan {
  const action: HostAction = { kind: "record", change, ...(announcement === undefined ? {} : { announcement }) };
  return starting("updating its state", action);
}

/** Records a change that the operator did not ask for, or may not expect. */
export function recordingWithWarning(change: HostChange, announcement: string): HostPlan {
  return starting("updating its state", { kind: "record", change, announcement, isWarning: true });
}

export function blocked(code: FailureCode, message: string, remedy: string): HostPlan {
  return { actions: [], state: { kind: "blocked", code, message, remedy } };
}

export function refused(code: FailureCode, message: string, remedy: string): HostPlan {
  return { actions: [], state: { kind: "refused", code, message, remedy } };
}
