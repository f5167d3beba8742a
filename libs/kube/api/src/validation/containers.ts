// Validates containers, init containers and ephemeral containers, which share most rules.
import {
  type Container,
  type ContainerPort,
  type ContainerResizePolicy,
  type ContainerRestartRule,
  dns1123Label,
  duplicate,
  type EphemeralContainer,
  forbidden,
  invalid,
  type JsonObject,
  notFoundField,
  notSupported,
  objectAt,
  portName,
  required,
  tooMany,
} from "@triarch/apimachinery";
import { checkEnum, checkPort, checkRequiredText, type Errors } from "./basics.ts";
import { checkEnvironment, checkEnvironmentSources } from "./environment.ts";
import { checkLifecycle, checkProbe } from "./handlers.ts";
import { checkDevices, checkMounts, type KnownVolumes } from "./mounts.ts";
import { checkRequirements } from "./resources.ts";
import { checkSecurityContext } from "./security.ts";
import { pullPolicies } from "./volumes.ts";
import { listHas } from "./list-index.ts";
import { fieldOrEmptied } from "../structure/emptied.ts";

const messagePolicies = ["File", "FallbackToLogsOnError"];
const restartPolicies = ["Always", "Never", "OnFailure"];
const restartRulesMax = 20;
const exitCodesMax = 255;
export const portProtocols = ["SCTP", "TCP", "UDP"];

/** The properties of the pod that container validation depends on. */
export interface ContainerContext {
  readonly volumes: KnownVolumes;
  readonly claimNames: ReadonlySet<string>;
  readonly hostUsers: boolean;
  readonly graceSeconds: number | undefined;
  readonly podRestartPolicy: string;
}

export function checkContainers(
  errors: Errors,
  path: string,
  containers: readonly Container[],
  context: ContainerContext,
): void {
  if (containers.length === 0) errors.push(required(path));
  const names = new Set<string>();
  containers.forEach((container, i) => {
    const field = `${path}[${i}]`;
    checkContainer(errors, field, container, context);
    if (names.has(container.name)) errors.push(duplicate(`${field}.name`, container.name));
    names.add(container.name);
    checkHooksAndProbes(errors, field, container, context);
    checkRestartRules(errors, field, container);
  });
  checkHostPorts(errors, path, containers);
}

/** Init containers run one at a time before the other containers, except that sidecars keep running. */
export function checkInitContainers(
  errors: Errors,
  path: string,
  containers: readonly Container[],
  context: ContainerContext & { readonly takenNames: readonly string[] },
): void {
  const names = new Set(context.takenNames);
  containers.forEach((container, i) => {
    const field = `${path}[${i}]`;
    checkContainer(errors, field, container, context);
    // Without a restart policy, the rules of an init container are not validated one by one.
    if (container.restartPolicy === undefined) checkRestartPolicy(errors, field, container);
    else checkRestartRules(errors, field, container);
    if (names.has(container.name)) errors.push(duplicate(`${field}.name`, container.name));
    else if ((container.name ?? "") !== "") names.add(container.name);
    checkHostPorts(errors, path, [container]);
    if (container.restartPolicy === "Always") checkHooksAndProbes(errors, field, container, context);
    else checkEndsByItself(errors, field, container);
  });
}

const forbiddenInEphemeral = [
  "ports",
  "resources",
  "resizePolicy",
  "restartPolicy",
  "restartPolicyRules",
  "livenessProbe",
  "readinessProbe",
  "startupProbe",
  "lifecycle",
];

