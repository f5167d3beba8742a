// Some of upstream's tests enter the machine's namespaces from a pod. This policy stops any that the selection misses.

export const guardMessage = "changes the machine; pass --disposable-machine";

export const machineGuard = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: stay-out-of-the-machine}
spec:
  matchConstraints:
    resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
  validations:
  - expression: >-
      !(has(object.spec.hostPID) && object.spec.hostPID &&
        object.spec.containers.exists(c, c.?securityContext.?privileged.orValue(false))) &&
      !(has(object.spec.volumes) && object.spec.volumes.exists(v, has(v.hostPath) && v.hostPath.path == "/"))
    message: this test ${guardMessage}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: stay-out-of-the-machine}
spec: {policyName: stay-out-of-the-machine, validationActions: [Deny]}
`;
