import { writeFileSync } from "node:fs";

/** Writes a wrapper script that runs `server` in the etcd 3.6 compatibility mode, for that release's suites. */
export function writeAsEtcd36(path: string, server: string): void {
  const settings = `ETCD_COMPATIBILITY=3.6 ETCD_IO_THREADS=${String(Number(process.env["KVORUM_IO_THREADS"] ?? 0))}`;
  writeFileSync(path, `#!/bin/sh\n${settings} exec "${server}" "$@"\n`, { mode: 0o755 });
}