/** Ephemeral containers are for debugging, so they may not have fields that a Service could depend on. */
export function checkEphemeralContainers(
  errors: Errors,
  path: string,
  containers: readonly EphemeralContainer[],
  context: ContainerContext & { readonly takenNames: readonly string[] },
): void {
  const names = new Set(context.takenNames);
  containers.forEach((container, i) => {
    const field = `${path}[${i}]`;
    checkContainer(errors, field, container, context);
    checkImagePadding(errors, field, container);
    if (names.has(container.name)) errors.push(duplicate(`${field}.name`, container.name));
    names.add(container.name);
    const target = container.targetContainerName ?? "";
    if (target !== "" && !listHas(context.takenNames, target)) {
      errors.push(notFoundField(`${field}.targetContainerName`, target));
    }
    const text = "cannot be set for an Ephemeral Container";
    for (const name of forbiddenInEphemeral) {
      if (isSet(container as unknown as JsonObject, name)) errors.push(forbidden(`${field}.${name}`, text));
    }
    (container.volumeMounts ?? []).forEach((mount, j) => {
      for (const name of ["subPath", "subPathExpr"] as const) {
        if ((mount[name] ?? "") !== "") errors.push(forbidden(`${field}.volumeMounts[${j}].${name}`, text));
      }
    });
  });
}

/** An init container that is not a sidecar may have no probes or hooks, and cannot be restarted for a resize. */
function checkEndsByItself(errors: Errors, path: string, container: Container): void {
  for (const name of ["lifecycle", "livenessProbe", "readinessProbe", "startupProbe"] as const) {
    if (container[name] === undefined) continue;
    errors.push(forbidden(`${path}.${name}`, "may not be set for init containers without restartPolicy=Always"));
  }
  (container.resizePolicy ?? []).forEach(({ restartPolicy }, i) => {
    if (restartPolicy !== "RestartContainer") return;
    const text = "must not be set to 'RestartContainer' for non-sidecar initContainers";
    errors.push(invalid(`${path}.resizePolicy[${i}].restartPolicy`, restartPolicy, text));
  });
}

/** Only pods are checked, because the image of a template may still be filled in. */
export function checkImagePadding(errors: Errors, path: string, { image = "" }: Partial<Container>): void {
  if (image === image.trim()) return;
  errors.push(invalid(`${path}.image`, image, "must not have leading or trailing whitespace"));
}

/** An empty list counts as set. Go encodes unset resources as `resources: {}`. */
function isSet(container: JsonObject, name: string): boolean {
  if (name !== "resources") return fieldOrEmptied(container, name) !== undefined;
  const resources = objectAt(container, name) ?? {};
  return ["limits", "requests", "claims"].some((field) => fieldOrEmptied(resources, field) !== undefined);
}

function checkContainer(errors: Errors, path: string, container: Container, context: ContainerContext): void {
  checkRequiredText(errors, `${path}.name`, container.name, dns1123Label);
  if ((container.image ?? "") === "") errors.push(required(`${path}.image`));
  checkEnum(errors, `${path}.terminationMessagePolicy`, container.terminationMessagePolicy, messagePolicies);
  checkPorts(errors, `${path}.ports`, container.ports ?? []);
  checkEnvironment(errors, `${path}.env`, container.env ?? []);
  checkEnvironmentSources(errors, `${path}.envFrom`, container.envFrom ?? []);
  checkMounts(errors, `${path}.volumeMounts`, container, context.volumes);
  checkDevices(errors, `${path}.volumeDevices`, container, context.volumes);
  checkEnum(errors, `${path}.imagePullPolicy`, container.imagePullPolicy, pullPolicies);
  checkRequirements(errors, `${path}.resources`, container.resources, { claimNames: context.claimNames });
  checkResizePolicy(errors, `${path}.resizePolicy`, container.resizePolicy ?? [], context.podRestartPolicy);
  checkSecurityContext(errors, `${path}.securityContext`, container.securityContext, context.hostUsers);
}

function checkHooksAndProbes(errors: Errors, path: string, container: Container, context: ContainerContext): void {
  const { graceSeconds } = context;
  checkLifecycle(errors, `${path}.lifecycle`, container.lifecycle, graceSeconds);
  for (const role of ["liveness", "readiness", "startup"] as const) {
    checkProbe(errors, `${path}.${role}Probe`, container[`${role}Probe`], { role, graceSeconds });
  }
}

