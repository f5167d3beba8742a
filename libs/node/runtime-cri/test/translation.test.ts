import t from "tap";
import type { ContainerConfig, SandboxConfig } from "@triarch/cri";
import { cri } from "../src/api/methods.ts";
import { containerRequest } from "../src/requests.ts";
import { runtimeFacts } from "../src/runtime-facts.ts";
import { signalNumber } from "../src/stop-signal.ts";

const kernel = { appArmor: true, seLinux: false, cgroupV2: true };
const { response } = cri.status;

t.test("an old containerd is read from its configuration, and a newer runtime from CRI", (t) => {
  const config = {
    containerd: { defaultRuntimeName: "runc", runtimes: { runc: { options: { SystemdCgroup: true } } } },
    cni: { confDir: "/net.d" },
  };
  const old = response.decode(response.encode({ info: { config: JSON.stringify(config) } }));
  t.has(runtimeFacts({ status: old, cgroupDriver: undefined, storageDir: "/s" }, kernel), {
    cniConfDir: "/net.d",
    features: { cgroupDriver: "systemd", userNamespaces: false, strictGroups: "never", deviceAnnotations: false },
  });
  const handlers = [{ name: "", features: { userNamespaces: true, recursiveReadOnly: true } }];
  const recent = response.decode(response.encode({ handlers, features: { strictGroups: true } }));
  t.has(runtimeFacts({ status: recent, cgroupDriver: 1, storageDir: "/s" }, kernel), {
    cniConfDir: "/etc/cni/net.d",
    features: { cgroupDriver: "cgroupfs", userNamespaces: true, recursiveReadOnly: true, strictGroups: "always" },
  });
  t.end();
});

t.test("a container is confined by default, and on cgroup v2 is killed as a whole", (t) => {
  const pod = { uid: "u", namespace: "n", name: "p" };
  const namespaces = { hostNetwork: false, hostPid: false };
  const sandbox: SandboxConfig = { pod, attempt: 0, hostname: "p", ...namespaces, portMappings: [], sysctls: {} };
  const flags = { privileged: false, readOnlyRootFilesystem: false, noNewPrivileges: false };
  const security = {
    ...flags,
    user: "www:5",
    supplementalGroups: [],
    addCapabilities: [],
    dropCapabilities: ["CAP_net_raw"],
  };
  const empty = { env: [], mounts: [], resources: {}, stdin: false, tty: false };
  const config: ContainerConfig = { name: "c", attempt: 0, image: "i", ...empty, security };
  const request = (cgroupV2: boolean) =>
    containerRequest({ clusterId: "c", nodeName: "n" }, sandbox, config, { imageId: "sha256:1", cgroupV2 }).linux;
  t.same([request(true)?.resources?.unified, request(false)?.resources?.unified], [{ "memory.oom.group": "1" }, {}]);
  const confinement = request(true)?.security;
  t.has(confinement, { username: "www", gid: { value: 5 }, seccomp: { type: 0 }, capabilities: { drop: ["NET_RAW"] } });
  t.ok(confinement?.maskedPaths?.includes("/proc/kcore") && confinement.readOnlyPaths?.includes("/proc/sys"));
  t.end();
});

t.test("signal names", (t) => {
  t.same(["SIGTERM", "SIGRTMIN+3", "SIGRTMAX-1", "SIGNONE", ""].map(signalNumber), [15, 37, 63, undefined, undefined]);
  t.end();
});
