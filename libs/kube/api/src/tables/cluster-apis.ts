// Tables of the kinds that configure the API server: webhooks, policies, flow control, aggregated APIs, certificates.
import {
  type APIService,
  type CertificateSigningRequest,
  type CustomResourceDefinition,
  type FlowSchema,
  type JsonObject,
  listAt,
  type MutatingAdmissionPolicySpec,
  objectAt,
  type ParamKind,
  type ParamRef,
  type PriorityLevelConfigurationSpec,
  type ValidatingAdmissionPolicyBindingSpec,
  type ValidatingAdmissionPolicySpec,
} from "@triarch/apimachinery";
import { type Sparse, sparse } from "../validation/sparse.ts";
import { ageOf, ageText, nameOf, orNone } from "./cells.ts";
import { ageDescription, nameDescription, type Printer } from "./columns.ts";

const unset = "<unset>";

export const webhookConfigurationTable: Printer = {
  columns: { Name: nameDescription, Webhooks: "Number of webhooks.", Age: ageDescription },
  cells: (object, nowMs) => [nameOf(object), listAt(object, "webhooks").length, ageOf(object, nowMs)],
};

export const validatingPolicyTable: Printer = {
  columns: {
    Name: nameDescription,
    Validations: "Number of validations.",
    ParamKind: "Kind of the policy's parameters.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { validations = [], paramKind } = sparse<ValidatingAdmissionPolicySpec>(objectAt(object, "spec") ?? {});
    return [nameOf(object), validations.length, paramKindText(paramKind), ageOf(object, nowMs)];
  },
};

export const mutatingPolicyTable: Printer = {
  columns: {
    Name: nameDescription,
    Mutations: "Number of mutations.",
    ParamKind: "Kind of the policy's parameters.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { mutations = [], paramKind } = sparse<MutatingAdmissionPolicySpec>(objectAt(object, "spec") ?? {});
    return [nameOf(object), mutations.length, paramKindText(paramKind), ageOf(object, nowMs)];
  },
};

function paramKindText(paramKind: Sparse<ParamKind> | undefined): string {
  return paramKind === undefined ? unset : `${paramKind.apiVersion ?? ""}/${paramKind.kind ?? ""}`;
}

export const policyBindingTable: Printer = {
  columns: {
    Name: nameDescription,
    PolicyName: "Policy that is bound.",
    ParamRef: "Reference to the parameters.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { policyName = "", paramRef } = sparse<ValidatingAdmissionPolicyBindingSpec>(objectAt(object, "spec") ?? {});
    return [nameOf(object), policyName, paramRefText(paramRef ?? {}), ageOf(object, nowMs)];
  },
};

/** Formats a parameter reference as a name, or as a selector in Go's struct notation. */
function paramRefText({ name = "", namespace = "", selector }: Sparse<ParamRef>): string {
  if (name !== "") return `${namespace === "" ? "*" : namespace}/${name}`;
  if (selector === undefined) return unset;
  const labels = Object.entries(selector.matchLabels ?? {})
    .sort(([left], [right]) => (left < right ? -1 : 1))
    .map(([key, value]) => `${key}: ${value ?? ""},`);
  const expressions = (selector.matchExpressions ?? []).map(
    ({ key = "", operator = "", values = [] }) =>
      `LabelSelectorRequirement{Key:${key},Operator:${operator},Values:[${values.join(" ")}],},`,
  );
  const [matchLabels, matchExpressions] = [labels.join(""), expressions.join("")];
  return `&LabelSelector{MatchLabels:map[string]string{${matchLabels}},MatchExpressions:[]LabelSelectorRequirement{${matchExpressions}},}`;
}

export const flowSchemaTable: Printer = {
  columns: {
    Name: nameDescription,
    PriorityLevel: "Priority level of the matching requests.",
    MatchingPrecedence: "Matching order; the lowest value is tried first.",
    DistinguisherMethod: "How requests are divided into flows.",
    Age: ageDescription,
    MissingPL: "Whether the priority level is missing.",
  },
  cells: (object, nowMs) => {
    const { spec = {}, status = {} } = sparse<FlowSchema>(object);
    const dangling = (status.conditions ?? []).find(({ type }) => type === "Dangling");
    return [
      nameOf(object),
      spec.priorityLevelConfiguration?.name ?? "",
      spec.matchingPrecedence ?? 0,
      orNone(spec.distinguisherMethod?.type),
      ageOf(object, nowMs),
      dangling?.status ?? "?",
    ];
  },
  // Flow schemas are listed in matching order.
  compare: (left, right) => precedenceOf(left) - precedenceOf(right) || (nameOf(left) < nameOf(right) ? -1 : 1),
};