function checkRestartPolicy(errors: Errors, path: string, container: Container): void {
  const { restartPolicy, restartPolicyRules: rules = [] } = container;
  if (restartPolicy !== undefined) {
    checkEnum(errors, `${path}.restartPolicy`, restartPolicy, restartPolicies, "unsupported");
  } else if (rules.length > 0) {
    errors.push(required(`${path}.restartPolicy`, "must specify restartPolicy when restart rules are used"));
  }
}

/** Validates the container's own restart policy and rules, which override those of the pod. */
function checkRestartRules(errors: Errors, path: string, container: Container): void {
  const { restartPolicyRules: rules = [] } = container;
  checkRestartPolicy(errors, path, container);
  const list = `${path}.restartPolicyRules`;
  if (rules.length > restartRulesMax) errors.push(tooMany(list, rules.length, restartRulesMax));
  rules.forEach(({ action = "", exitCodes }: Partial<ContainerRestartRule>, i) => {
    const actions = ["Restart", "RestartAllContainers"];
    if (!actions.includes(action)) errors.push(notSupported(`${list}[${i}].action`, action, actions));
    const field = `${list}[${i}].exitCodes`;
    if (exitCodes === undefined) {
      errors.push(required(field, "must be specified"));
      return;
    }
    checkEnum(errors, `${field}.operator`, exitCodes.operator, ["In", "NotIn"], "unsupported");
    const count = (exitCodes.values ?? []).length;
    if (count > exitCodesMax) errors.push(tooMany(`${field}.values`, count, exitCodesMax));
  });
}

function checkPorts(errors: Errors, path: string, ports: readonly ContainerPort[]): void {
  const names = new Set<string>();
  ports.forEach((port, i) => {
    const field = `${path}[${i}]`;
    const name = port.name ?? "";
    if (name !== "") {
      const texts = portName(name);
      for (const text of texts) errors.push(invalid(`${field}.name`, name, text));
      if (texts.length === 0 && names.has(name)) errors.push(duplicate(`${field}.name`, name));
      if (texts.length === 0) names.add(name);
    }
    if ((port.containerPort ?? 0) === 0) errors.push(required(`${field}.containerPort`));
    else checkPort(errors, `${field}.containerPort`, port.containerPort);
    if ((port.hostPort ?? 0) !== 0) checkPort(errors, `${field}.hostPort`, port.hostPort);
    checkEnum(errors, `${field}.protocol`, port.protocol, portProtocols);
  });
}

/** Each combination of host port, protocol and host IP may occur only once in a pod. */
function checkHostPorts(errors: Errors, path: string, containers: readonly Container[]): void {
  const taken = new Set<string>();
  containers.forEach((container, i) => {
    (container.ports ?? []).forEach((port, j) => {
      if ((port.hostPort ?? 0) === 0) return;
      const key = `${port.protocol ?? ""}/${port.hostIP ?? ""}/${port.hostPort}`;
      if (taken.has(key)) errors.push(duplicate(`${path}[${i}].ports[${j}].hostPort`, key));
      taken.add(key);
    });
  });
}

function checkResizePolicy(
  errors: Errors,
  path: string,
  policies: readonly ContainerResizePolicy[],
  podRestartPolicy: string,
): void {
  const names = new Set<string>();
  policies.forEach(({ resourceName = "", restartPolicy = "" }: Partial<ContainerResizePolicy>, i) => {
    if (names.has(resourceName)) errors.push(duplicate(`${path}[${i}]`, resourceName));
    names.add(resourceName);
    checkEnum(errors, path, resourceName, ["cpu", "memory"]);
    checkEnum(errors, path, restartPolicy, ["NotRequired", "RestartContainer"]);
    if (podRestartPolicy === "Never" && restartPolicy !== "NotRequired") {
      errors.push(invalid(path, restartPolicy, "must be 'NotRequired' when pod `restartPolicy` is 'Never'"));
    }
  });
}
