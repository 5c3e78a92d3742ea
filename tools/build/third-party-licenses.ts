import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { repositoryRoot } from "../repository-root.ts";
import type { BundledPackage } from "./bundled-packages.ts";

/** The file, relative to the build, that holds the licenses and notices of the bundled packages. */
export const LICENSES_FILE = "lib/THIRD-PARTY-LICENSES.txt";

const LICENSE_NAME = /^(?:(?:un)?licen[cs]e|copying)/i;
const NOTICE_NAME = /notice|copyright/i;
/** The standard texts of licenses, each named after its SPDX identifier. */
const STANDARD_TEXTS = "tools/build/licenses";
const RULE = "=".repeat(120);

/** Returns the licenses and notices of the packages as one text. Throws if a package has no license. */
export function thirdPartyLicenses(packages: readonly BundledPackage[]): string {
  const sections = packages.map((bundled) => {
    const heading = [RULE, bundled.id, `License: ${bundled.license ?? "see below"}`, RULE].join("\n");
    return [heading, ...legalTexts(bundled).map((text) => text.trim())].join("\n\n");
  });
  const introduction =
    "The files in this folder and its subfolders contain code from the following npm packages.\n" +
    "The native modules in node_modules have their licenses in their own folders.";
  return `${[introduction, ...sections].join("\n\n")}\n`;
}

function legalTexts(bundled: BundledPackage): readonly string[] {
  const names = readdirSync(bundled.folder, { withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name }) => name)
    .toSorted();
  const read = (name: string): string => readFileSync(join(bundled.folder, name), "utf8");
  const licenses = names.filter((name) => LICENSE_NAME.test(name)).map(read);
  const notices = names.filter((name) => NOTICE_NAME.test(name)).map(read);
  return [...notices, ...(licenses.length > 0 ? licenses : declaredLicense(bundled))];
}

/**
 * Returns the texts for a package that declares a license but has no license file: its author, the copyright headers of
 * its modules, and the standard text of each license that it names.
 */
function declaredLicense({ id, license = "", author, modules }: BundledPackage): readonly string[] {
  const identifiers = license.split(/[\s()]+/).filter((word) => !["", "AND", "OR"].includes(word));
  if (identifiers.length === 0 || license === "UNLICENSED")
    throw new Error(`${id} has no license, so it must not be bundled: use another version or another package`);
  const texts = identifiers.map((identifier) => {
    // Kvorum's own license file is the unchanged text of the Apache License.
    const file = identifier === "Apache-2.0" ? "LICENSE" : `${STANDARD_TEXTS}/${identifier}.txt`;
    if (!existsSync(join(repositoryRoot, file)))
      throw new Error(`${id} declares ${license} but has no license file: add the license's text as ${file}`);
    return readFileSync(join(repositoryRoot, file), "utf8");
  });
  const headers = new Set(modules.map(leadingComment).filter((comment) => /copyright/i.test(comment)));
  return [...(author === undefined ? [] : [`Author: ${author}`]), ...headers, ...texts];
}

/** Returns the `//` lines at the start of a file. */
function leadingComment(path: string): string {
  const lines = readFileSync(path, "utf8").split("\n");
  const end = lines.findIndex((line) => !line.startsWith("//"));
  return lines.slice(0, end === -1 ? undefined : end).join("\n");
}
