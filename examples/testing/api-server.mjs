import { CoreV1Api, KubeConfig } from "@kubernetes/client-node";
import { startTestApiServer } from "triarch/testing";

const server = await startTestApiServer();
const config = new KubeConfig();
config.loadFromString(server.kubeconfig);
const api = config.makeApiClient(CoreV1Api);
const namespace = await api.createNamespace({ body: { metadata: { name: "demo" } } });
console.log(namespace.status?.phase); // Active
await server.stop();
