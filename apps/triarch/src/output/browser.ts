// Opens a secret URL in the user's browser. Other users can read a command line, so the browser gets a private file
// that redirects to it.
import { join } from "node:path";
import type { Platform } from "@triarch/platform";

/** Does nothing without a desktop. @param cleanup removes the file */
export async function openInBrowser(
  platform: Platform,
  url: () => string,
  cleanup: AsyncDisposableStack,
): Promise<void> {
  const isMac = process.platform === "darwin";
  if (!isMac && !platform.process.env["DISPLAY"] && !platform.process.env["WAYLAND_DISPLAY"]) return;
  const folder = cleanup.use(await platform.files.mkdtempDisposable(join(platform.os.tmpdir(), "triarch-console-")));
  const file = join(folder.path, "console.html");
  await platform.files.writeFile(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${url()}">`, {
    mode: 0o600,
  });
  platform.programs
    .spawn(isMac ? "open" : "xdg-open", [file], { stdio: "ignore", detached: true })
    .on("error", () => platform.console.error("No browser could be started; open the link yourself."))
    .unref();
}
