/** The processors that Kvorum is released for, as images and Go name them. */
export const ARCHITECTURES = ["amd64", "arm64"] as const;
export type Architecture = (typeof ARCHITECTURES)[number];

/** What Node calls each. */
export const NODE_ARCH = { amd64: "x64", arm64: "arm64" } as const satisfies Record<Architecture, string>;

/** That of this machine, if it is one of them. */
export const hostArchitecture = ARCHITECTURES.find((architecture) => NODE_ARCH[architecture] === process.arch);
