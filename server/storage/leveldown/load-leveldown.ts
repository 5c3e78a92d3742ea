import type { LevelDown } from "leveldown";
import { messageOf } from "../../lib/base/message-of.ts";

/** The newest symbol versions that leveldown's binary for Linux on arm64 uses. A test reads them from that binary. */
export const ARM64_MINIMUM = { glibc: "2.34", libstdcxx: "3.4.29" } as const;

/** Loads the leveldown binding, which no other file does. Its prebuilt N-API binary needs no install script. */
export async function loadLeveldown(): Promise<(location: string) => LevelDown> {
  try {
    // The cast is needed because leveldown's typings do not describe the function that this CommonJS module exports.
    return (await import("leveldown")).default as unknown as (location: string) => LevelDown;
  } catch (cause) {
    throw new Error(`cannot load the native module leveldown. ${remedy()} The loader reported: ${messageOf(cause)}`, {
      cause,
    });
  }
}

function remedy(): string {
  if (process.platform !== "linux" || process.arch !== "arm64")
    return "Install Kvorum again, on a platform that docs/package.md lists, or use its image.";
  return (
    `On arm64 it needs glibc ${ARM64_MINIMUM.glibc} or newer, and a libstdc++ with GLIBCXX_${ARM64_MINIMUM.libstdcxx}. ` +
    "Use at least Debian 12, Ubuntu 22.04 or RHEL 9, or use Kvorum's image."
  );
}
