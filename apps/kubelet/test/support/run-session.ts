// Usage: run-session.ts SESSION docker|cri|crio
import { runSession } from "./session.ts";

await runSession(
  process.argv[2] ?? "",
  (["cri", "crio"] as const).find((name) => name === process.argv[3]) ?? "docker",
);
