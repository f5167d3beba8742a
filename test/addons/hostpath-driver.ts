// The CSI hostpath driver with its sidecars: local images, and manifests with the paths that every driver's have.
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { addOnProgram, imageFromBinaries, needsAddOns } from "./images.ts";

export const hostpathDriver = "hostpath.csi.k8s.io";
export const hostpathImage = "triarch/csi-hostpath:local";
const hostpathNamespace = "csi";

const programs = ["hostpathplugin", "csi-node-driver-registrar", "csi-provisioner", "csi-attacher", "csi-resizer"];
/** The driver runs these, with options that busybox lacks. */
const tools = ["mount", "umount", "findmnt", "losetup", "fallocate", "cp", "dd"];

export const needsHostpathDriver = (): string | false => needsAddOns(...programs);

/** One image has all programs. */
export async function buildHostpathImage(): Promise<void> {
  const found = await runCommand("sh", ["-c", 'for name; do command -v "$name" || exit; done', "sh", ...tools], {
    platform,
  });
  const optional = needsAddOns("csi-snapshotter") === false ? ["csi-snapshotter"] : [];
  const paths = [...found.trim().split("\n"), ...[...programs, ...optional].map(addOnProgram)];
  const targets = paths.map((path) => [`/usr/local/bin/${path.split("/").at(-1)}`, path] as const);
  await imageFromBinaries(hostpathImage, { programs: Object.fromEntries(targets) });
}

/** What all pods of the driver share, and the StorageClass `hostpath`. */
export const hostpathObjects = `
apiVersion: v1
kind: Namespace
metadata: {name: ${hostpathNamespace}}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: driver, namespace: ${hostpathNamespace}}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: csi-hostpath}
rules:
- {apiGroups: [""], resources: [nodes, pods], verbs: [get, list, watch]}
- apiGroups: [""]
  resources: [persistentvolumes, persistentvolumeclaims, persistentvolumeclaims/status, events]
  verbs: [get, list, watch, create, update, patch, delete]
- {apiGroups: [storage.k8s.io], resources: [storageclasses, csinodes, volumeattributesclasses], verbs: [get, list, watch]}
- {apiGroups: [storage.k8s.io], resources: [volumeattachments, volumeattachments/status], verbs: [get, list, watch, patch]}
- apiGroups: [snapshot.storage.k8s.io]
  resources: [volumesnapshotclasses, volumesnapshots, volumesnapshotcontents, volumesnapshotcontents/status]
  verbs: [get, list, watch, update, patch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: csi-hostpath}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: csi-hostpath}
subjects: [{kind: ServiceAccount, name: driver, namespace: ${hostpathNamespace}}]
---
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata: {name: ${hostpathDriver}}
spec: {podInfoOnMount: true, fsGroupPolicy: File, volumeLifecycleModes: [Persistent, Ephemeral]}
---
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata: {name: hostpath}
provisioner: ${hostpathDriver}
allowVolumeExpansion: true
`;

export interface DriverPod {
  readonly node: string;
  /** The directory of this machine that holds the volumes. */
  readonly dataDir: string;
  /** It also runs the provisioner, the attacher and the resizer. */
  readonly isController: boolean;
  /** It also runs the snapshotter, which needs `installSnapshotController`. */
  readonly takesSnapshots?: boolean;
  readonly flags: readonly string[];
}

/** The manifest of the pod `driver-NODE`. */
export function hostpathPod({ node, dataDir, isController, takesSnapshots = false, flags }: DriverPod): string {
  const socket = { name: "socket", mountPath: "/csi" };
  const sidecar = (name: string, args: readonly string[] = [], volumeMounts: readonly object[] = []) => ({
    name,
    image: hostpathImage,
    command: [name, "--csi-address=/csi/csi.sock", ...args],
    volumeMounts: [socket, ...volumeMounts],
  });
  const driver = {
    name: "hostpath",
    image: hostpathImage,
    command: ["hostpathplugin", "--endpoint=unix:///csi/csi.sock", "--enable-attach", ...flags],
    securityContext: { privileged: true },
    volumeMounts: [
      socket,
      { name: "pods", mountPath: "/var/lib/kubelet/pods", mountPropagation: "Bidirectional" },
      { name: "plugins", mountPath: "/var/lib/kubelet/plugins", mountPropagation: "Bidirectional" },
      { name: "data", mountPath: "/csi-data-dir" },
      { name: "dev", mountPath: "/dev" },
    ],
  };
  const registrar = sidecar(
    "csi-node-driver-registrar",
    ["--kubelet-registration-path=/var/lib/kubelet/plugins/csi-hostpath/csi.sock"],
    [{ name: "registry", mountPath: "/registration" }],
  );
  const controllers = isController ? ["csi-provisioner", "csi-attacher", "csi-resizer"] : [];
  if (takesSnapshots) controllers.push("csi-snapshotter");
  const hostPath = (name: string, path: string, type = "Directory") => ({ name, hostPath: { path, type } });
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Pod",
    metadata: { name: `driver-${node}`, namespace: hostpathNamespace },
    spec: {
      nodeName: node,
      serviceAccountName: "driver",
      tolerations: [{ operator: "Exists" }],
      containers: [driver, registrar, ...controllers.map((name) => sidecar(name))],
      volumes: [
        hostPath("socket", "/var/lib/kubelet/plugins/csi-hostpath", "DirectoryOrCreate"),
        hostPath("pods", "/var/lib/kubelet/pods"),
        hostPath("plugins", "/var/lib/kubelet/plugins"),
        hostPath("registry", "/var/lib/kubelet/plugins_registry"),
        hostPath("data", dataDir, "DirectoryOrCreate"),
        hostPath("dev", "/dev"),
      ],
    },
  });
}