function precedenceOf(flowSchema: JsonObject): number {
  return sparse<FlowSchema>(flowSchema).spec?.matchingPrecedence ?? 0;
}

export const priorityLevelTable: Printer = {
  columns: {
    Name: nameDescription,
    Type: "Whether requests are limited at all.",
    NominalConcurrencyShares: "Share of the server's concurrency.",
    Queues: "Number of queues.",
    HandSize: "Queues that one flow may use.",
    QueueLengthLimit: "Maximum length of a queue.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { type = "", limited } = sparse<PriorityLevelConfigurationSpec>(objectAt(object, "spec") ?? {});
    const queuing = limited?.limitResponse?.queuing;
    return [
      nameOf(object),
      type,
      limited === undefined ? "<none>" : (limited.nominalConcurrencyShares ?? 0),
      queuing?.queues ?? "<none>",
      queuing?.handSize ?? "<none>",
      queuing?.queueLengthLimit ?? "<none>",
      ageOf(object, nowMs),
    ];
  },
};

export const customResourceDefinitionTable: Printer = {
  columns: {
    Name: nameDescription,
    Scope: "Whether the resource is namespaced or cluster-scoped.",
    Versions: "The served versions. The one that is stored is marked.",
    "Created At": "When the definition was created.",
    Group: "API group of the resource.",
    Kind: "Kind of its objects.",
    ShortNames: "Its short names.",
    Established: "Whether the resource is served.",
  },
  unread: { spec: { versions: { "*": { schema: true } } } },
  cells: (object) => {
    const { metadata, spec = {}, status } = sparse<CustomResourceDefinition>(object);
    const versions = (spec.versions ?? [])
      .filter(({ served }) => served === true)
      .map(({ name = "", storage }) => (storage === true ? `${name}(storage)` : name));
    return [
      nameOf(object),
      spec.scope ?? "",
      versions.sort().join(","),
      metadata?.creationTimestamp ?? "",
      spec.group ?? "",
      spec.names?.kind ?? "",
      (spec.names?.shortNames ?? []).join(","),
      (status?.conditions ?? []).some((condition) => condition.type === "Established" && condition.status === "True"),
    ];
  },
};

export const apiServiceTable: Printer = {
  columns: {
    Name: nameDescription,
    Service: "The Service that serves it, or Local.",
    Available: "Whether the API is available.",
    Age: ageDescription,
  },
  cells: (object, nowMs) => {
    const { spec = {}, status = {} } = sparse<APIService>(object);
    const { service } = spec;
    const available = (status.conditions ?? []).find(({ type }) => type === "Available");
    const text =
      available?.status === "True" ? "True" : `${available?.status ?? "Unknown"} (${available?.reason ?? ""})`;
    return [
      nameOf(object),
      service === undefined ? "Local" : `${service.namespace ?? ""}/${service.name ?? ""}`,
      available === undefined ? "Unknown" : text,
      ageOf(object, nowMs),
    ];
  },
};

export const certificateSigningRequestTable: Printer = {
  columns: {
    Name: nameDescription,
    Age: ageDescription,
    SignerName: "Name of the requested signer.",
    Requestor: "The user who requested it.",
    RequestedDuration: "Requested validity of the certificate.",
    Condition: "Approval and issuance status.",
  },
  cells: (object, nowMs) => {
    const { spec = {} } = sparse<CertificateSigningRequest>(object);
    const seconds = spec.expirationSeconds;
    return [
      nameOf(object),
      ageOf(object, nowMs),
      spec.signerName ?? "<none>",
      spec.username ?? "",
      seconds === undefined ? "<none>" : ageText(seconds * 1000),
      requestState(object),
    ];
  },
};

function requestState(object: JsonObject): string {
  const { conditions = [], certificate = "" } = sparse<CertificateSigningRequest>(object).status ?? {};
  const types = conditions.map(({ type }) => type);
  const decision = types.includes("Denied") ? "Denied" : types.includes("Approved") ? "Approved" : "Pending";
  const failed = types.includes("Failed") ? ",Failed" : "";
  return `${decision}${failed}${certificate === "" ? "" : ",Issued"}`;
}
