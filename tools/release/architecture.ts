/** The CPU architectures that Kvorum is released for, under the names that container images and Go use. */
export const ARCHITECTURES = ["amd64", "arm64"] as const;
export type Architecture = (typeof ARCHITECTURES)[number];

/** Node's name for each architecture, as in `process.arch`. */
export const NODE_ARCH = { amd64: "x64", arm64: "arm64" } as const satisfies Record<Architecture, string>;

/** The architecture of this machine, or undefined if Kvorum is not released for it. */
export const hostArchitecture = ARCHITECTURES.find((architecture) => NODE_ARCH[architecture] === process.arch);
