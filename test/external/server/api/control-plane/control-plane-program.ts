import { rmSync } from "node:fs";
import { join } from "node:path";
import { kubernetesBinary } from "#/tools/kubernetes/binaries.ts";
import { LoggedProcess } from "#/test/support/processes/logged-process.ts";

const STOP_TIMEOUT_MS = 30_000;

/** A control plane process that must keep running until `stop` is called. */
export class ControlPlaneProgram extends LoggedProcess {
  constructor(folder: string, name: string, flags: readonly string[]) {
    super({ name, command: [kubernetesBinary(name), ...flags], logPath: join(folder, `${name}.log`) });
    rmSync(this.logPath, { force: true });
    this.start();
  }

  override stop(): Promise<void> {
    return super.stop(STOP_TIMEOUT_MS);
  }
}
