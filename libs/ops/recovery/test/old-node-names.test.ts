import t from "tap";
import { planMove, sourceObject } from "@triarch/migration";
import { nodeNameWarning, requireOldNodeName } from "../src/restore/old-node-names.ts";

const moveOf = (names: readonly string[], apiVersion = "v1") =>
  planMove(
    names.map((name) =>
      sourceObject({ apiVersion, kind: "Node", metadata: { name, finalizers: ["wrangler.cattle.io/node"] } }),
    ),
  );
const forServer = (name: string, oldNames: readonly string[]) =>
  nodeNameWarning(moveOf(oldNames), { kind: "server", name }).join("\n");

function rejection(name: string, oldNames: readonly string[], isNamed: boolean): string | undefined {
  try {
    return void requireOldNodeName(moveOf(oldNames), { kind: "server", name }, isNamed);
  } catch (error) {
    return `${(error as Error).message}; ${(error as { remedy: string }).remedy}`;
  }
}

t.test("a server that takes over no old node is rejected, with the name that would", async (t) => {
  t.match(rejection("s1", ["old"], false), /named s1, and no old node is \(old\).*--name old to/);
  t.match(rejection("b", ["a.example.com", "b.example.com"], true), "--name b.example.com to", "without the domain");
  t.match(rejection("b.example.com", ["a", "b"], true), "--name b to", "with the domain");
  t.match(rejection("s1", ["g", "f", "e", "d", "c", "b", "a"], false), /\(a, b, c, d, e and 2 more\).*--name NODE to/);
  t.equal(rejection("b", ["a", "b"], false), undefined);
  t.equal(rejection("b", [], false), undefined);
});

t.test("a name that is given and clearly new adds a node", async (t) => {
  t.equal(rejection("s1", ["old"], true), undefined);
  t.match(forServer("s1", ["old"]), /named s1, and no old node is \(old\)[^]*--name/);
});

t.test("a local cluster is told that only a server can be named", async (t) => {
  t.match(nodeNameWarning(moveOf(["old"]), { kind: "local", names: ["w1"] }).join("\n"), /\(old\)[^]*as a server/);
});

t.test("there is no warning if a name matches, or if there was no node", async (t) => {
  t.equal(forServer("b", ["a", "b"]), "");
  t.equal(forServer("b", []), "");
  t.strictSame(nodeNameWarning(moveOf(["w2"]), { kind: "local", names: ["w1", "w2"] }), []);
  t.strictSame(nodeNameWarning(moveOf(["a"], "k3s.cattle.io/v1"), { kind: "server", name: "b" }), [], "another group");
});
