// Tells the certificates of a cluster's machines from those of its users, in triarch, k3s and kubeadm alike.
import type { CertificateSubject } from "./authenticate.ts";

const componentName =
  /^(system:(node:.+|kube-(proxy|scheduler|controller-manager)|apiserver|k3s-(controller|supervisor))|k3s-cloud-controller-manager|kube-apiserver(-kubelet-client)?)$/;

export function isComponent({ commonName }: Pick<CertificateSubject, "commonName">): boolean {
  return componentName.test(commonName);
}
