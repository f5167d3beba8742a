// Takes one container from its spec to a running process: image, environment, mounts, create, start, postStart.
import { dirname } from "node:path";
import type { Container, Pod } from "@triarch/apimachinery";
import { confinedPath, decodeText, messageOf, PathError } from "@triarch/base";
import type { ContainerSecurity, ImageInfo, Mount, Sandbox } from "@triarch/cri";
import { rejectUnsupported } from "../admission/unsupported-fields.ts";
import { ConfigError } from "../containers/config-source.ts";
import { containerConfig } from "../containers/container-config.ts";
import { containerSecurity, seccompProfileOf } from "../containers/container-security.ts";
import { withDevices } from "../devices/device-config.ts";
import { ImageError } from "../images/image-puller.ts";
import { runHook } from "../probes/probe-check.ts";
import { containerDevices, containerMounts } from "../volumes/container-mounts.ts";
import type { Waiting } from "../model/outcomes.ts";
import { graceSecondsOf, uidOf, type PodContainer } from "../model/pod-containers.ts";
import { eventsOf, type PodContext } from "./pod-context.ts";
import { running, type KnownContainer } from "./pod-history.ts";
import type { PodResources } from "./pod-resources.ts";
import { podIpsOf } from "./pod-status.ts";
import { currentRound } from "./restart-rounds.ts";

export interface StartRequest extends PodContainer {
  readonly pod: Pod;
  readonly attempt: number;
  readonly sandbox: Sandbox;
  /** The pod's other containers. */
  readonly containers: readonly KnownContainer[];
  readonly resources: PodResources;
  readonly signal: AbortSignal;
}

/** @returns undefined if the container runs, otherwise the reason for its status. @throws when the signal aborts */
export async function startContainer(context: PodContext, request: StartRequest): Promise<Waiting | undefined> {
  const { runtime } = context;
  const { pod, container, resources, signal } = request;
  const event = eventsOf(context, pod, container.name);
  let reason = "CreateContainerError";
  try {
    if (context.directories !== undefined)
      rejectUnsupported(pod, { starting: container, features: await runtime.features() });
    const { image = "", imagePullPolicy: policy } = container;
    const id = await create(context, request, await resources.images.ensure({ pod, image, policy, event, signal }));
    event("Normal", "Created", `Container created: ${container.name}`);
    signal.throwIfAborted();
    reason = "RunContainerError";
    await resources.volumes?.requireDirectories();
    // The pull may have taken longer than the node's lease.
    const obstacle = context.fence?.obstacleTo(pod) ?? context.holder.obstacleTo(pod);
    if (obstacle !== undefined) return { reason: "Fenced", message: obstacle };
    await runtime.startContainer(id);
    event("Normal", "Started", `Container started: ${container.name}`);
    return await postStart(context, request, id);
  } catch (error) {
    signal.throwIfAborted();
    const message = messageOf(error);
    if (error instanceof ImageError) return { reason: error.reason, message };
    event("Warning", "Failed", `Error: ${message}`);
    const isConfig = error instanceof ConfigError || error instanceof PathError;
    return { reason: isConfig ? "CreateContainerConfigError" : reason, message };
  }
}

async function create(context: PodContext, request: StartRequest, image: ImageInfo): Promise<string> {
  const { pod, container, attempt, sandbox, resources, signal } = request;
  const security = await securityOf(context, pod, container, image);
  await resources.setUpVolumes(pod, true, signal);
  const podIps = podIpsOf(pod, sandbox, context.node.hostIp);
  const env = await resources.environment(pod, container, podIps);
  signal.throwIfAborted();
  const mounts = await mountsOf(context, request, env, podIps);
  const nodeMemoryBytes = context.node.memoryBytes ?? context.node.allocatable.memoryBytes;
  const pidOf = targetOf(request);
  const round = currentRound(pod, request.containers);
  const config = containerConfig({ pod, container, attempt, env, mounts, security, nodeMemoryBytes, pidOf, round });
  const claimed = await resources.claimedDevices(pod, container, signal);
  const grants = { plugins: (await context.devices?.prepare(pod, request)) ?? [], claimed };
  const devices = resources.volumes === undefined ? [] : containerDevices(container, resources.volumes.paths);
  await resources.volumes?.requireDirectories();
  return context.runtime.createContainer(
    sandbox,
    withDevices({ ...config, devices }, grants, await context.runtime.features()),
  );
}

