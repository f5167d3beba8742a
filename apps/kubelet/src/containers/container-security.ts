// A container's identity and confinement, from the pod's and its own security context. Pure.
import type { Container, Pod, SeccompProfile } from "@triarch/apimachinery";
import type { ContainerSecurity, RuntimeFeatures } from "@triarch/cri";
import { ConfigError } from "./config-source.ts";

export interface SecurityInput {
  /** The image's `USER`; undefined if the runtime does not read images. */
  readonly imageUser: string | undefined;
  /** The content of the file that `seccompProfileOf` names. */
  readonly seccompJson?: string | undefined;
  readonly seccompFile?: string | undefined;
  readonly strictGroups?: RuntimeFeatures["strictGroups"];
}

export function seccompProfileOf(pod: Pod, container: Container): SeccompProfile | undefined {
  return container.securityContext?.seccompProfile ?? pod.spec?.securityContext?.seccompProfile;
}

/** @throws ConfigError if the container would run as root against its policy */
export function containerSecurity(pod: Pod, container: Container, input: SecurityInput): ContainerSecurity {
  const podContext = pod.spec?.securityContext ?? {};
  const own = container.securityContext ?? {};
  const { runAsUser, runAsGroup, runAsNonRoot, appArmorProfile, seLinuxOptions } = { ...podContext, ...own };
  // `USER` is NAME or UID, optionally followed by :GROUP.
  const imageUser = input.imageUser === undefined ? undefined : input.imageUser.split(":")[0] || "0";
  if (runAsNonRoot === true) checkNonRoot(runAsUser, imageUser);
  const isStrict = podContext.supplementalGroupsPolicy === "Strict";
  const { strictGroups = "withGroup", seccompFile } = input;
  if (isStrict && strictGroups === "never") {
    throw new ConfigError("supplementalGroupsPolicy: Strict needs a newer runtime, such as containerd 2");
  }
  if (isStrict && strictGroups === "withGroup" && runAsGroup === undefined) {
    throw new ConfigError("supplementalGroupsPolicy: Strict is supported only together with runAsGroup");
  }
  const user = runAsGroup === undefined ? runAsUser?.toString() : `${runAsUser ?? imageUser ?? 0}:${runAsGroup}`;
  const { fsGroup, supplementalGroups = [] } = podContext;
  return {
    privileged: own.privileged === true,
    readOnlyRootFilesystem: own.readOnlyRootFilesystem === true,
    ...(user === undefined ? {} : { user }),
    supplementalGroups: [...supplementalGroups, ...(fsGroup === undefined ? [] : [fsGroup])],
    addCapabilities: own.capabilities?.add ?? [],
    dropCapabilities: own.capabilities?.drop ?? [],
    noNewPrivileges: own.allowPrivilegeEscalation === false,
    seccomp: seccompProfileOf(pod, container)?.type === "Unconfined" ? "unconfined" : input.seccompJson,
    appArmor: appArmorProfile?.type === "Unconfined" ? "unconfined" : appArmorProfile?.localhostProfile,
    seLinux: seLinuxOptions,
    ...(seccompFile === undefined ? {} : { seccompFile }),
    ...(isStrict ? { strictGroups: true } : {}),
    ...(own.procMount === "Unmasked" ? { unmaskedProc: true } : {}),
  };
}

function checkNonRoot(runAsUser: number | undefined, imageUser: string | undefined): void {
  if (runAsUser === 0) throw new ConfigError("container's runAsUser breaks non-root policy");
  if (runAsUser !== undefined || imageUser === undefined) return;
  // The kernel truncates a larger number, possibly to 0.
  if (!/^\d+$/.test(imageUser) || Number(imageUser) >= 2 ** 31) {
    throw new ConfigError(
      `container has runAsNonRoot and image has non-numeric user (${imageUser}), cannot verify user is non-root`,
    );
  }
  if (Number(imageUser) === 0) throw new ConfigError("container has runAsNonRoot and image will run as root");
}
