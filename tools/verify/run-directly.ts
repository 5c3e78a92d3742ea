import { spawnSync } from "node:child_process";
import { repositoryRoot } from "../repository-root.ts";
import { describeUnmetNeeds } from "./needs.ts";
import type { Step } from "./step.ts";

/**
 * Replaces this process with a command that belongs to these steps, and records no result. It first says what the
 * machine lacks, and builds if a step starts Kvorum's programs, which need Linux. A part of a step may need less, so the command still runs.
 */
export function runDirectly(command: readonly string[], steps: readonly Step[]): void {
  for (const { name, needs } of steps)
    for (const line of describeUnmetNeeds(`The step ${name}`, needs)) console.error(line);
  if (!command.includes("--help") && steps.some(({ needs }) => needs.includes("Linux") || needs.includes("root"))) {
    const { status } = spawnSync(process.execPath, ["tools/set-up.ts", "--build"], {
      cwd: repositoryRoot,
      stdio: "inherit",
    });
    if (status !== 0) process.exit(status ?? 1);
  }
  process.execve?.("/usr/bin/env", ["env", ...command], process.env);
}
