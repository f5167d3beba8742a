// Usage: run-session.ts SESSION docker|cri
import { runSession } from "./session.ts";

await runSession(process.argv[2] ?? "", process.argv[3] === "cri" ? "cri" : "docker");
