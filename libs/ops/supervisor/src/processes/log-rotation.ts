import type { WithPlatform } from "@triarch/platform";

/**
 * Moves the content of an oversized log to FILE.1, replacing the previous one. Like logrotate's copytruncate, it leaves
 * the writer's descriptor valid, so that processes do not depend on the supervisor for logging. A line written between
 * the copy and the truncation is lost.
 */
export async function rotateLog(file: string, sizeBytesMax: number, { platform }: WithPlatform): Promise<void> {
  const sizeBytes = await platform.files.stat(file).then(
    ({ size }) => size,
    () => 0,
  );
  if (sizeBytes <= sizeBytesMax) return;
  await platform.files.copyFile(file, `${file}.1`);
  await platform.files.truncate(file);
}
