// Validates the fields that depend on a pod's operating system.
import {
  type Container,
  dns1123Subdomain,
  type EphemeralContainer,
  forbidden,
  invalid,
  notSupported,
  type PodSpec,
  required,
  type WindowsSecurityContextOptions,
} from "@triarch/apimachinery";
import { checkText, type Errors } from "./basics.ts";

const credentialSpecKibMax = 64;
const domainLengthMax = 256;
const userLengthMax = 104;
const netBios = /^[^\\/:*?"<>|.][^\\/:*?"<>|]{0,14}$/;
const dnsLabel = "[a-zA-Z0-9](?:[a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?";
const dnsName = new RegExp(`^${dnsLabel}(?:\\.${dnsLabel})*$`);

/** Every container of a pod with its path. */
export function containersOf(
  spec: Partial<PodSpec>,
  path: string,
): readonly (readonly [Container | EphemeralContainer, string])[] {
  const lists = ["initContainers", "containers", "ephemeralContainers"] as const;
  return lists.flatMap((list) =>
    (spec[list] ?? []).map((container, i) => [container, `${path}.${list}[${i}]`] as const),
  );
}

export function checkOs(errors: Errors, path: string, spec: Partial<PodSpec>): void {
  if (spec.os === undefined) return;
  const { name = "" }: { readonly name?: string } = spec.os;
  if (name === "") errors.push(required(`${path}.os.name`));
  else if (name === "linux") checkLinux(errors, path, spec);
  else if (name === "windows") checkWindows(errors, path, spec);
  else errors.push(notSupported(`${path}.os`, name, ["linux", "windows"]));
}

function checkLinux(errors: Errors, path: string, spec: Partial<PodSpec>): void {
  const text = "windows options cannot be set for a linux pod";
  const contexts = [
    [spec.securityContext, path] as const,
    ...containersOf(spec, path).map(([container, field]) => [container.securityContext, field] as const),
  ];
  for (const [context, field] of contexts) {
    if (context?.windowsOptions !== undefined) {
      errors.push(forbidden(`${field}.securityContext.windowsOptions`, text));
    }
  }
}

/**
 * Linux-only fields in Kubernetes' order. Its internal form keeps the host namespace fields in the security context.
 */
const linuxOfPods = [
  "appArmorProfile",
  "seLinuxOptions",
  "hostUsers",
  "hostPID",
  "hostIPC",
  "seccompProfile",
  "fsGroup",
  "fsGroupChangePolicy",
  "sysctls",
  "shareProcessNamespace",
  "runAsUser",
  "runAsGroup",
  "supplementalGroups",
  "supplementalGroupsPolicy",
  "seLinuxChangePolicy",
] as const;
const ofSpec = ["hostUsers", "hostPID", "hostIPC", "shareProcessNamespace"] as const;
const isOfSpec = (field: string): field is (typeof ofSpec)[number] => (ofSpec as readonly string[]).includes(field);
const linuxOfContainers = [
  "appArmorProfile",
  "seLinuxOptions",
  "seccompProfile",
  "capabilities",
  "readOnlyRootFilesystem",
  "privileged",
  "allowPrivilegeEscalation",
  "procMount",
  "runAsUser",
  "runAsGroup",
] as const;

function checkWindows(errors: Errors, path: string, spec: Partial<PodSpec>): void {
  const reject = (field: string): void => {
    errors.push(forbidden(field, "cannot be set for a windows pod"));
  };
  const context = spec.securityContext ?? {};
  for (const field of linuxOfPods) {
    if (isOfSpec(field)) {
      if (spec[field] !== undefined) reject(`${path}.${field}`);
    } else if (context[field] !== undefined) reject(`${path}.securityContext.${field}`);
  }
  for (const [{ securityContext }, field] of containersOf(spec, path)) {
    for (const name of linuxOfContainers) {
      if (securityContext?.[name] !== undefined) reject(`${field}.securityContext.${name}`);
    }
  }
}

/** If any container is a Windows HostProcess container, all must be, and the pod must use the host network. */
export function checkHostProcess(errors: Errors, path: string, spec: Partial<PodSpec>): void {
  const ofPod = spec.securityContext?.windowsOptions?.hostProcess;
  const all = containersOf(spec, path);
  let count = 0;
  for (const [{ securityContext }, field] of all) {
    const own = securityContext?.windowsOptions?.hostProcess;
    if (ofPod !== undefined && own !== undefined && ofPod !== own) {
      const text = `pod hostProcess value must be identical if both are specified, was ${ofPod}`;
      errors.push(invalid(`${field}.securityContext.windowsOptions.hostProcess`, own, text));
    }
    if (own ?? ofPod ?? false) count++;
  }
  if (count === 0) return;
  if (count !== all.length) {
    const text = "If pod contains any hostProcess containers then all containers must be HostProcess containers";
    errors.push(invalid(path, "", text));
  }
  if (spec.hostNetwork !== true) {
    const text = "hostNetwork must be true if pod contains any hostProcess containers";
    errors.push(invalid(`${path}.hostNetwork`, false, text));
  }
}

export function checkWindowsOptions(
  errors: Errors,
  path: string,
  options: WindowsSecurityContextOptions | undefined,
): void {
  const { gmsaCredentialSpecName: name, gmsaCredentialSpec: spec, runAsUserName: user } = options ?? {};
  if (name !== undefined) checkText(errors, `${path}.gmsaCredentialSpecName`, name, dns1123Subdomain);
  if (spec === "") {
    errors.push(invalid(`${path}.gmsaCredentialSpec`, spec, "gmsaCredentialSpec cannot be an empty string"));
  } else if ((spec ?? "").length > credentialSpecKibMax * 1024) {
    const text = `gmsaCredentialSpec size must be under ${credentialSpecKibMax} KiB`;
    errors.push(invalid(`${path}.gmsaCredentialSpec`, spec, text));
  }
  if (user !== undefined) checkText(errors, `${path}.runAsUserName`, user, windowsUser);
}

/** `USER` or `DOMAIN\USER`. */
function windowsUser(value: string): readonly string[] {
  if (value === "") return ["runAsUserName cannot be an empty string"];
  if (hasControl(value)) return ["runAsUserName cannot contain control characters"];
  const parts = value.split("\\");
  if (parts.length > 2) return ["runAsUserName cannot contain more than one backslash"];
  const [user = "", domain] = parts.reverse();
  const texts: string[] = [];
  if ((domain ?? "").length >= domainLengthMax) {
    texts.push(`runAsUserName's Domain length must be under ${domainLengthMax} characters`);
  }
  if (domain !== undefined && !netBios.test(domain) && !dnsName.test(domain)) {
    texts.push("runAsUserName's Domain doesn't match the NetBios nor the DNS format");
  }
  if (user === "") texts.push("runAsUserName's User cannot be empty");
  else if (user.length > userLengthMax) {
    texts.push(`runAsUserName's User length must not be longer than ${userLengthMax} characters`);
  }
  if (/^[. ]+$/.test(user)) texts.push("runAsUserName's User cannot contain only periods or spaces");
  if (/["/\\:;|=,+*?<>@[\]]/.test(user)) {
    texts.push("runAsUserName's User cannot contain the following characters: \"/\\:;|=,+*?<>@[]");
  }
  return texts;
}

function hasControl(text: string): boolean {
  return [...text].some((character) => character < " " || character === "\u007f");
}
