import { execFileSync } from "node:child_process";
import { startTestApiServer } from "triarch/testing";

const server = await startTestApiServer(); // also has url, token, caCertificate and kubeconfig
try {
  const args = ["--kubeconfig", server.kubeconfigFile, "create", "namespace", "demo"];
  execFileSync("kubectl", args, { stdio: "inherit" }); // namespace/demo created
} finally {
  await server.stop();
}
