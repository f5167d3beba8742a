// The kinds of triarch.dev, as ordinary custom resources. They hold no keys: a file appears only as its digest.
import type { BackupSpec } from "@triarch/backups";
import type { ResourceRef } from "@triarch/client";
import {
  isFileSetting,
  isListSetting,
  type NodePool,
  type OperationsStatus,
  type RolloutStatus,
  type SettingName,
  settingTable,
  shareableNames,
  type SharedSettings,
} from "@triarch/plans";
import type { BackupStatus } from "./backup-status.ts";
import { backupSchema } from "./backup-schema.ts";
import { drillProperties, type DrillObject } from "./drill-object.ts";
import type { HostStatus } from "./host-status.ts";
import { nodePoolProperties } from "./node-pool-schema.ts";
import { clusterStatusSchema, drillStatusSchema, hostStatusSchema, nodePoolStatusSchema } from "./status-schemas.ts";

export const objectsGroup = "triarch.dev";
export const objectsApiVersion = `${objectsGroup}/v1alpha1`;
export const clusterName = "default";

function refOf(kind: string): ResourceRef {
  return { group: objectsGroup, version: "v1alpha1", resource: `${kind.toLowerCase()}s`, kind, namespaced: false };
}

export const objectRefs = {
  clusters: refOf("Cluster"),
  hosts: refOf("Host"),
  nodePools: refOf("NodePool"),
  drills: refOf("Drill"),
} as const;

export interface ClusterObject {
  readonly apiVersion: string;
  readonly kind: "Cluster";
  readonly metadata: {
    readonly name: string;
    readonly generation?: number;
    readonly resourceVersion?: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec?: {
    readonly settings?: SharedSettings;
    readonly backup?: BackupSpec | undefined;
    /** Requests by the name of their operation. Each operation validates its own. */
    readonly operations?: Readonly<Record<string, unknown>> | undefined;
  };
  readonly status?: ClusterHealth & {
    readonly rollout?: RolloutStatus | undefined;
    readonly backup?: BackupStatus | undefined;
    readonly operations?: OperationsStatus | undefined;
  };
}

export interface ClusterHealth {
  readonly voters: number;
  readonly readyVoters: number;
  /** How many more voters may fail before the quorum is lost. */
  readonly failuresTolerated: number;
  readonly leader: string;
  readonly incarnation: number;
}

/** A new kind or field needs a decision on whether `snapshot restore --copy` takes it along. */
export interface ObjectKinds {
  readonly Cluster: ClusterObject;
  readonly Host: { readonly spec?: Record<never, never>; readonly status?: HostStatus };
  readonly NodePool: NodePool;
  readonly Drill: DrillObject;
}

const anything = { type: "object", "x-kubernetes-preserve-unknown-fields": true };

/** The definitions to apply. A Host has no spec, because a host's role and address come from its machine. */
export function objectDefinitions(): readonly { readonly metadata: { readonly name: string } }[] {
  const settings = {
    type: "object",
    properties: Object.fromEntries(shareableNames.map((name) => [name, settingSchema(name)])),
  };
  return [
    definition("Cluster", {
      description:
        "The settings that all hosts share, the backup policy, and the health of the store. The one object is named default.",
      properties: {
        metadata: { type: "object", properties: { name: { type: "string", enum: [clusterName] } } },
        spec: { type: "object", properties: { settings, backup: backupSchema, operations: anything } },
        status: clusterStatusSchema(settings),
      },
      columns: {
        Voters: ".voters",
        Ready: ".readyVoters",
        Tolerates: ".failuresTolerated",
        Leader: ".leader",
        Settings: ".rollout.phase",
      },
    }),
    definition("Host", {
      description: "A server or an agent, as it last reported itself.",
      properties: { status: hostStatusSchema },
      columns: {
        Role: ".role",
        State: ".state",
        Member: ".memberRole",
        Address: ".address",
        Version: ".version",
        Installed: ".installedVersion",
        Maintenance: ".maintenance",
      },
    }),
    definition("NodePool", {
      description: "Agents that a provider creates, and that are replaced when they fail.",
      properties: { ...nodePoolProperties, status: nodePoolStatusSchema },
      required: ["spec"],
      columns: { Desired: ".desired", Ready: ".ready", State: ".state", Message: ".message" },
    }),
    definition("Drill", {
      description: "The results of one drill, and its schedule if it has one. It has the drill's name.",
      properties: { ...drillProperties, status: drillStatusSchema },
      columns: { Result: ".history[0].result", Started: ".history[0].startedAt", Message: ".message" },
    }),
  ];
}

function settingSchema(name: SettingName): object {
  const { description, choices } = settingTable[name];
  const value = { type: "string", ...(choices && { enum: choices }) };
  const explained = isFileSetting(name) ? `${description}; a digest, set by triarch config set` : description;
  return { description: explained, ...(isListSetting(name) ? { type: "array", items: value } : value) };
}

interface DefinitionParts {
  readonly description: string;
  readonly properties: object;
  readonly required?: readonly string[];
  readonly columns: Readonly<Record<string, string>>;
}

function definition(kind: keyof ObjectKinds, { columns: paths, ...schema }: DefinitionParts) {
  const singular = kind.toLowerCase();
  const columns = Object.entries(paths).map(([name, path]) => ({
    name,
    type: "string",
    jsonPath: `.status${path}`,
  }));
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${singular}s.${objectsGroup}` },
    spec: {
      group: objectsGroup,
      scope: "Cluster",
      names: { kind, singular, plural: `${singular}s` },
      versions: [
        {
          name: "v1alpha1",
          served: true,
          storage: true,
          subresources: { status: {} },
          additionalPrinterColumns: [
            ...columns,
            { name: "Age", type: "date", jsonPath: ".metadata.creationTimestamp" },
          ],
          schema: { openAPIV3Schema: { type: "object", ...schema } },
        },
      ],
    },
  };
}
