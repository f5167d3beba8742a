// Every column that is generated from Kubernetes has a cell and a description.
import t from "tap";
import { resources, tableFor } from "@triarch/api";
import { kubernetesVersion } from "@triarch/apimachinery";
import generatedColumns from "../src/generated/columns.json" with { type: "json" };
import release from "../src/generated/release.json" with { type: "json" };
import { withGeneratedColumns } from "../src/tables/columns.ts";

/** Kubernetes sends one cell more than these have columns. */
const withExtraCell: ReadonlySet<string> = new Set(["networking.k8s.io/ipaddresses"]);

t.test("every resource has the columns of Kubernetes, and a cell for each", async (t) => {
  for (const [key, notation] of Object.entries(generatedColumns)) {
    const [group = "", resource = ""] = key.split("/");
    const table = tableFor({ group, resource });
    const served = table.columns.map(({ name, type, format, priority }) => [name, type, format, priority].join("|"));
    t.equal(served.join(";"), notation, `${key} has a printer in src/tables for its columns`);
    t.equal(table.cells({ metadata: {} }, 0).length, served.length + Number(withExtraCell.has(key)), `${key}: cells`);
  }
});

t.test("columns are recorded for every resource that can be listed", async (t) => {
  const listed = resources.filter(({ verbs }) => verbs.includes("list"));
  t.same(
    listed.map(({ group, resource }) => `${group}/${resource}`).filter((key) => !(key in generatedColumns)),
    [],
  );
});

t.test("a printer that lacks a column, or has another order, is rejected", async (t) => {
  const join = (columns: Record<string, string>) => () =>
    withGeneratedColumns("/namespaces", { columns, cells: () => [] });
  t.doesNotThrow(join({ Name: "a", Status: "b", Age: "c" }));
  t.throws(join({ Name: "a", Age: "c" }), /needs cells for Name, Status, Age, but its printer has Name, Age/);
  t.throws(join({ Name: "a", Age: "c", Status: "b" }), /needs cells for/);
});

t.test("the server reports the release that the files were generated from", async (t) => {
  t.equal(kubernetesVersion.gitVersion, `v${release.version}`);
});
