// Opens a secret URL in the user's browser. Other users can read a command line, so the browser gets a private file
// that redirects to it.
import { spawn } from "node:child_process";
import { mkdtempDisposable, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** Does nothing without a desktop. @param cleanup removes the file */
export async function openInBrowser(url: () => string, cleanup: AsyncDisposableStack): Promise<void> {
  const isMac = process.platform === "darwin";
  if (!isMac && !process.env["DISPLAY"] && !process.env["WAYLAND_DISPLAY"]) return;
  const folder = cleanup.use(await mkdtempDisposable(join(tmpdir(), "triarch-console-")));
  const file = join(folder.path, "console.html");
  await writeFile(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${url()}">`, { mode: 0o600 });
  spawn(isMac ? "open" : "xdg-open", [file], { stdio: "ignore", detached: true })
    .on("error", () => console.error("No browser could be started; open the link yourself."))
    .unref();
}
