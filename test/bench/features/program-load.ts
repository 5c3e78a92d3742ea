import { readFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "#/server/lib/base/assert.ts";
import type { Load } from "./feature.ts";
import type { Testbed } from "./testbed.ts";

/** A command that exits by itself, with its checks. */
export interface Program {
  readonly command: readonly string[];
  /** Additional variables, each as NAME=VALUE. */
  readonly environment?: readonly string[];
  /** Runs before each start, and is not measured. */
  readonly before?: () => Promise<void> | void;
  /** Checks the standard output of each run, and is not measured. */
  readonly check?: (output: string) => Promise<void> | void;
  readonly verify?: Load["close"];
}

/** Measures a program from its start to its exit. The driver starts it, because Node does not report a child's CPU time. */
export function programLoad({ driver, folder }: Testbed, program: Program): Load {
  const { command, environment, before, check, verify = () => Promise.resolve({}) } = program;
  const output = join(folder, "output");
  return {
    run: async (operations) => {
      const total = { seconds: 0, cpuSeconds: 0 };
      for (let count = 0; count < operations; count++) {
        await before?.();
        const { seconds, cpuSeconds } = await driver.run(`exec ${JSON.stringify({ command, environment, output })}`);
        total.seconds += must(seconds);
        total.cpuSeconds += must(cpuSeconds);
        await check?.(readFileSync(output, "utf8"));
      }
      return total;
    },
    close: verify,
  };
}
