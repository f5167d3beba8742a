// Where a root of local-path volumes has its pool. The directory of a pooled volume is a relative link into it.
export const volumePool = {
  /** The file that holds the pool's XFS. */
  image: ".pool.img",
  /** Its mount point. */
  folder: ".pool",
} as const;

/** The target of the link to a pooled volume. */
export function pooledLinkOf(homeName: string): string {
  return `${volumePool.folder}/volumes/${homeName}/data`;
}

/** @returns undefined for a link that the operator has made */
export function homeNameOfLink(target: string): string | undefined {
  return /^\.pool\/volumes\/([^/.][^/]*)\/data$/.exec(target)?.[1];
}

/** While this file exists, a restore is replacing the volume's files, and no pod may use it. */
export function switchMarkOf(root: string, volumeName: string): string {
  return `${root}/.switching/${volumeName}`;
}