async function mountsOf(
  { platform, directories, dns, runtime, isolatedFiles, recorder }: PodContext,
  { pod, container, attempt, resources, signal }: StartRequest,
  env: ReadonlyMap<string, string>,
  podIps: readonly string[],
): Promise<readonly Mount[]> {
  const volumes = resources.volumes?.paths;
  if (directories === undefined || volumes === undefined) return [];
  const { recursiveReadOnly, seLinux } = await runtime.features();
  return containerMounts(platform, {
    directories,
    dns,
    pod,
    container,
    attempt,
    podIps,
    env,
    volumes,
    isolatedFiles,
    signal,
    recursiveReadOnly,
    seLinux,
    warnOfDns: (message) => eventsOf({ recorder }, pod)("Warning", "DNSConfigForming", message),
  });
}

/** @throws ConfigError if the node cannot provide the confinement that the pod requires */
async function securityOf(
  context: PodContext,
  pod: Pod,
  container: Container,
  image: ImageInfo,
): Promise<ContainerSecurity> {
  const { directories, runtime } = context;
  if (directories === undefined) return containerSecurity(pod, container, { imageUser: image.user });
  const features = await runtime.features();
  const { appArmorProfile, seLinuxOptions = {} } = { ...pod.spec?.securityContext, ...container.securityContext };
  if (!features.appArmor && (appArmorProfile?.type ?? "Unconfined") !== "Unconfined") {
    throw new ConfigError("cannot enforce appArmorProfile: AppArmor is not enabled on the host");
  }
  if (!features.seLinux && Object.keys(seLinuxOptions).length > 0) {
    const message = "seLinuxOptions has no effect: SELinux is not enabled in the container runtime";
    eventsOf(context, pod, container.name)("Warning", "SELinuxDisabled", message);
  }
  const { type, localhostProfile = "" } = seccompProfileOf(pod, container) ?? {};
  const input = { imageUser: image.user, strictGroups: features.strictGroups };
  if (type !== "Localhost") return containerSecurity(pod, container, input);
  const seccompJson = await readProfile(context, pod, confinedPath(directories.seccomp, localhostProfile));
  // A CRI runtime reads a file, and only plain UTF-8, so it gets a copy of what was validated.
  const seccompFile = directories.disk(uidOf(pod), "etc", container.name, "seccomp.json");
  await context.platform.files.mkdir(dirname(seccompFile), { recursive: true });
  await context.platform.files.writeFile(seccompFile, seccompJson);
  return containerSecurity(pod, container, { ...input, seccompJson, seccompFile });
}

async function readProfile({ isolatedFiles }: PodContext, pod: Pod, file: string): Promise<string> {
  try {
    const use = { path: file, namespace: pod.metadata?.namespace };
    return JSON.stringify(JSON.parse(decodeText(await isolatedFiles.run(use, ({ files }) => files.readFile(file)))));
  } catch (cause) {
    throw new ConfigError(`cannot load seccomp profile ${file}: ${messageOf(cause)}`, { cause });
  }
}

/** The container whose processes an ephemeral container sees. */
function targetOf({ container: { targetContainerName = "" }, containers }: StartRequest): string | undefined {
  if (targetContainerName === "") return undefined;
  const target = running(containers).find(({ name }) => name === targetContainerName);
  if (target === undefined) throw new ConfigError(`target container "${targetContainerName}" is not running`);
  return target.id;
}

async function postStart(
  context: PodContext,
  request: StartRequest,
  containerId: string,
): Promise<Waiting | undefined> {
  const { runtime, node } = context;
  const { pod, container, sandbox, signal } = request;
  const hook = container.lifecycle?.postStart;
  if (hook === undefined) return undefined;
  const [podIp = ""] = podIpsOf(pod, sandbox, node.hostIp);
  const result = await runHook(context.platform, hook, { container, containerId, podIp, runtime }, signal);
  signal.throwIfAborted();
  if (result.ok) return undefined;
  eventsOf(context, pod, container.name)("Warning", "FailedPostStartHook", `PostStartHook failed: ${result.failure}`);
  await runtime.stopContainer(containerId, graceSecondsOf(pod));
  return { reason: "PostStartHookError", message: result.failure };
}
