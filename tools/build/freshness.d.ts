export function ensureBuilt(): void;
export function recordBuild(files: readonly string[], startedAtMs: number): void;
