// Whole commands of kubectl and helm. Their own start and parsing are in the time, as a user sees it.
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCommand } from "@triarch/machine";
import { systemPlatform as platform } from "@triarch/platform";
import { stringify } from "yaml";
import { findHelm, findKubectl } from "../../test/client-programs.ts";
import { thisCheckout } from "../servers.ts";
import * as objects from "./objects.ts";
import type { ApiSide, Operation } from "./operation.ts";
import { namespace, scratch } from "./population.ts";

const timeoutMs = 300_000;

async function run(program: "kubectl" | "helm", { kubeconfig, folder }: ApiSide, command: string): Promise<string> {
  const file = program === "kubectl" ? await findKubectl(thisCheckout) : findHelm(thisCheckout, "4");
  const env = { KUBECONFIG: kubeconfig, HOME: folder };
  return runCommand(file ?? program, command.split(" "), { env, cwd: folder, timeoutMs, platform });
}

function kubectl(command: string): Operation<ApiSide> {
  return { name: `kubectl ${command}`, prepare: (side) => () => run("kubectl", side, `-n ${namespace} ${command}`) };
}

/** A Deployment, a Service and a ConfigMap for each of its components. Only the ConfigMaps differ between versions. */
function application(name: string, version: number, { scale }: ApiSide): string {
  const components = Array.from({ length: scale }, (_, index) => `${name}-${index}`);
  return components
    .flatMap((part) => [
      objects.deployment(part),
      objects.service(part),
      objects.configMap(part, objects.settings(version, 2_000)),
    ])
    .map((object) => stringify(object, { aliasDuplicateObjects: false }))
    .join("---\n");
}

function kubectlWithFile(name: string, command: string): Operation<ApiSide> {
  return {
    name: `kubectl ${command}`,
    prepare: async (side, number) => {
      await writeFile(join(side.folder, "application.yaml"), application(name, number, side));
      return () => run("kubectl", side, `-n ${scratch} ${command} -f application.yaml`);
    },
  };
}

function helmWithChart(
  name: string,
  commandOf: (number: number) => { release: string; verb: string },
): Operation<ApiSide> {
  return {
    name: `helm ${name}`,
    prepare: async (side, number) => {
      const { release, verb } = commandOf(number);
      const chart = join(side.folder, "chart");
      await mkdir(join(chart, "templates"), { recursive: true });
      await writeFile(join(chart, "Chart.yaml"), stringify({ apiVersion: "v2", name: "shop", version: "1.0.0" }));
      await writeFile(join(chart, "templates/all.yaml"), application(release, number, side));
      return () => run("helm", side, `-n ${scratch} ${verb} ${release} ./chart`);
    },
  };
}

export const programOperations: readonly Operation<ApiSide>[] = [
  kubectl("api-resources"),
  kubectl("get pods"),
  kubectl("get secrets"),
  kubectl("get all"),
  kubectl("describe pod pod-5"),
  kubectl("describe node node-1"),
  kubectl("explain certificates.spec --api-version bench.example/v1"),
  kubectlWithFile("client", "apply"),
  kubectlWithFile("server", "apply --server-side"),
  helmWithChart("install", (number) => ({ release: `new${number}`, verb: "install" })),
  helmWithChart("upgrade", () => ({ release: "kept", verb: "upgrade --install" })),
  { name: "helm list", prepare: (side) => () => run("helm", side, `-n ${scratch} list`) },
];
