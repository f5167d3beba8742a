// Tables of the workload kinds.
import {
  type CronJob,
  type DaemonSet,
  type Deployment,
  type Job,
  type JsonObject,
  type JsonValue,
  parseTime,
  type ReplicaSet,
  type StatefulSet,
  typed,
} from "@triarch/apimachinery";
import {
  ageOf,
  ageText,
  containersText,
  holds,
  imagesText,
  labelsText,
  nameOf,
  orNone,
  selectorText,
  sinceText,
} from "./cells.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

const containersColumn = { Containers: "Names of the template's containers." };
const imagesColumn = { Images: "Images of the template's containers." };
const selectorColumn = { Selector: "Label selector of the pods." };
const desiredColumn = { Desired: "The desired number of pods." };
const currentColumn = { Current: "Pods that exist." };
const readyCountColumn = { Ready: "Pods that are ready." };
const templateColumns = { ...containersColumn, ...imagesColumn, ...selectorColumn };

const unreadTemplate = {
  template: {
    metadata: true,
    spec: { "*": true, nodeSelector: false, containers: { "*": { "*": true, name: false, image: false } } },
  },
};
const unread = { metadata: { annotations: true, managedFields: true }, spec: unreadTemplate };

export const deploymentTable: Printer = {
  columns: {
    Name: nameDescription,
    Ready: "Ready pods out of the desired number.",
    "Up-to-date": "Pods created from the latest template.",
    Available: "Pods ready for at least minReadySeconds.",
    Age: ageDescription,
    ...templateColumns,
  },
  unread,
  cells: (object, nowMs) => {
    const { spec, status } = typed<Deployment>(object);
    const containers = spec?.template?.spec?.containers;
    return [
      nameOf(object),
      `${status?.readyReplicas ?? 0}/${spec?.replicas ?? 0}`,
      status?.updatedReplicas ?? 0,
      status?.availableReplicas ?? 0,
      ageOf(object, nowMs),
      containersText(containers),
      imagesText(containers),
      selectorText(spec?.selector),
    ];
  },
};

/** Returns the cells that ReplicaSets and ReplicationControllers share, which is all but the selector. */
export function replicaCells(object: JsonObject, nowMs: number): readonly JsonValue[] {
  const { spec, status } = typed<ReplicaSet>(object);
  const containers = spec?.template?.spec?.containers;
  return [
    nameOf(object),
    spec?.replicas ?? 0,
    status?.replicas ?? 0,
    status?.readyReplicas ?? 0,
    ageOf(object, nowMs),
    containersText(containers),
    imagesText(containers),
  ];
}

export const replicaSetTable: Printer = {
  columns: {
    Name: nameDescription,
    ...desiredColumn,
    ...currentColumn,
    ...readyCountColumn,
    Age: ageDescription,
    ...templateColumns,
  },
  unread,
  cells: (object, nowMs) => {
    return [...replicaCells(object, nowMs), selectorText(typed<ReplicaSet>(object).spec?.selector)];
  },
};

export const daemonSetTable: Printer = {
  columns: {
    Name: nameDescription,
    ...desiredColumn,
    ...currentColumn,
    ...readyCountColumn,
    "Up-to-date": "Nodes whose pod was created from the latest template.",
    Available: "Nodes whose pod is available.",
    "Node Selector": "Labels of the nodes that get a pod.",
    Age: ageDescription,
    ...templateColumns,
  },
  unread,
  cells: (object, nowMs) => {
    const { spec, status } = typed<DaemonSet>(object);
    const podSpec = spec?.template?.spec;
    return [
      nameOf(object),
      status?.desiredNumberScheduled ?? 0,
      status?.currentNumberScheduled ?? 0,
      status?.numberReady ?? 0,
      status?.updatedNumberScheduled ?? 0,
      status?.numberAvailable ?? 0,
      labelsText(podSpec?.nodeSelector),
      ageOf(object, nowMs),
      containersText(podSpec?.containers),
      imagesText(podSpec?.containers),
      selectorText(spec?.selector),
    ];
  },
};

export const statefulSetTable: Printer = {
  columns: {
    Name: nameDescription,
    Ready: "Ready pods out of the desired number.",
    Age: ageDescription,
    ...containersColumn,
    ...imagesColumn,
  },
  unread,
  cells: (object, nowMs) => {
    const { spec, status } = typed<StatefulSet>(object);
    const containers = spec?.template?.spec?.containers;
    const ready = `${status?.readyReplicas ?? 0}/${spec?.replicas ?? 0}`;
    return [nameOf(object), ready, ageOf(object, nowMs), containersText(containers), imagesText(containers)];
  },
};

export const jobTable: Printer = {
  columns: {
    Name: nameDescription,
    Status: "Status of the Job.",
    Completions: "Succeeded pods out of the desired completions.",
    Duration: "How long the Job has run or ran.",
    Age: ageDescription,
    ...templateColumns,
  },
  unread,
  cells: (object, nowMs) => {
    const { spec, status } = typed<Job>(object);
    const containers = spec?.template?.spec?.containers;
    return [
      nameOf(object),
      jobStatus(typed<Job>(object)),
      completionsText(spec?.completions, spec?.parallelism, status?.succeeded ?? 0),
      durationText(status?.startTime, status?.completionTime, nowMs),
      ageOf(object, nowMs),
      containersText(containers),
      imagesText(containers),
      selectorText(spec?.selector),
    ];
  },
};

function jobStatus({ metadata, status }: Job): string {
  const conditionHolds = (type: string): boolean => holds(status?.conditions, type);
  if (conditionHolds("Complete")) return "Complete";
  if (conditionHolds("Failed")) return "Failed";
  if (metadata?.deletionTimestamp !== undefined) return "Terminating";
  return ["Suspended", "FailureTarget", "SuccessCriteriaMet"].find(conditionHolds) ?? "Running";
}

function completionsText(completions: number | undefined, parallelism: number | undefined, succeeded: number): string {
  if (completions !== undefined) return `${succeeded}/${completions}`;
  return (parallelism ?? 0) > 1 ? `${succeeded}/1 of ${parallelism ?? 0}` : `${succeeded}/1`;
}

function durationText(startTime: string | undefined, completionTime: string | undefined, nowMs: number): string {
  const start = startTime === undefined ? undefined : parseTime(startTime);
  if (start === undefined) return "";
  const end = completionTime === undefined ? nowMs : (parseTime(completionTime) ?? nowMs);
  return ageText(end - start);
}

export const cronJobTable: Printer = {
  columns: {
    Name: nameDescription,
    Schedule: "The schedule in cron format.",
    Timezone: "Time zone of the schedule.",
    Suspend: "Whether the schedule is suspended.",
    Active: "Number of active Jobs.",
    "Last Schedule": "Time since the last Job was scheduled.",
    Age: ageDescription,
    ...templateColumns,
  },
  unread: { ...unread, spec: { jobTemplate: { spec: unreadTemplate } } },
  cells: (object, nowMs) => {
    const { spec, status } = typed<CronJob>(object);
    const jobSpec = spec?.jobTemplate?.spec;
    const containers = jobSpec?.template?.spec?.containers;
    return [
      nameOf(object),
      spec?.schedule ?? "",
      orNone(spec?.timeZone),
      spec?.suspend === true ? "True" : "False",
      status?.active?.length ?? 0,
      status?.lastScheduleTime === undefined ? "<none>" : sinceText(status.lastScheduleTime, nowMs),
      ageOf(object, nowMs),
      containersText(containers),
      imagesText(containers),
      selectorText(jobSpec?.selector),
    ];
  },
};
