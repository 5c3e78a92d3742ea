import { writeFileSync } from "node:fs";

/** Writes a wrapper script that runs `server` in the etcd 3.6 compatibility mode, for that release's suites. */
export function writeAsEtcd36(path: string, server: string): void {
  writeFileSync(path, `#!/bin/sh\nETCD_COMPATIBILITY=3.6 exec "${server}" "$@"\n`, { mode: 0o755 });
}
