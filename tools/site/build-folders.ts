import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** Holds everything that a build or a test of the site writes. */
export const buildFolder: string = join(dirname(fileURLToPath(import.meta.url)), "dist");

/** The generator's input: a copy of each page at its path in the site, and `navigation.json`. */
export const stagedPagesFolder: string = join(buildFolder, "pages");

/** The generator's output, which any web server can publish. */
export const builtSiteFolder: string = join(buildFolder, "site");
