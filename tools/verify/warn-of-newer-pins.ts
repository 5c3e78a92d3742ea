import { spawnSync } from "node:child_process";
import { NODE_PACKAGES } from "../build/pinned-node.ts";
import { PINS, type WatchedPin } from "../pins.ts";

const LOOK_UP_TIMEOUT_MS = 15_000;
const compareVersions = new Intl.Collator("en", { numeric: true }).compare;

/**
 * `node tools/verify/warn-of-newer-pins.ts`: prints a warning for GitHub Actions if the pinned Node or a version in
 * `tools/pins.ts` has a newer release. It needs no installed dependencies.
 */
warn(
  "The pinned Node",
  'See "Upgrading Node" in CONTRIBUTING.md.',
  Object.entries(NODE_PACKAGES).flatMap(([name, version]) => findings(name, version, npmReleases(name, version))),
);
warn(
  "The pinned programs",
  "See tools/pins.ts.",
  Object.entries(PINS).flatMap(([name, pin]) => ("reason" in pin ? [] : findings(name, pin.version, tags(pin)))),
);

function findings(name: string, pinned: string, releases: readonly string[] | undefined): readonly string[] {
  const newest = releases?.toSorted(compareVersions).at(-1);
  if (newest === undefined) return [`The releases of ${name} could not be listed, so its pin was not checked.`];
  if (compareVersions(newest, pinned) > 0) return [`${name} is pinned at ${pinned}, and ${newest} exists.`];
  console.log(`${name} ${pinned} is current`);
  return [];
}

/** Returns the releases of the same major version, or undefined if npm fails. */
function npmReleases(name: string, pinned: string): readonly string[] | undefined {
  // The range includes the pin, because npm treats a range without a match as an error.
  const output = outputOf("npm", "view", `${name}@^${pinned}`, "version", "--json");
  return output === undefined ? undefined : [JSON.parse(output) as string | readonly string[]].flat();
}

/** Returns the releases of the pin's series, without prereleases, or undefined if git fails. */
function tags({ version, repository, fixedNumbers }: WatchedPin): readonly string[] | undefined {
  const series = (release: string): string => release.split(".", fixedNumbers).join(".");
  return outputOf("git", "ls-remote", "--tags", "--refs", `https://github.com/${repository}`)
    ?.match(/(?<=refs\/tags\/v)\d+\.\d+\.\d+$/gm)
    ?.filter((release) => series(release) === series(version));
}

function outputOf(program: string, ...args: readonly string[]): string | undefined {
  const { status, stdout } = spawnSync(program, args, { encoding: "utf8", timeout: LOOK_UP_TIMEOUT_MS });
  return status === 0 ? stdout : undefined;
}

/** Prints the lines as one warning, because GitHub shows only ten warnings of a step. */
function warn(title: string, remedy: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log(`::warning title=${title}::${[...lines, remedy].join("%0A")}`);
}
