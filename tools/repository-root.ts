import { findPackageJSON } from "node:module";
import { dirname } from "node:path";

const manifest = findPackageJSON(import.meta.url);
if (manifest === undefined) throw new Error(`there is no package.json above ${import.meta.filename}`);

/** The folder of this checkout or, for the bundled demo, of the installed package. */
export const repositoryRoot = dirname(manifest);
