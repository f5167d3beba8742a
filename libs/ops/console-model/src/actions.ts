// What the console can change, and how each change is presented. The page shows the description, and the server
// requires the same confirmation.
import { restoreCommand } from "./backup-commands.ts";
import { commandLine } from "./command-line.ts";
import type { FixedPoint } from "./points.ts";

export type Action =
  | { readonly kind: "moveLeader"; readonly server: string }
  | { readonly kind: "maintenance"; readonly host: string; readonly isOn: boolean }
  | { readonly kind: "cordon"; readonly node: string; readonly isOn: boolean }
  | { readonly kind: "drain"; readonly node: string }
  | {
      readonly kind: "scale";
      readonly resource: "deployments" | "statefulsets";
      readonly namespace: string;
      readonly name: string;
      readonly replicas: number;
    }
  | { readonly kind: "drill"; readonly name: string }
  /** `file` is a name in the console's working directory. */
  | { readonly kind: "save"; readonly file: string }
  | { readonly kind: "restore"; readonly namespace: string; readonly point: FixedPoint };

/** What makes a command reach the same cluster and the same backups as the console. */
export interface CommandContext {
  readonly triarchFlags: readonly string[];
  readonly kubectlFlags: readonly string[];
  /** Those that a command needs to read the backups. */
  readonly sourceFlags: readonly string[];
  readonly keyFile?: string | undefined;
  /** Absent if they cannot be read on this machine. */
  readonly backups?: { readonly location: string } | undefined;
}

export interface ActionDescription {
  readonly title: string;
  readonly effect: string;
  readonly command: string;
  /** For a destructive action: what the user must type. */
  readonly confirmation?: string | undefined;
}

export function describeAction(action: Action, context: CommandContext): ActionDescription {
  const triarch = (...words: string[]): string => commandLine("triarch", words, context.triarchFlags);
  const kubectl = (...words: string[]): string => commandLine("kubectl", words, context.kubectlFlags);
  switch (action.kind) {
    case "moveLeader":
      return {
        title: `Make ${action.server} the leader`,
        effect: "Writes pause for a moment. None fails.",
        command: triarch("move-leader", action.server),
      };
    case "maintenance":
      return {
        title: `${action.isOn ? "Begin" : "End"} the maintenance of ${action.host}`,
        effect: action.isOn
          ? "Its pods are evicted, and it gives up the leadership. This is rejected if the quorum would be at risk."
          : "It accepts pods again.",
        command: triarch("host", "maintenance", action.host, action.isOn ? "on" : "off"),
        confirmation: action.isOn ? action.host : undefined,
      };
    case "cordon":
      return {
        title: `${action.isOn ? "Cordon" : "Uncordon"} ${action.node}`,
        effect: action.isOn ? "It gets no new pods. Those that run there stay." : "It accepts pods again.",
        command: kubectl(action.isOn ? "cordon" : "uncordon", action.node),
      };
    case "drain":
      return {
        title: `Drain ${action.node}`,
        effect:
          "It is cordoned, and its pods are evicted within their disruption budgets. Pods without a controller do not return, and emptyDir data is lost.",
        command: kubectl("drain", action.node, "--ignore-daemonsets", "--delete-emptydir-data", "--force"),
        confirmation: action.node,
      };
    case "scale": {
      const { resource, namespace, name, replicas } = action;
      return {
        title: `Scale ${name} to ${replicas}`,
        effect: replicas === 0 ? "All of its pods are deleted." : "Pods are created or deleted to match.",
        command: kubectl("scale", `${resource}/${name}`, "--namespace", namespace, "--replicas", String(replicas)),
        confirmation: replicas === 0 ? name : undefined,
      };
    }
    case "drill":
      return {
        title: `Run the drill ${action.name}`,
        effect: "Its faults are real, and are removed when it ends or is stopped. What it replaces stays replaced.",
        command: triarch("drill", "run", action.name, "--yes"),
        confirmation: action.name,
      };
    case "save": {
      const key = context.keyFile === undefined ? [] : ["--key-file", context.keyFile];
      return {
        title: "Save a snapshot",
        effect: "It is verified, and written to the directory in which the console was started.",
        command: triarch("snapshot", "save", action.file, ...key),
      };
    }
    case "restore":
      return {
        title: `Restore the namespace ${action.namespace}`,
        effect: "Missing objects are created again, and their pods start. Existing objects stay as they are.",
        command: restoreCommand(context, action.point, action.namespace),
        confirmation: action.namespace,
      };
  }
}
