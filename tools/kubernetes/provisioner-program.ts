import { extname, join } from "node:path";
import type { Program } from "./program.ts";

/** The line that the provisioner logs once it is watching claims. */
export const PROVISIONER_READY = "watching claims and volumes";

/** The name and command line of the throwaway cluster's volume provisioner. */
export const provisioner: Program = {
  name: "provisioner",
  command: [
    process.execPath,
    "--no-warnings",
    join(import.meta.dirname, `provisioner${extname(import.meta.filename)}`),
  ],
};
