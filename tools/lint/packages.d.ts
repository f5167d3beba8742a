export interface WorkspacePackage {
  readonly folder: string;
  readonly manifest: {
    readonly name: string;
    readonly dependencies?: Readonly<Record<string, string>>;
    readonly nx?: { readonly tags?: readonly string[]; readonly targets?: { readonly test?: object } };
  };
}

export function workspacePackages(top: string): WorkspacePackage[];
