// What a pod network must connect: the DaemonSet and Service `web`, whose pods respond with their node's name, and a
// webhook that rejects every ResourceQuota.
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createCa, issueCertificate } from "@triarch/pki";
import type { ImageContent } from "./images.ts";

export const webhookImage = "triarch/node:local";
export const webhookImageContent: ImageContent = { programs: { "/usr/local/bin/node": process.execPath } };

const webhookProgram = `
  https.createServer({ cert: process.env.CERTIFICATE, key: process.env.KEY }, async (request, response) => {
    const { apiVersion, kind, request: { uid } } = await require("node:stream/consumers").json(request);
    const result = { uid, allowed: false, status: { message: "rejected by the webhook" } };
    response.setHeader("content-type", "application/json");
    response.end(JSON.stringify({ apiVersion, kind, response: result }));
  }).listen(8443);`;

const web = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: triarch/busybox:local
        command: [sh, -c, "echo $NODE > /www/index.html; exec httpd -f -p 8080 -h /www"]
        env: [{name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
        volumeMounts: [{name: www, mountPath: /www}]
      volumes: [{name: www, emptyDir: {}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 8080}]}
`;

/** @returns the file with its manifests */
export async function networkWorkload(folder: string): Promise<string> {
  const validity = { nowMs: Date.now(), validityDays: 2 };
  const ca = await createCa({ commonName: "webhook-ca", ...validity });
  const dnsNames = ["webhook.default.svc"];
  const pair = await issueCertificate(ca, { commonName: "webhook", dnsNames, usages: ["server"], ...validity });
  const webhook = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: webhook}
spec:
  selector: {matchLabels: {app: webhook}}
  template:
    metadata: {labels: {app: webhook}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: webhook
        image: ${webhookImage}
        command: [node, --eval, ${JSON.stringify(webhookProgram)}]
        env:
        - {name: CERTIFICATE, value: ${JSON.stringify(pair.certificatePem)}}
        - {name: KEY, value: ${JSON.stringify(pair.keyPem)}}
---
apiVersion: v1
kind: Service
metadata: {name: webhook}
spec: {selector: {app: webhook}, ports: [{port: 443, targetPort: 8443}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: webhook}
webhooks:
- name: quotas.example.test
  admissionReviewVersions: [v1]
  sideEffects: None
  clientConfig: {service: {namespace: default, name: webhook}, caBundle: ${btoa(ca.certificatePem)}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [resourcequotas]}]
`;
  const file = join(folder, "workload.yaml");
  await writeFile(file, `${web}---${webhook}`);
  return file;
}
