// The commands that remove a host, as the runbook has them. Deleting a server's Node would leave its member in the store.

export function removalCommand(name: string, servers: ReadonlySet<string>): string {
  return servers.has(name) ? `triarch member remove ${name}` : `kubectl delete node ${name}`;
}

/** For a caller that does not know the members. */
export function eitherRemovalText(name: string): string {
  return `\`triarch member remove ${name}\` for a server or \`kubectl delete node ${name}\` for an agent`;
}
