// Reduces paths and messages to what all occurrences of one fault share.

/** Returns the last two names of a field path, so that a pod's field is the same in every kind that has a template. */
export function fieldOf(path: string): string {
  return path
    .replace(/\[[^\]]*\]/g, "")
    .split(".")
    .slice(-2)
    .join(".");
}

/** Removes the values and the indexes from a message, and shortens its paths. */
export function wordingOf(message: string): string {
  return (message.split("\n")[0] ?? "")
    .replace(/"(?:[^"\\]|\\.)*"/g, "_")
    .replace(/[{[].*[}\]]/g, "_")
    .replace(/-?\d+|\b(?:null|true|false)\b/g, "_")
    .replace(/\b(?:\w+\.)+(\w+\.\w+)/g, "$1")
    .slice(0, 100);
}
