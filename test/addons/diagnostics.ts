// What a failed add-on test prints before its cluster is removed.
import type { Pod } from "@triarch/apimachinery";

type Kubectl = (...args: string[]) => Promise<string>;

export async function printDiagnostics(kubectl: Kubectl): Promise<void> {
  const print = async (...args: string[]): Promise<void> => {
    console.error(`$ kubectl ${args.join(" ")}\n${await kubectl(...args).catch(String)}`);
  };
  await print("get", "nodes,pods,persistentvolumeclaims", "-A", "-o", "wide");
  await print("get", "events", "-A", "--field-selector=type=Warning");
  const list = await kubectl("get", "pods", "-A", "-o", "json").catch(() => '{"items":[]}');
  for (const { metadata } of (JSON.parse(list) as { items: Pod[] }).items) {
    const { namespace = "", name = "" } = metadata ?? {};
    await print("-n", namespace, "logs", name, "--all-containers", "--ignore-errors", "--prefix", "--tail=25");
  }
}
