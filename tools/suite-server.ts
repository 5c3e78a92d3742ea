import { writeFileSync } from "node:fs";

/** Writes an executable that is `server` as etcd 3.6, for the suites of that release. */
export function writeAsEtcd36(path: string, server: string): void {
  writeFileSync(path, `#!/bin/sh\nETCD_COMPATIBILITY=3.6 exec "${server}" "$@"\n`, { mode: 0o755 });
}
