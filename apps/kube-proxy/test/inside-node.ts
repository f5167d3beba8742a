// Runs inside the network namespace of a test: carries out one order and prints its result as JSON.
// Usage: node inside-node.ts apply ADDRESS... | ask URL COUNT | clean
import { createHash } from "node:crypto";
import { request } from "node:http";
import { removeRules, RuleSet, saveTable } from "@triarch/iptables";
import { planRules } from "@triarch/packet-rules";
import { jumps, ownsChain } from "../src/jumps.ts";

const [order, ...words] = process.argv.slice(2);

function send(url: string): Promise<string> {
  return new Promise((resolve) => {
    const outgoing = request(url, { agent: false, timeout: 3_000 }, (response) => {
      let text = "";
      response.setEncoding("utf8").on("data", (part: string) => (text += part));
      response.on("end", () => resolve(text));
    });
    outgoing.on("timeout", () => outgoing.destroy(new Error("timeout")));
    outgoing.on("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? error.message));
    outgoing.end();
  });
}

async function carryOut(): Promise<unknown> {
  if (order === "apply") {
    const plan = planRules(
      {
        services: [
          { metadata: { namespace: "t", name: "web" }, spec: { clusterIP: "10.96.0.7", ports: [{ port: 80 }] } },
        ],
        endpointSlices: [
          {
            metadata: { namespace: "t", name: "web-1", labels: { "kubernetes.io/service-name": "web" } },
            addressType: "IPv4",
            endpoints: words.map((ip) => ({ addresses: [ip] })),
            ports: [{ name: "", port: 8080, protocol: "TCP" }],
          },
        ],
      },
      {
        family: "IPv4",
        nodeName: "n1",
        zone: undefined,
        nodeIps: [],
        detector: { kind: "cidr", cidr: "10.244.0.0/16" },
        masqueradeAll: false,
        masqueradeBit: 14,
        localhostNodePorts: true,
        nodePortAddresses: [],
        accounting: false,
      },
      (bytes) => createHash("sha256").update(bytes).digest(),
    );
    const rules = new RuleSet({ jumps, owns: ownsChain, family: "IPv4" });
    rules.set("all", plan);
    await rules.commit();
    return null;
  }
  if (order === "ask") {
    const [url = "", count = "1"] = words;
    const responses: string[] = [];
    for (let i = 0; i < Number(count); i++) responses.push(await send(url));
    return responses;
  }
  if (order === "clean") await removeRules(ownsChain);
  return [...(await saveTable("nat")), ...(await saveTable("filter"))].filter((line) => line.includes("KUBE-"));
}

process.stdout.write(JSON.stringify(await carryOut()));
