import { tmpdir } from "node:os";
import t from "tap";
import { localImage } from "@triarch/machine";
import { createDockerRuntime } from "@triarch/runtime-docker";
import { checkRuntimeContract } from "../support/runtime-contract.ts";

const clusterId = process.env["KUBELET_TEST_CLUSTER"] ?? "";

t.test("the Docker runtime", (t) =>
  checkRuntimeContract(
    t,
    createDockerRuntime({ clusterId, nodeName: "n1", stateDir: tmpdir(), pause: { image: localImage } }),
  ),
);
