import { createRoot } from "react-dom/client";
import "uplot/dist/uPlot.min.css";
import { App } from "./app.tsx";
import { LiveConnection } from "./live/connection.ts";
import { obtainSession } from "./live/session.ts";
import { ConnectionContext } from "./live/use-topic.ts";
import "./styles/base.css";
import "./styles/components.css";
import "./styles/views.css";
import { applyTheme } from "./theme.ts";

applyTheme();
// A new link that is pasted into an open tab changes only the fragment.
addEventListener("hashchange", () => location.hash.startsWith("#link=") && location.reload());
const connection = new LiveConnection(await obtainSession());
createRoot(document.getElementById("root") ?? document.body).render(
  <ConnectionContext value={connection}>
    <App />
  </ConnectionContext>,
);
